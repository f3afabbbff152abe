/** Finds out whether the client of a connection has logged in, before anything but the headers of its request is read. */
import type { Socket } from 'node:net';
import type { RpcError } from '@synod/etcd-client/internal/wire';
import type { AnonymousConnections } from '@synod/node/internal';
import { anyUser } from '../auth/access-control.js';
import { toEtcdError } from '../errors.js';
import type { Backend } from '../services/backend.js';
import type { Callers, Credentials } from '../wire/server-call.js';

/** Timeout of the read barrier with which a node learns of a recent login, in milliseconds. */
const barrierMs = 1000;

/**
 * Returns an object whose function `identify` checks the credentials of a call. If the client has logged in or
 * authentication is disabled, `identify` removes the connection from `anonymous`.
 *
 * @param anonymous - The server's unauthenticated connections.
 * @param backend - Returns the backend, or `undefined` while the node cannot tell whether authentication is enabled.
 * During that time, calls get the same limits as authenticated ones, but their connection stays in `anonymous`.
 * @param isUntrusted - Returns whether the client of a connection must log in even while authentication is disabled.
 */
export function callersOf(
  anonymous: AnonymousConnections,
  backend: () => Backend | undefined,
  isUntrusted: (socket: Socket) => boolean,
): Callers {
  const identify = async (socket: Socket, credentials: Credentials): Promise<RpcError | undefined> => {
    const { access, kv } = backend() ?? {};
    if (access === undefined) return undefined;
    const metadata = (name: string) => credentials.metadata(name);
    const caller = {
      metadata,
      commonName: credentials.commonName,
      isUntrusted: isUntrusted(socket),
      timeoutMs: barrierMs,
    };
    const asksLeader = (metadata('token') ?? metadata('authorization')) && kv?.node.leader !== undefined;
    try {
      if (access.restricts(caller))
        await (asksLeader ? access.authorize(caller, anyUser) : access.authorizeLocally(caller, anyUser));
    } catch (error) {
      return toEtcdError(error);
    }
    anonymous.remove(socket);
    return undefined;
  };
  return { anonymous, identify };
}
