/**
 * Takes the requests for a path out of an application's HTTP server. An event emitter calls all of its listeners, so a
 * further listener would not keep the application's own from answering too. The server's `emit` is therefore wrapped,
 * which also covers listeners that the application adds later.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { InvalidArgumentError } from '@synod/core';

/** Receives the requests for one path. */
export interface Mount {
  /** Answers a request for the path, or for one below it. */
  respond(request: IncomingMessage, response: ServerResponse): void;
  /** Takes over the connection of a request for an upgrade at exactly the path, with any query. */
  upgrade(request: IncomingMessage, head: Buffer): void;
}

/** A request with `Expect` has an event of its own if the application listens to that. */
const requestEvents = ['request', 'checkContinue', 'checkExpectation', 'upgrade'];

/** The mounts of each server by path. A server stays wrapped, because others may have wrapped `emit` since. */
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

/** Node.js emits `upgrade` only if the event has a listener. */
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
    // A request behind the last one of a connection would never be answered, so it must not run (RFC 9112 §9.6).
    if (closing.has(request.socket)) {
      // Nothing else would close a connection that Node.js has handed over.
      if (event === 'upgrade') request.socket.destroy();
      return true;
    }
    const mount = mountFor(event, request);
    if (mount === undefined && (event !== 'upgrade' || hasOwnUpgrades())) return emit(event, ...values);
    // Only on a runtime other than Node.js, where nobody else would answer.
    if (mount === undefined) request.socket.destroy();
    else if (event === 'upgrade') mount.upgrade(request, head);
    else {
      if (event === 'checkContinue') response.writeContinue();
      mount.respond(request, response);
      if (response.getHeader('connection') === 'close') closing.add(request.socket);
    }
    return true;
  };
  // A server without an `upgrade` listener answers an offer to upgrade like any other request (RFC 9110 §7.8), and some
  // clients offer HTTP/2 with every request. That must stay so, although the mounts add a listener.
  const ownDecision: unknown = Reflect.get(server, 'shouldUpgradeCallback');
  const shouldUpgradeCallback = (request: IncomingMessage): boolean =>
    mountFor('upgrade', request) !== undefined ||
    (hasOwnUpgrades() && (typeof ownDecision !== 'function' || ownDecision.call(server, request)));
  if (typeof ownDecision === 'function') Object.assign(server, { shouldUpgradeCallback });
  else decideUpgrades(server, shouldUpgradeCallback);
  return mounts;
}

/**
 * Provides `shouldUpgradeCallback` on the versions of Node.js that lack it (before 22.21 and 24.9). They store their
 * decision in the property `upgrade` of the request and then read it back, so a class of requests can overrule it while
 * the parser is still attached. Parsing the request a second time instead could turn its body into another request.
 */
function decideUpgrades(server: Server, shouldUpgrade: (request: IncomingMessage) => boolean): void {
  // Where the server keeps its option `IncomingMessage`.
  const option = Object.getOwnPropertySymbols(server).find(
    ({ description }) => description === 'IncomingMessage',
  );
  if (option === undefined) return;
  const Base: typeof IncomingMessage = Reflect.get(server, option);
  const upgrades = new WeakSet<IncomingMessage>();
  class SharedServerRequest extends Base {
    get upgrade(): boolean {
      return upgrades.has(this);
    }

    set upgrade(isOffered: boolean) {
      // The parser sets the property before the method, and the server sets it again when it decides.
      if (isOffered && (!this.method || this.method === 'CONNECT' || shouldUpgrade(this))) upgrades.add(this);
      else upgrades.delete(this);
    }
  }
  Reflect.set(server, option, SharedServerRequest);
}
