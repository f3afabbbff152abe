/** Finds out whether the client of a connection has logged in, before anything but the headers of its request is read. */
import type { Socket } from 'node:net';
import type { RpcError } from '@synod/etcd-client/internal/wire';
import type { AnonymousConnections } from '@synod/node/internal';
import { anyUser } from '../auth/access-control.js';
import { toEtcdError } from '../errors.js';
import type { Backend } from '../services/backend.js';
import type { Callers, Credentials } from '../wire/server-call.js';

/** Time for the read barrier with which a node learns of a recent login, in milliseconds. */
const barrierMs = 1000;

/**
 * Returns the callers of a server.
 *
 * @param backend - Returns the backend, or `undefined` while the node cannot tell whether authentication is enabled.
 * Calls then have the limits of known clients, but their connection stays anonymous.
 */
export function callersOf(anonymous: AnonymousConnections, backend: () => Backend | undefined): Callers {
  const identify = async (socket: Socket, credentials: Credentials): Promise<RpcError | undefined> => {
    const { access, kv } = backend() ?? {};
    if (access === undefined) return undefined;
    const metadata = (name: string) => credentials.metadata(name);
    const caller = { metadata, commonName: credentials.commonName, timeoutMs: barrierMs };
    const asksLeader = (metadata('token') ?? metadata('authorization')) && kv?.node.leader !== undefined;
    try {
      if (access.accounts.isEnabled)
        await (asksLeader ? access.authorize(caller, anyUser) : access.authorizeLocally(caller, anyUser));
    } catch (error) {
      return toEtcdError(error);
    }
    anonymous.remove(socket);
    return undefined;
  };
  return { anonymous, identify };
}
