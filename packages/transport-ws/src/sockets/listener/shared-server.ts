/**
 * Intercepts the requests for a path on an application's HTTP server. Adding a listener is not enough, because the
 * application's listeners would still be called and would answer too. The server's `emit` is therefore wrapped, which
 * also covers listeners that the application adds later.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { InvalidArgumentError } from '@synod/core';

/** Receives the requests for one path. */
export interface Mount {
  /** Answers a request for the path, or for one below it. */
  respond(request: IncomingMessage, response: ServerResponse): void;
  /** Takes over the connection of an upgrade request. Called only for the exact path, with or without a query. */
  upgrade(request: IncomingMessage, stream: Duplex, head: Buffer): void;
}

/** The option `shouldUpgradeCallback`, which a server keeps as a property. */
type UpgradeDecision = (request: IncomingMessage) => boolean;

/**
 * The server events that deliver a request. For a request with an `Expect` header, Node.js emits one of the `check*`
 * events instead of `request`, if the application listens for that event.
 */
const requestEvents = ['request', 'checkContinue', 'checkExpectation', 'upgrade'];

/**
 * The mounts of each server by path. The original `emit` is never restored, even after the last mount is removed,
 * because other code may have wrapped `emit` again in the meantime.
 */
const mountsOf = new WeakMap<Server, Map<string, Mount>>();

/**
 * Passes the requests for a path to `mount` instead of the server's listeners.
 *
 * @param path - Begins with a slash and does not end with one.
 * @returns A function that gives the path back to the application.
 * @throws InvalidArgumentError when another transport has the path, or one above or below it.
 */
export function mountAt(server: Server, path: string, mount: Mount): () => void {
  const mounts = mountsOf.get(server) ?? wrapEmit(server);
  for (const taken of mounts.keys()) {
    const isNested = urlBelow(taken, path) !== undefined || urlBelow(path, taken) !== undefined;
    if (isNested)
      throw new InvalidArgumentError(
        `the path is ${path}, but another transport has ${taken} on this server: choose a separate path`,
      );
  }
  if (mounts.size === 0) server.on('upgrade', enableUpgrades);
  mounts.set(path, mount);
  return () => {
    mounts.delete(path);
    if (mounts.size === 0) server.off('upgrade', enableUpgrades);
  };
}

/** Returns the URL of a request relative to a path, such as `/join`; `undefined` if it is not under the path. */
export function urlBelow(path: string, url = ''): string | undefined {
  if (!url.startsWith(path)) return undefined;
  const rest = url.slice(path.length);
  if (rest === '' || rest.startsWith('?')) return `/${rest}`;
  return rest.startsWith('/') ? rest : undefined;
}

/** An empty listener, needed because Node.js emits `upgrade` only if the event has a listener. */
function enableUpgrades(): void {}

function wrapEmit(server: Server): Map<string, Mount> {
  const mounts = new Map<string, Mount>();
  mountsOf.set(server, mounts);
  const closing = new WeakSet<object>();
  const mountFor = (event: string, request: IncomingMessage): Mount | undefined => {
    for (const [path, mount] of mounts) {
      const url = urlBelow(path, request.url);
      if (event === 'upgrade' ? url?.split('?')[0] === '/' : url !== undefined) return mount;
    }
    return undefined;
  };
  const hasOwnUpgrades = (): boolean => server.listeners('upgrade').some((one) => one !== enableUpgrades);
  const emit: (event: string, ...values: unknown[]) => boolean = server.emit.bind(server);
  server.emit = (event: string, ...values: unknown[]): boolean => {
    if (mounts.size === 0 || !requestEvents.includes(event)) return emit(event, ...values);
    const [request, response, head] = values as [IncomingMessage, ServerResponse, Buffer];
    // An upgrade has a stream instead of a response. It can wrap the socket. If only the socket
    // were destroyed, the wrapper would repeat a late TLS error, which would end the process.
    const stream = values[1] as Duplex;
    // A mount has already answered on this socket with `Connection: close`. Drop any further requests on the socket,
    // because they can never be answered (RFC 9112 §9.6).
    if (closing.has(request.socket)) {
      // Node.js stops managing a socket when it emits `upgrade`, so the socket must be closed here.
      if (event === 'upgrade') stream.destroy();
      return true;
    }
    const mount = mountFor(event, request);
    if (mount === undefined && (event !== 'upgrade' || hasOwnUpgrades())) return emit(event, ...values);
    // Close an upgrade that neither a mount nor the application handles. This is a fallback for other runtimes: on
    // Node.js, `shouldUpgradeCallback` below turns such an upgrade into an ordinary request.
    if (mount === undefined) stream.destroy();
    else if (event === 'upgrade') mount.upgrade(request, stream, head);
    else {
      if (event === 'checkContinue') response.writeContinue();
      mount.respond(request, response);
      if (response.getHeader('connection') === 'close') closing.add(request.socket);
    }
    return true;
  };
  // A server without an `upgrade` listener treats a request with an `Upgrade` header as an ordinary request (RFC 9110
  // §7.8). Some clients depend on this, because they offer HTTP/2 with every request. `mountAt` adds such a listener,
  // so the callback below preserves the original behaviour for the application's requests.
  const ownDecision: UpgradeDecision = Reflect.get(server, 'shouldUpgradeCallback');
  const shouldUpgradeCallback: UpgradeDecision = (request) =>
    mountFor('upgrade', request) !== undefined || (hasOwnUpgrades() && ownDecision.call(server, request));
  Object.assign(server, { shouldUpgradeCallback });
  return mounts;
}
