/** Options of a transport, their defaults and their validation. */
import { type Clock, encodeUtf8, InvalidArgumentError, type NodeId, type Peers, Random } from '@synod/core';
import {
  checkPeers,
  describeValue,
  hideCredentials,
  type Optional,
  parseFunction,
  parseFunctions,
  parseInteger,
  parseKnown,
  parseNodeId,
  parseText,
  parseTimeout,
  type Resolved,
  timerDelayMsMax,
  withoutUndefined,
} from '@synod/core/toolkit';
import type { ExchangeSettings } from '../calls/exchange-settings.js';
import { Callbacks } from '../sockets/callbacks.js';
import {
  type HttpHandler,
  type InputPacing,
  type ListenOptions,
  type ListenSettings,
  parseListen,
  type SharedServerOptions,
} from '../sockets/listen-options.js';
import { defaultHandshakeRateLimits, type HandshakeRateLimits } from '../sockets/listener/listener-limits.js';
import { platformClock } from '../sockets/platform-clock.js';
import type { TransportTls } from '../sockets/tls/transport-tls.js';
import type { TransportEvent } from './events.js';
import { clusterBytesMax, handshakeFrameBytesMax } from './handshake/handshake-frames.js';

/** Limits on memory, rates and waiting times. The defaults suit a cluster in one data centre. */
export interface TransportLimits extends HandshakeRateLimits {
  /**
   * Maximum size of a frame in bytes; the largest payload is about 22 bytes smaller. Between two nodes, the smaller
   * limit applies. If `send` accepts a payload that is too large for the peer's limit, the peer closes the connection.
   * 1024 to 2^30. Default 4 MiB.
   */
  readonly frameBytesMax: number;
  /**
   * Maximum total size of the frames in the send queue (lane) `protocol`, in bytes for each peer; at least
   * `frameBytesMax`. The lanes `log` and `request` have the same limit. Default 16 MiB.
   */
  readonly protocolLaneBytesMax: number;
  /** Like `protocolLaneBytesMax`, but for the lane `snapshot`. Default 4 MiB. */
  readonly snapshotLaneBytesMax: number;
  /**
   * Maximum number of bytes in a peer's socket that wait for the operating system to accept them. At this limit, no
   * further frames are written to the socket. 4096 to 2^30.
   * Default 1 MiB.
   */
  readonly socketBytesMax: number;
  /**
   * Maximum number of incoming connections that are not yet verified as coming from a peer. At the limit, a new
   * connection replaces the oldest, so that idle unauthenticated clients cannot block peers. 1 to 65536. Default 64.
   */
  readonly pendingHandshakesMax: number;
  /**
   * Time limit for a new connection to send its hello, in milliseconds. The same limit then applies to the rest of the
   * handshake. 1 to 2^31 - 1. Default 5000.
   */
  readonly handshakeTimeoutMs: number;
  /**
   * Maximum number of open calls between this node and a peer, in each direction. As many streams may be open besides.
   * 1 to 2^20. Default 1024.
   */
  readonly callsOpenMax: number;
  /** Maximum total size of the payloads of a peer's open calls, in bytes; at least `frameBytesMax`. Default 16 MiB. */
  readonly callBytesMax: number;
  /** Default timeout of a call, in milliseconds. 1 to 2^31 - 1. Default 10000. */
  readonly callTimeoutMs: number;
  /** Maximum size of a peer's queue of calls and answers, in bytes; at least `frameBytesMax`. Default 8 MiB. */
  readonly callLaneBytesMax: number;
}

/** Default limits. */
export const defaultTransportLimits: TransportLimits = {
  ...defaultHandshakeRateLimits,
  frameBytesMax: 4 * 1024 * 1024,
  protocolLaneBytesMax: 16 * 1024 * 1024,
  snapshotLaneBytesMax: 4 * 1024 * 1024,
  socketBytesMax: 1024 * 1024,
  pendingHandshakesMax: 64,
  handshakeTimeoutMs: 5000,
  callsOpenMax: 1024,
  callBytesMax: 16 * 1024 * 1024,
  callTimeoutMs: 10_000,
  callLaneBytesMax: 8 * 1024 * 1024,
};

/** Backoff between attempts to connect to a peer. */
export interface ReconnectOptions {
  /**
   * Longest wait after the first failure, in milliseconds. It doubles with each further failure. 1 to 2^31 - 1. Default
   * 50.
   */
  readonly baseMs?: number | undefined;
  /** Longest wait after any number of failures, in milliseconds; at least `baseMs`. Default 2000. */
  readonly delayMsMax?: number | undefined;
}

/** Options of {@link createWebSocketTransport}. */
export interface WebSocketTransportOptions {
  /** Name of the cluster, 1 to 128 bytes of UTF-8. Nodes of other clusters are refused. Default `synod`. */
  readonly cluster?: string | undefined;
  /** This node. */
  readonly id: NodeId;
  /**
   * Address on which the transport listens, or a path on the application's HTTP server. Default: this node's address in
   * `peers`.
   */
  readonly listen?: ListenOptions | SharedServerOptions | undefined;
  /**
   * The address of each node by its id, such as `{ n1: 'ws://10.0.0.1:7000', n2: 'ws://10.0.0.2:7000/path' }`. Only
   * listed nodes may connect. You can give all nodes the same record. A node's own entry is the default of `listen`,
   * and may be missing if `listen` is set.
   *
   * With `tls`, all addresses begin with `wss://`. Without `tls`, you can still use `wss://`, for example for a proxy
   * that terminates TLS. Node.js then verifies the certificate against the host name as usual.
   */
  readonly peers: Peers;
  /**
   * The cluster's shared secret. Both ends of a connection prove that they hold the secret before either admits the
   * other. The secret itself is never sent. 16 to 1024 bytes of UTF-8. Use 32 random bytes in base64, because without
   * TLS an eavesdropper can guess tokens offline. The path of a file is refused, or causes a warning in a list.
   *
   * With a list, a node uses the first token when it connects, and accepts any of them. To change the token, configure
   * all nodes with `[old, new]`, then all with `[new, old]`, then all with `[new]`.
   *
   * Default: no token. A node without a token refuses peers that have one. To run without a token, omit the option: an
   * explicit `undefined` is an error.
   */
  readonly token?: string | readonly string[];
  /**
   * Keys and certificates, for TLS between nodes. Default: none, and connections are not encrypted. To run without TLS,
   * omit the option: an explicit `undefined` is an error.
   */
  readonly tls?: TransportTls;
  /**
   * Allows a transport that other machines can reach to run without `token` or mutual `tls`. Anyone can then connect as
   * a peer. A transport counts as reachable if a host in `listen` or its own address in `peers` is not loopback, or if
   * it uses `listen.server`, which a reverse proxy may publish. Default `false`.
   */
  readonly insecureAllowAnyPeer?: boolean | undefined;
  /**
   * Source of the reconnection jitter, for reproducible runs. Nodes with equal sources still wait for different times.
   * Default: a randomly seeded source.
   */
  readonly random?: Random | undefined;
  /** The clock. It must be monotonic, and must not throw. Default: the platform's clock. */
  readonly clock?: Clock | undefined;
  /** Limits that differ from the defaults. */
  readonly limits?: Optional<TransportLimits> | undefined;
  /**
   * Milliseconds between heartbeats on an idle connection. A peer that was silent for three periods is considered dead.
   * If two nodes have different values, both send at the shorter interval. 1 to 2^31 - 1. Default 1000.
   */
  readonly heartbeatMs?: number | undefined;
  /** Backoff between attempts to connect to a peer. */
  readonly reconnect?: ReconnectOptions | undefined;
  /** Answers HTTP requests. If it throws or rejects, the status is 500. Default: every request gets status 426. */
  readonly onRequest?: HttpHandler | undefined;
  /**
   * Throttles HTTP input on the transport's own port. By default, input is parsed as it arrives, and a connection that
   * pipelines requests is closed.
   */
  readonly pacing?: InputPacing | undefined;
  /** Called with each event, for logs and metrics. Must not call the transport. */
  readonly onEvent?: ((event: TransportEvent) => void) | undefined;
}

/** Validated options with all defaults filled in. */
export interface TransportSettings
  extends Resolved<Pick<WebSocketTransportOptions, 'cluster' | 'id' | 'random' | 'clock' | 'heartbeatMs'>> {
  readonly listen: ListenSettings;
  readonly limits: TransportLimits;
  readonly reconnect: Resolved<ReconnectOptions>;
  readonly onRequest: HttpHandler | undefined;
  readonly pacing: InputPacing | undefined;
  /** Whether the sockets never reuse the memory of a received message, so that long bytes in it need no copy. */
  readonly keepsMessages?: boolean | undefined;
  /** Receives the events. Never throws. */
  readonly onEvent: (event: TransportEvent) => void;
  /** Calls the user's functions. */
  readonly callbacks: Callbacks<TransportEvent>;
  /** Handlers of calls by method name. */
  readonly handlers: ExchangeSettings['handlers'];
  /** Lets the handlers of open calls make calls during a graceful close. Only on Node.js. */
  readonly handlerContext?: ExchangeSettings['handlerContext'];
}

/** Names of the options that do not depend on Node.js, and so also apply to `createSocketTransport`. */
export const portableOptionNames = [
  'cluster',
  'id',
  'peers',
  'random',
  'clock',
  'limits',
  'heartbeatMs',
  'reconnect',
  'onEvent',
];
const nodeOptionNames = ['listen', 'token', 'tls', 'insecureAllowAnyPeer', 'onRequest', 'pacing'];
const bytesMax = 2 ** 30;

/**
 * Validates options and fills in defaults.
 *
 * @throws InvalidArgumentError that names the first invalid option.
 */
export function parseOptions(options: WebSocketTransportOptions): TransportSettings {
  parseKnown(options, 'options', [...portableOptionNames, ...nodeOptionNames]);
  checkCredentialsAreSet(options);
  const { cluster = 'synod', clock = platformClock, listen, reconnect = {}, limits = {} } = options;
  const callbacks = new Callbacks<TransportEvent>(options.onEvent);
  parseKnown(reconnect, 'reconnect', ['baseMs', 'delayMsMax']);
  const baseMs = parseInteger(reconnect.baseMs ?? 50, 'reconnect.baseMs', 1, timerDelayMsMax);
  const delayMsMax = reconnect.delayMsMax ?? Math.max(2000, baseMs);
  const random = options.random ?? new Random(crypto.getRandomValues(new Uint32Array(1))[0] ?? 0);
  return {
    cluster: parseCluster(cluster),
    id: parseNodeId(options.id, 'id'),
    listen: parseListen(listen === undefined ? listenAtOwnAddress(options) : listen),
    random: parseFunctions(random, 'random', ['fork', 'float']),
    clock: parseFunctions(clock, 'clock', ['now', 'after']),
    limits: parseLimits(parseKnown(limits, 'limits', Object.keys(defaultTransportLimits))),
    heartbeatMs: parseInteger(options.heartbeatMs ?? 1000, 'heartbeatMs', 1, timerDelayMsMax),
    reconnect: {
      baseMs,
      delayMsMax: parseInteger(delayMsMax, 'reconnect.delayMsMax', baseMs, timerDelayMsMax),
    },
    onRequest: options.onRequest === undefined ? undefined : parseFunction(options.onRequest, 'onRequest'),
    pacing:
      options.pacing === undefined
        ? undefined
        : parseFunctions(options.pacing, 'pacing', ['paceInput', 'endPacing', 'runInOrder']),
    onEvent: callbacks.onEvent,
    callbacks,
    handlers: new Map(),
  };
}

/**
 * Checks the ids and addresses of peers.
 *
 * @param self - This node, which is left out of the result; `undefined` keeps all.
 * @param requiresTls - Whether the addresses must begin with `wss://`.
 * @returns Addresses by node id.
 * @throws InvalidArgumentError when an id or an address is invalid.
 */
export function parsePeers(
  peers: Peers,
  self: NodeId | undefined,
  requiresTls: boolean,
): Map<NodeId, string> {
  checkPeers(peers);
  const addresses = new Map<NodeId, string>();
  for (const [id, address] of Object.entries(peers))
    addresses.set(id, parseAddress(id, address, requiresTls));
  if (self !== undefined) addresses.delete(self);
  return addresses;
}

/** Returns the host of a valid address. An IPv6 address loses its brackets. */
export function hostOf(address: string): string {
  return new URL(address).hostname.replace(/^\[|\]$/g, '');
}

/**
 * Throws if `token` or `tls` is present but has no value. An environment variable that is unset by mistake must not
 * silently turn off authentication.
 */
function checkCredentialsAreSet(options: WebSocketTransportOptions): void {
  for (const name of ['token', 'tls'] as const)
    if (name in options && !options[name])
      throw new InvalidArgumentError(
        `${name} is ${describeValue(options[name])}, as when its environment variable is not set: set it, or omit the option to run without it`,
      );
}

/** Returns the default of the option `listen`. */
function listenAtOwnAddress({ id, peers, tls }: WebSocketTransportOptions): ListenOptions {
  const address = parsePeers(peers, undefined, tls !== undefined).get(id);
  if (address === undefined)
    throw new InvalidArgumentError(
      `listen is missing: set it, such as { port: 7001 }, or list ${id} in peers`,
    );
  const { protocol, port, pathname } = new URL(address);
  if (protocol === 'wss:' && tls === undefined)
    throw new InvalidArgumentError(
      `the address of ${id} is ${address}, but there is no tls: set tls, or set listen to where a proxy forwards the connections, and set token`,
    );
  return {
    host: hostOf(address),
    port: Number(port || (protocol === 'wss:' ? 443 : 80)),
    ...(pathname === '/' ? {} : { path: pathname }),
  };
}

function parseCluster(cluster: string): string {
  const bytes = typeof cluster === 'string' ? encodeUtf8(parseText(cluster, 'cluster')).length : 0;
  if (bytes >= 1 && bytes <= clusterBytesMax) return cluster;
  throw new InvalidArgumentError(
    `cluster is ${describeValue(cluster)}: it must be a string of 1 to ${clusterBytesMax} bytes`,
  );
}

function parseLimits(given: Optional<TransportLimits>): TransportLimits {
  const limits: TransportLimits = { ...defaultTransportLimits, ...withoutUndefined(given) };
  const { frameBytesMax, protocolLaneBytesMax, snapshotLaneBytesMax } = limits;
  parseInteger(frameBytesMax, 'limits.frameBytesMax', handshakeFrameBytesMax, bytesMax);
  parseInteger(protocolLaneBytesMax, 'limits.protocolLaneBytesMax', frameBytesMax, bytesMax);
  parseInteger(snapshotLaneBytesMax, 'limits.snapshotLaneBytesMax', frameBytesMax, bytesMax);
  parseInteger(limits.socketBytesMax, 'limits.socketBytesMax', 4096, bytesMax);
  parseInteger(limits.pendingHandshakesMax, 'limits.pendingHandshakesMax', 1, 65536);
  for (const name of Object.keys(defaultHandshakeRateLimits))
    parseInteger(Reflect.get(limits, name), `limits.${name}`, 1, 1_000_000);
  parseInteger(limits.callsOpenMax, 'limits.callsOpenMax', 1, 2 ** 20);
  parseInteger(limits.callBytesMax, 'limits.callBytesMax', frameBytesMax, 2 ** 40);
  parseInteger(limits.callLaneBytesMax, 'limits.callLaneBytesMax', frameBytesMax, bytesMax);
  return {
    ...limits,
    handshakeTimeoutMs: parseTimeout(limits.handshakeTimeoutMs, 'limits.handshakeTimeoutMs'),
    callTimeoutMs: parseTimeout(limits.callTimeoutMs, 'limits.callTimeoutMs'),
  };
}

function parseAddress(id: NodeId, address: string, requiresTls: boolean): string {
  const url = typeof address === 'string' && URL.canParse(address) ? new URL(address) : undefined;
  const hasScheme = url?.protocol === 'wss:' || (url?.protocol === 'ws:' && !requiresTls);
  if (hasScheme && url.href === url.origin + url.pathname) return address;
  const form = requiresTls
    ? 'wss://host:port[/path], because this node has a certificate'
    : 'ws://host:port[/path] or wss://host:port[/path]';
  throw new InvalidArgumentError(
    `address of peer ${id} is ${describeValue(hideCredentials(address))}: it must have the form ${form}`,
  );
}
