/** Offers commands and views of a node to web pages and other clients, over WebSocket. */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { DecodeError, InvalidArgumentError, isSynodError, SynodError } from '@synod/core';
import {
  describeThrown,
  describeValue,
  parseArray,
  parseFunction,
  parseInteger,
  parseKnown,
} from '@synod/core/internal';
import { type WebSocket, WebSocketServer } from 'ws';
import { checkDecodedSize } from '../machine/input-size.js';
import type { Machine } from '../machine/machine.js';
import { clientKeyPrefix } from '../machine/sessions.js';
import type { Reads } from '../node/reads.js';
import { type CallSettings, parseKey, parseTimeout } from '../options.js';
import { bigintBytesMax } from '../state/plain-data.js';
import {
  type CallMessage,
  type ClientMessage,
  callTimeoutMsMax,
  decodeMessage,
  encodeMessage,
  type ServerMessage,
  type WatchMessage,
} from './client-messages.js';

/** What a node offers to clients. */
export interface ServeOptions<Commands, Views> {
  /** TCP port. */
  readonly port: number;
  /** Address to listen on. Default `127.0.0.1`, which other machines cannot reach. */
  readonly host?: string;
  /** Names of the commands that clients may call. Default: none. */
  readonly commands?: readonly (keyof Commands & string)[];
  /** Names of the views that clients may watch. Default: none. */
  readonly views?: readonly (keyof Views & string)[];
  /**
   * Origins of the pages that may connect, as browsers send them, such as `https://example.org`. Default: none. Clients
   * other than browsers send no origin and are accepted, so protect the port with `authorize` or a firewall.
   */
  readonly origins?: readonly string[];
  /**
   * Maximum number of connections. Keep it below the limit on open files, because the log also needs file descriptors.
   * Default 1000.
   */
  readonly connectionsMax?: number;
  /**
   * Decides whether a client may connect, for example by checking a cookie.
   *
   * @param request - The HTTP request that opens the connection.
   */
  readonly authorize?: (request: IncomingMessage) => boolean | Promise<boolean>;
}

type Select = (state: never) => unknown;

/** The functions of a node that the server calls. */
export interface ServedNode {
  readonly machine: Machine<unknown, unknown>;
  /** Calls a command. */
  readonly call: (name: string, input: unknown, settings: CallSettings) => Promise<unknown>;
  /** Returns whether the node is a member and knows a leader. */
  readonly canAnswer: () => boolean;
  readonly reads: Reads;
}

/** Maximum size of a message in bytes. Commands have the same limit. */
const messageBytesMax = 2 * 1024 * 1024;
/** Maximum number of open calls and subscriptions of one client. */
const openMax = 1000;
/**
 * Limit for the total size of unsent responses to all clients, in bytes. When it is exceeded, the client with the
 * largest backlog is disconnected.
 */
const unsentBytesMax = 128 * 1024 * 1024;
/** Memory that an unsent message needs besides its content, in bytes. */
const messageBytes = 1024;
/** Time limit in milliseconds for each of two steps: receiving a connection's HTTP request, and authorizing it. */
const handshakeMs = 10_000;
/** Interval between pings that check whether the clients are still connected, in milliseconds. */
const pingMs = 30_000;
/** Error codes that a node returns while it shuts down. The client retries the call on another connection. */
const closingCodes: readonly string[] = ['CLOSED', 'OUTCOME_UNKNOWN'];

/** Listens for the clients of one node. */
export class ClientServer {
  readonly #server: Server;
  /** All TCP connections, including those that have not completed the WebSocket handshake. */
  readonly #sockets = new Set<Socket>();
  readonly #clients = new Set<Client>();
  readonly #timer: NodeJS.Timeout;
  #unsentBytes = 0;

  private constructor(server: Server, upgrades: WebSocketServer, offer: Offer) {
    this.#server = server;
    server.on('connection', (socket) => {
      this.#sockets.add(socket);
      // The WebSocket library clears this timeout when the connection is upgraded.
      socket.setTimeout(handshakeMs, () => socket.destroy());
      socket.on('close', () => this.#sockets.delete(socket));
    });
    upgrades.on('connection', (socket) => {
      const client = new Client(socket, offer, (bytes) => this.#countUnsent(bytes));
      this.#clients.add(client);
      socket.on('close', () => this.#clients.delete(client));
    });
    this.#timer = setInterval(() => {
      for (const client of this.#clients) client.ping();
    }, pingMs);
    this.#timer.unref();
  }

  /**
   * Starts listening.
   *
   * @throws InvalidArgumentError when an option is wrong or the port cannot be used.
   */
  static async open(node: ServedNode, options: ServeOptions<never, never>): Promise<ClientServer> {
    parseKnown(options, 'serve', [
      'port',
      'host',
      'commands',
      'views',
      'origins',
      'connectionsMax',
      'authorize',
    ]);
    const { host = '127.0.0.1', origins = [], authorize = () => true } = options;
    const port = parseInteger(options.port, 'serve.port', 0, 65_535);
    parseFunction(authorize, 'serve.authorize');
    parseArray(origins, 'serve.origins');
    const offer: Offer = {
      node,
      commands: pick(node.machine.commands, options.commands ?? [], 'serve.commands'),
      views: pick<Select>(node.machine.views, options.views ?? [], 'serve.views'),
    };
    const server = createServer(
      { requestTimeout: handshakeMs },
      (_, response) => void response.writeHead(426, { Connection: 'close' }).end(),
    );
    server.maxConnections = parseInteger(options.connectionsMax ?? 1000, 'serve.connectionsMax', 1);
    const upgrades = new WebSocketServer({
      server,
      // Pongs are sent explicitly, so that they count towards the limit on unsent bytes.
      autoPong: false,
      maxPayload: messageBytesMax,
      perMessageDeflate: false,
      verifyClient: ({ origin, req }: { origin: string | undefined; req: IncomingMessage }, answer) => {
        if (origin !== undefined && !origins.includes(origin)) return answer(false, 403);
        Promise.resolve(req)
          .then(authorize)
          .then(
            (isAuthorized) => answer(isAuthorized === true, 401),
            () => answer(false, 500),
          );
      },
    });
    await new Promise<void>((resolve, reject) => {
      server.listen(port, host, resolve);
      upgrades.on('error', ({ message }) =>
        reject(new InvalidArgumentError(`serve.port is ${port}, which cannot be used: ${message}`)),
      );
    });
    return new ClientServer(server, upgrades, offer);
  }

  /** Stops listening, and closes all connections. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    for (const socket of this.#sockets) socket.destroy();
    await new Promise<void>((resolve) => void this.#server.close(() => resolve()));
  }

  #countUnsent(bytes: number): void {
    this.#unsentBytes += bytes;
    if (bytes > 0 && this.#unsentBytes > unsentBytesMax)
      [...this.#clients]
        .reduce((most, client) => (client.unsentBytes > most.unsentBytes ? client : most))
        .close();
  }
}

interface Offer {
  readonly node: ServedNode;
  readonly commands: ReadonlyMap<string, unknown>;
  readonly views: ReadonlyMap<string, Select>;
}

/** One connected client. */
class Client {
  readonly #socket: WebSocket;
  readonly #offer: Offer;
  /** Open calls and subscriptions by number. */
  readonly #open = new Map<number, AbortController>();
  readonly #countUnsent: (bytes: number) => void;
  #isAlive = true;
  #isClosed = false;
  /** Size of the responses that have not been written to the network yet, in bytes. */
  unsentBytes = 0;

  constructor(socket: WebSocket, offer: Offer, countUnsent: (bytes: number) => void) {
    this.#countUnsent = countUnsent;
    this.#socket = socket;
    this.#offer = offer;
    socket.on('message', (data) => this.#receive(data as Buffer));
    socket.on('ping', (data) => void this.#write(data.length, (done) => socket.pong(data, false, done)));
    socket.on('pong', () => {
      this.#isAlive = true;
    });
    // The socket closes itself after an error.
    socket.on('error', () => undefined);
    socket.on('close', () => this.close());
  }

  /** Closes the connection if the last ping was not answered. */
  ping(): void {
    if (!this.#isAlive) return this.#socket.terminate();
    this.#isAlive = false;
    this.#socket.ping();
  }

  close(): void {
    this.#count(-this.unsentBytes);
    this.#isClosed = true;
    this.#socket.terminate();
    for (const abort of this.#open.values()) abort.abort();
  }

  #receive(data: Buffer): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    let message: ClientMessage;
    try {
      checkExtensions(data);
      message = decodeMessage<ClientMessage>(data);
    } catch {
      return this.#socket.close(1007, 'malformed message');
    }
    const [number, type] = message;
    if (type === 'end') return this.#open.get(number)?.abort();
    if (type === 'ping') return void this.#send([number, 'value', this.#offer.node.canAnswer()]);
    if (this.#open.has(number) || !['call', 'watch'].includes(type))
      return this.#socket.close(1007, 'malformed message');
    if (this.#open.size >= openMax) return void this.#fail(number, overloaded);
    const abort = new AbortController();
    this.#open.set(number, abort);
    (type === 'call' ? this.#call(message, abort.signal) : this.#watch(message, abort.signal))
      .catch((error: unknown) => this.#fail(number, error))
      .catch(() => undefined)
      .finally(() => this.#open.delete(number));
  }

  async #call([number, , name, input, key, timeoutMs]: CallMessage, signal: AbortSignal): Promise<void> {
    const { commands, node } = this.#offer;
    if (!commands.has(name)) throw notOffered('command', name, commands);
    checkDecodedSize(name, input);
    const settings = {
      key: clientKeyPrefix + parseKey(key),
      timeoutMs: parseTimeout(timeoutMs, callTimeoutMsMax),
      signal,
    };
    await this.#send([number, 'value', await node.call(name, input, settings)]);
  }

  async #watch([number, , name]: WatchMessage, signal: AbortSignal): Promise<void> {
    const select = this.#offer.views.get(name);
    if (select === undefined) throw notOffered('view', name, this.#offer.views);
    // The next value is read only after this one was written to the network, so a slow client skips values.
    for await (const value of this.#offer.node.reads.watchView(select, signal))
      await this.#send([number, 'value', value]);
  }

  async #fail(number: number, error: unknown): Promise<void> {
    if (isSynodError(error) && closingCodes.includes(error.code)) return this.#socket.close(1012);
    const { code, message, effect, retryable } = isSynodError(error)
      ? error
      : new SynodError({ code: 'FAILED', message: describeThrown(error) });
    await this.#send([number, 'error', code, message, effect === 'unknown', retryable]);
  }

  async #send(message: ServerMessage): Promise<void> {
    if (this.#isClosed) return;
    const bytes = encodeMessage(message);
    await this.#write(bytes.length, (done) => this.#socket.send(bytes, done));
  }

  /** Resolves when a frame has been written to the network, or the connection is lost. */
  async #write(length: number, write: (done: () => void) => void): Promise<void> {
    this.#count(length + messageBytes);
    await new Promise<void>(write);
    this.#count(-length - messageBytes);
  }

  #count(bytes: number): void {
    if (this.#isClosed) return;
    this.unsentBytes += bytes;
    this.#countUnsent(bytes);
  }
}

const overloaded = new SynodError({
  code: 'OVERLOADED',
  message: `this client has ${openMax} open calls and subscriptions: wait until some are answered`,
  retryable: true,
});

function notOffered(what: string, name: string, offered: ReadonlyMap<string, unknown>): SynodError {
  const names = [...offered.keys()].join(', ') || 'none';
  const message = `the ${what} ${describeValue(name)} is not offered to clients: clients may use ${names}`;
  return new SynodError({ code: 'NOT_OFFERED', message });
}

/** Returns the named functions. */
function pick<Value>(from: unknown, names: readonly string[], option: string): ReadonlyMap<string, Value> {
  const functions = new Map(Object.entries(from as Readonly<Record<string, Value>>));
  return new Map(
    parseArray(names, option).map((name) => {
      const value = functions.get(name);
      if (value !== undefined) return [name, value];
      throw new InvalidArgumentError(
        `${option} contains ${JSON.stringify(name)}, which the machine does not have: it has ${[...functions.keys()].join(', ') || 'none'}`,
      );
    }),
  );
}

/** Types of the extensions of msgpackr. */
const extensionTypes = {
  undefined: 0,
  bigint: 0x42,
  record: 0x72,
  set: 0x73,
  bytes: 0x74,
  date: 0xff,
} as const;

/**
 * Checks MessagePack from a client in linear time, before it is decoded. The decoder has extensions, such as references
 * and bundled strings, that can expand a short message to gigabytes. Only the extensions needed for plain data are
 * accepted. The formats are those of the MessagePack specification, section "Formats".
 *
 * @throws DecodeError for an extension that is not allowed, and RangeError when the message ends within a header.
 */
export function checkExtensions(bytes: Buffer): void {
  let position = 0;
  const read = (width: number) => {
    position += width;
    return bytes.readUIntBE(position - width, width);
  };
  const extension = (length: number, format: number) => {
    const type = read(1);
    if (isAllowed(type, format, length, bytes[position + length] ?? 0)) return length;
    throw new DecodeError(`a message contains the extension ${type}, which is not plain data`);
  };
  /** Reads the rest of a header, and returns the number of bytes until the next header. */
  const lengthOf = (format: number): number => {
    if (format >= 0xa0 && format <= 0xbf) return format - 0xa0; // fixstr
    if (format <= 0xc3 || format >= 0xe0) return 0;
    if (format <= 0xc6) return read(1 << (format - 0xc4)); // bin
    if (format <= 0xc9) return extension(read(1 << (format - 0xc7)), format); // ext
    if (format <= 0xd3) return 1 << (format & 3); // float, uint, int
    if (format <= 0xd8) return extension(1 << (format - 0xd4), format); // fixext
    if (format <= 0xdb) return read(1 << (format - 0xd9)); // str
    return 2 << (format & 1); // array, map
  };
  while (position < bytes.length) {
    const length = lengthOf(read(1));
    position += length;
  }
}

function isAllowed(type: number, format: number, length: number, next: number): boolean {
  // Records and sets are followed by an array that lists their keys.
  if (type === extensionTypes.record || type === extensionTypes.set)
    return format === 0xd4 && (next >> 4 === 9 || next === 0xdc || next === 0xdd);
  if (type === extensionTypes.bigint) return length <= bigintBytesMax + 8; // with a word for the sign
  return type === extensionTypes.undefined || type === extensionTypes.bytes || type === extensionTypes.date;
}
