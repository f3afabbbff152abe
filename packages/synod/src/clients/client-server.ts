/** Offers commands and views of a node to web pages and other clients, over WebSocket. */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { InvalidArgumentError, SynodError } from '@synod/core';
import {
  addressKey,
  describeValue,
  parseArray,
  parseFunction,
  parseFunctions,
  parseInteger,
  parseKnown,
} from '@synod/core/toolkit';
import { AnonymousConnections, memoryShare, paceInput, tcpOf } from '@synod/node/internal';
import { isLoopback } from '@synod/node/system';
import { mountAt, TransportListenError } from '@synod/transport-ws';
import { WebSocketServer } from 'ws';
import { ClientShares } from '../machine/client-shares.js';
import { type Offer, ServedClient } from './served-client.js';
import type { ServedNode } from './served-node.js';

/** What a node offers to clients. */
export interface ServeOptions<Commands, Views> {
  /** TCP port. Pass either `port`, or `server` and `path`. */
  readonly port?: number;
  /**
   * The application's HTTP server, on which clients connect instead of on a port of their own. The node never closes it.
   * Its limit on the size of headers, `maxHeaderSize`, also applies to the cookies of clients.
   */
  readonly server?: Server;
  /** Path on `server` at which clients connect, such as `/state`. Other requests go to the application. */
  readonly path?: string;
  /** Address to listen on. Default `127.0.0.1`, which other machines cannot reach. */
  readonly host?: string;
  /** Names of the commands that clients may call. Default: none. */
  readonly commands?: readonly (keyof Commands & string)[];
  /** Names of the views that clients may read and watch. Default: none. */
  readonly views?: readonly (keyof Views & string)[];
  /**
   * Origins of the pages that may connect, as browsers send them, such as `https://example.org`. Default: none. Clients
   * other than browsers send no origin and are accepted, so protect the port with `authorize` or a firewall.
   */
  readonly origins?: readonly string[];
  /**
   * Decides whether a client may connect, for example by checking a cookie, or a token in the query of `request.url`.
   *
   * @param request - The HTTP request that opens the connection.
   */
  readonly authorize?: (request: IncomingMessage) => boolean | Promise<boolean>;
  /**
   * Allows `server`, or a port that other machines can reach, to run without `authorize`. Anyone who can connect to it can
   * then use the listed commands and views. Default `false`.
   */
  readonly insecureAllowAnyClient?: boolean;
}

/** Maximum size of a message in bytes. Commands have the same limit. */
const messageBytesMax = 2 * 1024 * 1024;
/** Maximum size of the headers of a request in bytes. Browsers send all cookies of a site, which can exceed Node's 16 KiB. */
const headerBytesMax = 256 * 1024;
/** Memory for the inputs of all clients' open requests, and for their watches, in bytes. */
const inputBytesMax = memoryShare(1 / 16, 64 * 2 ** 20);
const watchBytesMax = memoryShare(1 / 8, 128 * 2 ** 20);
/** Memory for the open requests themselves, in bytes. */
const requestBytesMax = memoryShare(1 / 8, 2 ** 31);
/** What each client can always use of each. */
const shareBytesMin = 16 * 1024;
/**
 * Limit for the total size of unsent responses and of incomplete requests, in bytes. When it is exceeded, the client
 * with the most is disconnected.
 */
const bufferedBytesMax = memoryShare(1 / 8, 128 * 2 ** 20);
/** Limits on the parts of one message, each of which needs memory however short it is. */
const partsMax = { maxFragments: 1024, maxBufferedChunks: 16 * 1024 };
/** Time limit in milliseconds for receiving a connection's HTTP request and authorizing it. */
const handshakeMs = 20_000;
/** Interval between pings that check whether the clients are still connected, in milliseconds. */
const pingMs = 30_000;

/** Listens for the clients of one node. */
export class ClientServer {
  readonly #offer: Offer;
  readonly #upgrades: WebSocketServer;
  readonly #connectionsMax: number;
  /** All TCP connections, including those that have not completed the WebSocket handshake. */
  readonly #sockets = new Set<Socket>();
  /** Those of them that `authorize` has not accepted yet. */
  readonly #anonymous = new AnonymousConnections({ headerBytesMax, deadlineMs: handshakeMs });
  readonly #clients = new Set<ServedClient>();
  #timer: NodeJS.Timeout | undefined;
  #stopListening: (() => unknown) | undefined;
  #bufferedBytes = 0;

  /**
   * @throws InvalidArgumentError when an option is wrong, and a SynodError with the code `UNPROTECTED` when other machines
   * could connect without authorization.
   */
  constructor(node: ServedNode, options: ServeOptions<never, never>, connectionsMax: number) {
    const place = options?.server === undefined ? ['port', 'host'] : ['server', 'path'];
    parseKnown(options, 'serve', [
      ...place,
      'commands',
      'views',
      'origins',
      'authorize',
      'insecureAllowAnyClient',
    ]);
    checkProtection(options);
    const { origins = [], authorize = () => true } = options;
    parseFunction(authorize, 'serve.authorize');
    parseArray(origins, 'serve.origins');
    this.#connectionsMax = connectionsMax;
    this.#offer = {
      node,
      commands: parseNames(node.machine.commands, 'serve.commands', options.commands),
      views: parseNames(node.machine.views, 'serve.views', options.views),
      messageBytesMax: inputBytesMax / 2,
      inputs: new ClientShares(inputBytesMax, shareBytesMin),
      requests: new ClientShares(requestBytesMax, shareBytesMin),
      watches: new ClientShares(watchBytesMax, shareBytesMin),
    };
    this.#upgrades = new WebSocketServer({
      noServer: true,
      // Pongs are sent explicitly, so that they count towards the limit on unsent bytes.
      autoPong: false,
      maxPayload: messageBytesMax,
      ...partsMax,
      perMessageDeflate: false,
      verifyClient: ({ origin, req }: { origin: string | undefined; req: IncomingMessage }, answer) => {
        const refuse = (status: number, code: string, message: string) => {
          node.monitoring.count(code, message, req.socket.remoteAddress);
          answer(false, status);
        };
        if (!node.isOpen()) return answer(false, 503);
        if (origin !== undefined && !origins.includes(origin))
          return refuse(403, 'ORIGIN_REFUSED', `serve.origins does not contain ${origin}`);
        Promise.resolve(req)
          .then(authorize)
          .then(
            (isAuthorized) => {
              if (isAuthorized !== true) return refuse(401, 'UNAUTHORIZED', 'serve.authorize refuses them');
              this.#makeRoom(req.socket);
              answer(true);
            },
            // The error can quote the credentials.
            () => refuse(500, 'HANDLER_FAILED', 'serve.authorize throws'),
          );
      },
    });
  }

  /** Starts listening. Throws a TransportListenError if the port cannot be used. */
  async open({ server, path, ...address }: ServeOptions<never, never>): Promise<void> {
    if (server === undefined) await this.#listen(address);
    else this.#mount(server, path);
    this.#timer = setInterval(() => {
      for (const client of this.#clients) client.ping();
    }, pingMs).unref();
  }

  /** Stops listening, and closes all connections. */
  close(): void {
    clearInterval(this.#timer);
    for (const socket of this.#sockets) socket.destroy();
    this.#stopListening?.();
    this.#stopListening = undefined;
  }

  async #listen({ port: given, host = '127.0.0.1' }: ServeOptions<never, never>): Promise<void> {
    const port = parseInteger(given as number, 'serve.port', 0, 65_535);
    const server = createServer(
      { maxHeaderSize: headerBytesMax },
      (_, response) => void response.writeHead(426, { Connection: 'close' }).end(),
    );
    server.on('connection', (socket) => this.#admit(socket)).on('connection', paceInput);
    server.on('upgrade', (request, _, head) => this.#upgrade(request, head));
    await new Promise<void>((resolve, reject) => {
      server.listen({ port, host, backlog: 4096 }, resolve);
      server.on('error', (error) => reject(new TransportListenError(host, port, error)));
    });
    // Not awaited: a server never reports its end after a refused first read, nor on Bun after it has closed a WebSocket.
    this.#stopListening = () => server.close();
  }

  #mount(server: Server, path: string | undefined): void {
    if (typeof path !== 'string' || !/^(\/[\w~-][\w.~-]*)+$/.test(path))
      throw new InvalidArgumentError(
        `serve.path is ${describeValue(path)}: it must be the path of a URL without a slash at its end, such as /state`,
      );
    this.#stopListening = mountAt(server, path, {
      upgrade: (request, head) => {
        this.#admit(request.socket);
        this.#upgrade(request, head);
      },
    });
  }

  /** Counts a new connection. One more than the limit may be open, so that a client can show that it is authorized. */
  #admit(socket: Socket): void {
    const closed = this.#sockets.size >= this.#connectionsMax ? this.#anonymous.closeCostliest() : undefined;
    if (closed !== undefined) this.#sockets.delete(closed);
    const tcp = tcpOf(socket);
    this.#sockets.add(tcp);
    tcp.on('close', () => this.#sockets.delete(tcp));
    this.#anonymous.add(socket);
  }

  /** Makes room for an authorized client, or closes its connection. */
  #makeRoom(socket: Socket): void {
    this.#anonymous.remove(socket);
    if (this.#sockets.size <= this.#connectionsMax) return;
    this.#offer.node.monitoring.count('CONNECTIONS_EXHAUSTED', `connectionsMax is ${this.#connectionsMax}`);
    const surplus = this.#anonymous.closeCostliest() ?? newestOfBusiestAddress(this.#sockets);
    if (surplus !== undefined) this.#sockets.delete(surplus.destroy());
  }

  #upgrade(request: IncomingMessage, head: Buffer): void {
    this.#upgrades.handleUpgrade(request, request.socket, head, (socket) => {
      const client = new ServedClient(socket, this.#offer, (bytes) => this.#countBuffered(bytes));
      this.#clients.add(client);
      socket.on('close', () => this.#clients.delete(client));
      request.socket.prependListener('data', (chunk: Buffer) => client.countInput(chunk.length));
    });
  }

  #countBuffered(bytes: number): void {
    this.#bufferedBytes += bytes;
    if (bytes <= 0 || this.#bufferedBytes <= bufferedBytesMax) return;
    this.#offer.node.monitoring.count(
      'READ_TIMEOUT',
      'the client with the most buffered data was disconnected',
    );
    [...this.#clients]
      .reduce((most, client) => (client.bufferedBytes > most.bufferedBytes ? client : most))
      .close();
  }
}

/** @param sockets - Oldest first. Of addresses with equally many, the one with the newest connection is chosen. */
function newestOfBusiestAddress(sockets: Iterable<Socket>): Socket | undefined {
  const counts = new Map<string, number>();
  let most = 0;
  let newest: Socket | undefined;
  for (const socket of sockets) {
    const address = addressKey(socket.remoteAddress);
    const count = (counts.get(address) ?? 0) + 1;
    counts.set(address, count);
    if (count >= most) {
      most = count;
      newest = socket;
    }
  }
  return newest;
}

/** Checks that the machine has the commands or views that an option names. */
function parseNames(functions: unknown, option: string, names: readonly string[] = []): ReadonlySet<string> {
  const known = Object.keys(functions as object);
  for (const name of parseArray(names, option))
    if (!known.includes(name))
      throw new InvalidArgumentError(
        `${option} contains ${JSON.stringify(name)}, which the machine does not have: it has ${known.join(', ') || 'none'}`,
      );
  return new Set(names);
}

/** Refuses to serve other machines unless the application has decided who may connect. */
function checkProtection(options: ServeOptions<never, never>): void {
  const { server, authorize, insecureAllowAnyClient, host = '127.0.0.1' } = options;
  if (server !== undefined) parseFunctions(server, 'serve.server', ['emit', 'address']);
  // A reverse proxy can publish the application's server, wherever that listens.
  const isLocal = server === undefined && isLoopback(host);
  if (authorize !== undefined || insecureAllowAnyClient === true || isLocal) return;
  const message =
    `other machines can reach ${server === undefined ? host : 'serve.server'}, so anyone could use the commands and views in serve: set serve.authorize. ` +
    'If they are meant for everyone, set serve.insecureAllowAnyClient';
  throw new SynodError({ code: 'UNPROTECTED', message });
}
