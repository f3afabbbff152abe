/**
 * Takes the requests for a path out of an application's HTTP server. An event emitter calls all of its listeners, so a
 * further listener would not keep the application's own from answering too. The server's `emit` is therefore wrapped,
 * which also covers listeners that the application adds later.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { Server as TlsServer } from 'node:tls';
import { InvalidArgumentError } from '@synod/core';
import { parseFunctions, parseString } from '@synod/core/toolkit';
import { parseServer } from '../options.js';

/** Receives the requests for one path. */
export interface Mount {
  /** Answers a request for the path, or for one below it. Without it, the application gets these requests. */
  respond?(request: IncomingMessage, response: ServerResponse): void;
  /** Takes over the connection of a request for an upgrade at exactly the path, with any query. */
  upgrade(request: IncomingMessage, head: Buffer): void;
}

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
  parseString(path, 'path');
  parseFunctions(mount, 'mount', ['upgrade']);
  const mounts = mountsOf.get(parseServer(server, 'server')) ?? wrapEmit(server);
  for (const [taken, other] of mounts) {
    const isNested = urlBelow(taken, path) !== undefined || urlBelow(path, taken) !== undefined;
    if (taken === path || (isNested && mount.respond !== undefined && other.respond !== undefined))
      throw new InvalidArgumentError(
        `the path is ${path}, but another transport or service has ${taken} on this server: choose a separate path`,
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
  const mountFor = (event: string, request: IncomingMessage): Mount | undefined => {
    for (const [path, mount] of mounts) {
      const url = urlBelow(path, request.url);
      if (event === 'upgrade' ? url?.split('?')[0] === '/' : url !== undefined && mount.respond !== undefined)
        return mount;
    }
    return undefined;
  };
  const hasOwnUpgrades = (): boolean => server.listeners('upgrade').some((one) => one !== enableUpgrades);
  const emit: (event: string, ...values: unknown[]) => boolean = server.emit.bind(server);
  server.emit = (event: string, ...values: unknown[]): boolean => {
    if (mounts.size === 0 || (event !== 'request' && event !== 'upgrade')) return emit(event, ...values);
    const [request, response, head] = values as [IncomingMessage, ServerResponse, Buffer];
    const mount = mountFor(event, request);
    if (mount === undefined && (event === 'request' || hasOwnUpgrades())) return emit(event, ...values);
    if (mount === undefined) ignoreUpgrade(server, request, head);
    else if (event === 'request') mount.respond?.(request, response);
    else mount.upgrade(request, head);
    return true;
  };
  // Newer versions of Node.js ask before they treat a request as an upgrade, so `ignoreUpgrade` is not needed there.
  const shouldUpgrade: unknown = Reflect.get(server, 'shouldUpgradeCallback');
  if (typeof shouldUpgrade === 'function') {
    const shouldUpgradeCallback = (request: IncomingMessage): boolean =>
      mountFor('upgrade', request) !== undefined || (hasOwnUpgrades() && shouldUpgrade.call(server, request));
    Object.assign(server, { shouldUpgradeCallback });
  }
  return mounts;
}

/**
 * Restores what a server without an `upgrade` listener does: it answers such a request like any other (RFC 9110 §7.8).
 * Some HTTP clients offer an upgrade to HTTP/2 with every request. Node.js has already detached its parser, so the
 * request is put back into the socket without the offer, and the server reads it again, with its body.
 */
function ignoreUpgrade(server: Server, request: IncomingMessage, head: Buffer): void {
  const { method, url, httpVersion, rawHeaders, socket } = request;
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let at = 0; at < rawHeaders.length; at += 2)
    if (rawHeaders[at]?.toLowerCase() !== 'upgrade') lines.push(`${rawHeaders[at]}: ${rawHeaders[at + 1]}`);
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  server.emit(server instanceof TlsServer ? 'secureConnection' : 'connection', socket);
}
