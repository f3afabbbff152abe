/** Where a transport or a server listens, and how that option is validated. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { InvalidArgumentError, type NodeId } from '@synod/core';
import {
  describeValue,
  hideCredentials,
  parseArray,
  parseInteger,
  parseKnown,
  parseObject,
  type Resolved,
} from '@synod/core/toolkit';

/** Address on which the transport listens. */
export interface ListenOptions {
  /** Host name or address of this machine. Default `127.0.0.1`, which other machines cannot reach. */
  readonly host?: string | undefined;
  /** TCP port, 0 to 65535; 0 selects a free one. */
  readonly port: number;
  /** Further addresses to listen on, for a machine in several networks. Default: none. */
  readonly additional?: readonly { readonly host: string; readonly port: number }[] | undefined;
  /** Path in this node's address, such as `/synod`. It is removed from the URLs that `onRequest` gets. Default: none. */
  readonly path?: string | undefined;
}

/** A path on the application's HTTP server, at which the transport accepts connections instead of on its own port. */
export interface SharedServerOptions {
  /**
   * A server of `node:http` or `node:https`, which may start to listen later. The transport never closes it. Close the
   * transport first, because `server.close()` waits for the connections of peers.
   */
  readonly server: Server;
  /**
   * A path such as `/synod`. The transport handles WebSocket upgrades at exactly this path. Ordinary HTTP requests at
   * or below the path go to `onRequest`, unless the transport refuses them. The server's listeners get everything else.
   */
  readonly path: string;
}

/** Validated {@link ListenOptions} or {@link SharedServerOptions}. The path is empty or has no slash at its end. */
export type ListenSettings =
  (Resolved<ListenOptions> & { readonly server?: undefined }) | SharedServerOptions;

/** Hooks for throttling the HTTP requests of unauthenticated clients, so that a flood does not delay heartbeats. */
export interface InputPacing {
  /** Called for each new connection, after the HTTP server has got it. */
  paceInput(socket: Socket): void;
  /** Called when a connection is upgraded to WebSocket. Its input must not be delayed from then on. */
  endPacing(socket: Socket): void;
  /** Called for each request except upgrades. Must either call `handle`, now or later, or close the connection. */
  runInOrder(response: ServerResponse, handle: () => void): void;
}

/**
 * Answers HTTP requests on the port or under the path of the transport. `request.url` is relative to `listen.path`.
 * These requests come from unauthenticated clients, and their connections are closed after `handshakeTimeoutMs`.
 *
 * @param certificateNames - Tells whether the client's certificate was issued for a given node; `undefined` when none
 * is required.
 */
export type HttpHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  certificateNames: ((id: NodeId) => boolean) | undefined,
) => void;

/** Address on which a transport listens. */
export interface ListenAddress {
  /** Address of this machine, as the operating system reports it. */
  readonly host: string;
  /** TCP port. */
  readonly port: number;
  /**
   * Address for peers: `ws://host:port`, or `wss://host:port` with TLS, followed by `listen.path`. Not usable by others
   * when the host is `0.0.0.0` or `::`.
   */
  readonly url: string;
}

/** Validates the option `listen`. */
export function parseListen(listen: ListenOptions | SharedServerOptions): ListenSettings {
  parseObject(hideCredentials(listen), 'listen');
  parseKnown(listen, 'listen', ['host', 'port', 'additional', 'path', 'server']);
  if ('server' in listen) {
    const server = parseServer(listen.server, 'listen.server');
    const { path } = parseKnown(listen, 'listen with a server', ['server', 'path']);
    return { server, path: parsePath(path) };
  }
  const { additional = [], path, ...main } = listen;
  return {
    ...parseHostAndPort(main, 'listen'),
    additional: parseArray(additional, 'listen.additional').map((one, at) =>
      parseHostAndPort(one, `listen.additional[${at}]`),
    ),
    path: path === undefined ? '' : parsePath(path),
  };
}

function parseHostAndPort(given: ListenOptions, subject: string): { host: string; port: number } {
  const { host = '127.0.0.1', port } = parseKnown(given, subject, ['host', 'port']);
  // Node.js would listen on every address of the machine if the host were empty.
  if (typeof host !== 'string' || host === '')
    throw new InvalidArgumentError(
      `${subject}.host is ${describeValue(host)}: it must be a host name or an address, such as 127.0.0.1`,
    );
  return { host, port: parseInteger(port, `${subject}.port`, 0, 65535) };
}

/** Checks that a caller's value is an HTTP server. */
function parseServer(server: Server, subject: string): Server {
  // Checking `address` rules out an Express app, which has `emit` too but is not a server.
  if (typeof server?.emit === 'function' && typeof server.address === 'function') return server;
  throw new InvalidArgumentError(
    `${subject} is ${describeValue(server)}: it must be a server of node:http or node:https, such as the result of app.listen() in Express`,
  );
}

function parsePath(path: string): string {
  // Clients normalize URLs, so a path that normalization changes would never match.
  const isValid = typeof path === 'string' && /^(\/[^/\\]+)+\/?$/.test(path);
  if (isValid && new URL(`ws://host${path}`).pathname === path) return path.replace(/\/$/, '');
  throw new InvalidArgumentError(
    `listen.path is ${describeValue(path)}: it must be the path of a URL other than /, such as /synod`,
  );
}
