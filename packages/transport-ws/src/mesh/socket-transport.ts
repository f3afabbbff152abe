/**
 * Implements the transport by combining the listener, one `PeerLink` per peer, and the connections. Only this class
 * calls the user's handler. Of two nodes, the one with the smaller id connects and the other one listens, so each pair
 * has one connection and two nodes never dial each other at the same time.
 */
import {
  type DisconnectCode,
  type HelloRefusal,
  type Incarnation,
  InvalidArgumentError,
  type Lane,
  type NodeId,
  type PeerHello,
  type Peers,
  SynodError,
  type TransportHandler,
} from '@synod/core';
import {
  checkLane,
  checkPayload,
  checkSignal,
  type Deferred,
  deferred,
  describeValue,
  parseBytes,
  parseFunction,
  parseIncarnation,
  parseKnown,
  parseNodeId,
  parseNumber,
  parseTimeout,
  timerDelayMsMax,
} from '@synod/core/toolkit';
import { byteHandlerOf, callWithBytes } from '../calls/byte-handlers.js';
import { addHandler, type CallOptions, checkMethodName, timeoutOf } from '../calls/call-arguments.js';
import type { CallHandler } from '../calls/call-handler.js';
import type { CallPort } from '../calls/call-port.js';
import type { Exchange } from '../calls/exchange.js';
import { definiteFailure, ExchangeError, notStartedFailure } from '../calls/exchange-error.js';
import type { Failure } from '../calls/exchange-items.js';
import { type RejectReason, ThrottledCounts } from '../sockets/events.js';
import type { ListenAddress } from '../sockets/listen-options.js';
import type { RemoteEnd, TlsFailure, TransportListener } from '../sockets/listener/listener-contract.js';
import { PendingHandshakes } from '../sockets/listener/listener-limits.js';
import type { TransportTls } from '../sockets/tls/transport-tls.js';
import { Connection, type ConnectionOwner } from './connection/connection.js';
import { payloadBytesMaxOf } from './connection/lane-queue.js';
import { PeerLink } from './connection/peer-link.js';
import type { PeerSocket, Platform } from './connection/peer-socket.js';
import { Handshake } from './handshake/handshake.js';
import { parsePeers, type TransportSettings } from './options.js';
import { completeHandler, type TransportCallbacks } from './transport-callbacks.js';
import type { CloseOptions, CloseReport, WaitOptions, WebSocketTransport } from './transport-contract.js';
import { TransportCounters, type TransportStats } from './transport-stats.js';

/** As long as the default timeout of a call, so that open calls can end by themselves. */
const defaultDrainMs = 10_000;

interface Running {
  readonly handler: TransportHandler;
  readonly incarnation: Incarnation;
  readonly listener: TransportListener;
}

/** The transport implementation for all platforms. */
export class SocketTransport implements WebSocketTransport, ConnectionOwner {
  readonly payloadBytesMax: number;
  readonly '~calls': CallPort<'mesh'>;
  readonly #settings: TransportSettings;
  readonly #platform: Platform;
  readonly #counters = new TransportCounters();
  readonly #rejections = new ThrottledCounts<RejectReason | 'certificate'>();
  readonly #pendingHandshakes: PendingHandshakes;
  readonly #links = new Map<NodeId, PeerLink>();
  /** Every connection whose socket is not closed yet, with the link of its peer, if known. */
  readonly #connections = new Map<Connection, PeerLink | undefined>();
  #running: Running | undefined;
  #hasStarted: Promise<boolean> | undefined;
  #open = false;
  #draining = false;
  #closing: Promise<CloseReport> | undefined;
  /** Resolves when the earliest `drainMs` of the calls of `close` has passed. */
  readonly #drainTimeout = deferred<false>();
  #allClosed: Deferred<void> | undefined;

  constructor(settings: TransportSettings, peers: Peers, platform: Platform) {
    this.#settings = settings;
    this.#platform = platform;
    this['~calls'] = {
      role: 'mesh',
      settings,
      exchangeWith: (peer, method) => this.#exchangeWith(peer as NodeId, method),
    };
    const { clock, limits } = settings;
    this.payloadBytesMax = payloadBytesMaxOf(limits.frameBytesMax);
    this.#pendingHandshakes = new PendingHandshakes(
      clock,
      limits.pendingHandshakesMax,
      limits.handshakeTimeoutMs,
      (reason, remote) => this.#countRejected(reason, remote),
    );
    this.updatePeers(peers);
  }

  /** Vue does not wrap an object with a tag in a proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'WebSocketTransport';
  }

  get local(): NodeId {
    return this.#settings.id;
  }

  get cluster(): string {
    return this.#settings.cluster;
  }

  get isUnprotected(): boolean {
    return this.#platform.isUnprotected ?? false;
  }

  get address(): ListenAddress | undefined {
    return this.#open ? this.#running?.listener.address : undefined;
  }

  async start(
    handler: TransportCallbacks = {},
    incarnation: Incarnation = crypto.randomUUID().replaceAll('-', ''),
  ): Promise<void> {
    parseIncarnation(incarnation);
    if (this.#closing !== undefined)
      throw new InvalidArgumentError('the transport is closed: create another one');
    if (this.#running !== undefined)
      throw new InvalidArgumentError('the transport is already started: call start() only once');
    const guarded = completeHandler(handler, this.#settings.callbacks.guard);
    const listener = this.#platform.createListener(this.#pendingHandshakes, {
      onSocket: (socket, end) => this.#connect(socket, end),
      onRejected: (reason, remote, tls) => this.#countRejected(reason, remote, tls),
    });
    this.#running = { handler: guarded, incarnation, listener };
    const listening = this.#listen(listener);
    this.#hasStarted = listening.then(
      () => true,
      () => false,
    );
    try {
      await listening;
    } catch (error) {
      this.#running = undefined;
      throw error;
    }
  }

  send(to: NodeId, payload: Uint8Array, lane: Lane = 'protocol'): boolean {
    checkPayload(to, payload, lane, this.payloadBytesMax);
    const link = this.#links.get(to);
    const result = link?.connection?.outbox.push(payload, lane) ?? 'not-connected';
    const reason = result === 'queued' ? undefined : result;
    if (reason !== undefined) this.#counters.dropped[lane][reason]++;
    link?.recordDrop(lane, reason);
    return reason === undefined;
  }

  connected(): readonly NodeId[] {
    return [...this.#links.values()].filter((link) => link.connection !== undefined).map(({ peer }) => peer);
  }

  async waitForPeer(peer: NodeId, options: WaitOptions = {}): Promise<void> {
    const { timeoutMs = 30_000, signal } = parseKnown(options, 'options', ['timeoutMs', 'signal']);
    const waitMs = parseTimeout(timeoutMs, 'timeoutMs');
    checkSignal(signal);
    const link = this.#links.get(peer);
    if (link === undefined) throw new InvalidArgumentError(this.#explainNoPeer(peer));
    if (this.#closing !== undefined) throw new SynodError(this.#closedFailure());
    if (link.connection === undefined) await link.wait(waitMs, signal);
  }

  async ready(peer: NodeId, lane: Lane = 'protocol'): Promise<boolean> {
    checkLane(lane);
    return this.#links.get(peer)?.connection?.outbox.room(lane) ?? false;
  }

  async call(
    peer: NodeId,
    method: string,
    payload: Uint8Array = new Uint8Array(0),
    options?: CallOptions,
  ): Promise<Uint8Array<ArrayBuffer>> {
    checkMethodName(method);
    parseBytes(payload, 'payload');
    const timeoutMs = timeoutOf(options, this.#settings, false);
    const { outgoing } = this.#exchangeWith(peer, method);
    return callWithBytes(outgoing, method, payload, timeoutMs, options?.signal);
  }

  handle(method: string, handler: CallHandler): () => void {
    const added = byteHandlerOf(parseFunction(handler, 'handler'));
    addHandler(this.#settings, method, added);
    return () => {
      if (this.#settings.handlers.get(method) === added) this.#settings.handlers.delete(method);
    };
  }

  updatePeers(peers: Peers): void {
    const addresses = parsePeers(peers, this.local, this.#platform.tls !== undefined);
    for (const link of [...this.#links.values()]) {
      if (addresses.has(link.peer)) continue;
      this.#links.delete(link.peer);
      const reason = `${link.peer} was removed from the peers of ${this.local}`;
      link.endWaits(definiteFailure('NOT_CONNECTED', reason));
      link.stop(reason, 'removed');
    }
    for (const [peer, address] of addresses) {
      const known = this.#links.get(peer);
      if (known !== undefined) {
        known.redirect(address);
        continue;
      }
      const link = new PeerLink(peer, address, this.#settings, {
        expiryMsOf: (tcp) => this.#platform.peerExpiryMs?.(tcp),
        dial: (dialing, target) => this.#dial(dialing, target),
        admit: (hello) =>
          this.#running?.handler.admit(hello) ?? Promise.resolve(removedDuringHandshake(hello.id)),
      });
      this.#links.set(peer, link);
      if (this.#open) link.start();
    }
  }

  renewTls(tls: TransportTls): void {
    if (this.#platform.tls === undefined)
      throw new InvalidArgumentError(
        'the transport was created without the option tls: create a new transport with tls set',
      );
    this.#platform.tls.renew(tls);
  }

  stats(): TransportStats {
    const { dropped, refusals } = this.#counters;
    return {
      ...this.#counters,
      dropped: {
        protocol: { ...dropped.protocol },
        log: { ...dropped.log },
        request: { ...dropped.request },
        snapshot: { ...dropped.snapshot },
      },
      refusals: { ...refusals },
      callbackFailures: this.#settings.callbacks.failures,
      pendingHandshakes: this.#pendingHandshakes.size,
      certificateExpiresAtMs: this.#platform.tls?.expiresAtMs,
      peers: [...this.#links.values()].map((link) => link.stats()),
    };
  }

  async close(options: CloseOptions = {}): Promise<CloseReport> {
    const { drainMs } = parseKnown(options, 'options', ['drainMs']);
    if (drainMs !== undefined) parseNumber(drainMs, 'drainMs', 0, timerDelayMsMax);
    if (this.#closing === undefined) this.#closing = this.#shutDown(drainMs ?? defaultDrainMs);
    else if (drainMs !== undefined) return await this.#closing.finally(this.#limitDrain(drainMs));
    return await this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #exchangeWith(peer: NodeId, method: string) {
    // A close waits for open calls, so it must not refuse the calls that their handlers need.
    if (this.#draining && this.#currentCaller() === undefined)
      throw new ExchangeError(peer, method, this.#closedFailure());
    const link = this.#links.get(peer);
    const exchange = link?.connection?.exchange;
    if (exchange === undefined) {
      if (parseNodeId(peer, 'the peer') === this.local)
        throw new InvalidArgumentError(this.#explainNoPeer(peer));
      if (!this.#open && this.#closing === undefined)
        throw new ExchangeError(peer, method, notStartedFailure('NOT_CONNECTED', this.local));
      const reason = link?.lastFailure === undefined ? '' : ` (${link.lastFailure})`;
      const message =
        link === undefined
          ? this.#explainNoPeer(peer)
          : `not connected to ${peer}${reason}: retry once it is connected`;
      throw new ExchangeError(peer, method, definiteFailure('NOT_CONNECTED', message));
    }
    if (exchange.isPeerDraining && this.#currentCaller() !== peer) {
      const failure = definiteFailure(
        'DRAINING',
        `${peer} is shutting down and accepts no new calls: use another node`,
      );
      throw new ExchangeError(peer, method, failure);
    }
    return exchange;
  }

  /** Returns the peer that waits for the handler in whose asynchronous context this code runs, if there is one. */
  #currentCaller(): NodeId | undefined {
    const call = this.#settings.handlerContext?.getStore();
    const isOpen = call && this.#links.get(call.from)?.connection?.exchange?.incoming.isOpen(call.id);
    return isOpen ? call.from : undefined;
  }

  #explainNoPeer(id: NodeId): string {
    if (id === this.local)
      return `${id} is this node, which has no connection to itself: run the handler's code directly`;
    return `${describeValue(id)} is not among the peers of ${this.local} (${[...this.#links.keys()].join(', ')}): add it with updatePeers`;
  }

  #closedFailure(): Failure {
    return definiteFailure('CLOSED', `${this.local} is closed or shutting down`);
  }

  async #listen(listener: TransportListener): Promise<void> {
    await listener.listen();
    this.#open = true;
    const { address } = listener;
    if (address !== undefined && this.#closing === undefined)
      this.#settings.onEvent({ type: 'listening', host: address.host, port: address.port });
    for (const link of this.#links.values()) {
      // The user's `onEvent` may close the transport when it receives the first `connecting` event.
      if (this.#closing === undefined) link.start();
    }
  }

  async #shutDown(drainMs: number): Promise<CloseReport> {
    for (const link of this.#links.values()) link.endWaits(this.#closedFailure());
    const running = this.#running;
    // Await `#hasStarted` even if it has already settled, so that no callback is called synchronously from `close`.
    if (running === undefined || !(await this.#hasStarted)) return { unconfirmed: [], payloadsLost: 0 };
    this.#draining = true;
    const lostBefore = this.#counters.payloadsLost;
    const exchanges = this.#exchanges();
    if (drainMs > 0) await this.#drain(drainMs);
    this.#open = false;
    const reason = `${this.local} was closed`;
    for (const link of this.#links.values()) link.stop(reason);
    for (const connection of [...this.#connections.keys()]) connection.end(reason, 'closing');
    if (this.#connections.size > 0) this.#allClosed = deferred();
    await Promise.all([this.#allClosed?.promise, running.listener.close()]);
    this.#running = undefined;
    return {
      unconfirmed: exchanges.filter(({ isFinished }) => !isFinished).map(({ peer }) => peer),
      payloadsLost: this.#counters.payloadsLost - lostBefore,
    };
  }

  /** Resolves when no call is open and the peers have received everything, or after `drainMs`. */
  async #drain(drainMs: number): Promise<void> {
    const timeout = this.#drainTimeout.promise;
    const stopTimer = this.#limitDrain(drainMs);
    // Keep all connections open until the calls on all of them have ended, because the handler of one peer's call may
    // still send to another peer.
    const isIdle = await Promise.race([Promise.all(this.#exchanges().map((one) => one.drain())), timeout]);
    const finish = async (link: PeerLink): Promise<void> => {
      await link.connection?.exchange?.finish();
      link.stop(`${this.local} was closed`);
    };
    if (isIdle) await Promise.race([Promise.all([...this.#links.values()].map(finish)), timeout]);
    stopTimer();
  }

  /** Ends the drain after `drainMs` at the latest. Returns a function that stops the timer. */
  #limitDrain(drainMs: number): () => void {
    const end = () => this.#drainTimeout.resolve(false);
    if (drainMs > 0) return this.#settings.clock.after(Math.ceil(drainMs), end);
    end();
    return () => {};
  }

  /** Returns the `Exchange`, which tracks the open calls, of each connection that is up. */
  #exchanges(): Exchange[] {
    return [...this.#links.values()].flatMap((link) => link.connection?.exchange ?? []);
  }

  /** Opens a connection to a peer. */
  #dial(link: PeerLink, remote: string): Connection {
    const socket = this.#platform.dial(remote, link.peer, (reason) => {
      this.#counters.refusals.WRONG_CERTIFICATE++;
      const refusal = { code: 'WRONG_CERTIFICATE', reason } as const;
      this.#settings.onEvent({ type: 'refused', by: 'us', peer: link.peer, remote, refusal });
    });
    return this.#connect(socket, { remote }, link);
  }

  /** Starts the handshake on a socket. `link` is given if this node has opened it. */
  #connect(socket: PeerSocket, { tcp, remote, certificateNames }: RemoteEnd, link?: PeerLink): Connection {
    const role = link === undefined ? 'listener' : 'dialer';
    const handshake = new Handshake({
      role,
      cluster: this.#settings.cluster,
      id: this.local,
      incarnation: this.#running?.incarnation ?? '',
      settings: {
        heartbeatMs: this.#settings.heartbeatMs,
        frameBytesMax: this.#settings.limits.frameBytesMax,
        callsOpenMax: this.#settings.limits.callsOpenMax,
        callBytesMax: this.#settings.limits.callBytesMax,
      },
      wantedId: link?.peer,
      details: this.#running?.handler.helloDetails,
      isKnown: (peer) => this.#links.has(peer),
      certificateNames,
      authentication: this.#platform.authenticate?.(),
    });
    const connection = new Connection({
      role,
      socket,
      tcp,
      remote,
      handshake,
      owner: this,
      settings: this.#settings,
      platform: this.#platform,
      counters: this.#counters,
    });
    this.#connections.set(connection, link);
    return connection;
  }

  /** Decides whether to admit a peer whose hello (its first handshake message) is valid. */
  async admit(connection: Connection, hello: PeerHello): Promise<HelloRefusal | undefined> {
    if (this.#draining) throw new SynodError(this.#closedFailure());
    if (connection.role === 'listener') this.#pendingHandshakes.remove(connection.remote);
    const link = this.#links.get(hello.id);
    if (link === undefined) return removedDuringHandshake(hello.id);
    this.#connections.set(connection, link);
    return link.admit(connection, hello);
  }

  onUp(connection: Connection, peer: NodeId): void {
    const link = this.#connections.get(connection);
    if (link === undefined || this.#links.get(peer) !== link) {
      connection.end(removedDuringHandshake(peer).reason, 'goingAway');
      return;
    }
    // The shutdown began during this handshake. Close the connection, because the shutdown would not wait for its calls
    // and payloads.
    if (this.#draining) {
      connection.end(`${this.local} is shutting down`, 'closing');
      return;
    }
    if (!link.adopt(connection)) return;
    link.endWaits();
    this.#settings.onEvent({
      type: 'up',
      peer,
      dialed: connection.role === 'dialer',
      remote: connection.remote,
      version: connection.version,
    });
    const address = connection.tcp?.remoteAddress;
    if (address !== undefined) this.#running?.listener.trust(address);
    this.#running?.handler.onPeerUp(peer);
  }

  onPayload(peer: NodeId, payload: Uint8Array): void {
    this.#running?.handler.onPayload(peer, payload);
  }

  onRefused(
    connection: Connection,
    by: 'us' | 'peer',
    peer: NodeId | undefined,
    refusal: HelloRefusal,
  ): void {
    const link = this.#connections.get(connection);
    if (by === 'us') this.#counters.refusals[refusal.code]++;
    else this.#counters.refusedByPeers++;
    this.#settings.onEvent({ type: 'refused', by, peer, remote: connection.remote, refusal });
    // This node refused a client that claims to be `peer`. The claim is unverified, so use it only for diagnostics:
    // record the refusal as that peer's `lastFailure`.
    if (by === 'us' && link === undefined && peer !== undefined)
      this.#links.get(peer)?.noteRefused(connection.remote, refusal);
    // Ignore refusals sent by unauthenticated clients, which could claim to be a peer. Pass a refusal on only if the
    // other end sent a valid hello, or if this node opened the connection.
    if (by === 'peer' && link !== undefined && this.#closing === undefined) {
      this.#running?.handler.onRefused(link.peer, refusal);
    }
  }

  onEnded(connection: Connection, reason: string, code: DisconnectCode | undefined): void {
    const link = this.#connections.get(connection);
    if (link?.release(connection)) {
      this.#settings.onEvent({ type: 'down', peer: link.peer, reason, code });
      this.#running?.handler.onPeerDown(link.peer, reason, code);
    } else if (connection.role === 'listener' && !connection.isRefused) {
      const { rejectReason, remote } = connection;
      if (rejectReason !== undefined) this.#countRejected(rejectReason, remote);
      this.#settings.onEvent({ type: 'handshakeFailed', remote, reason });
    }
    link?.retry(reason, connection.isRefused, code);
  }

  onClosed(connection: Connection): void {
    this.#connections.delete(connection);
    if (this.#connections.size === 0) this.#allClosed?.resolve();
  }

  #countRejected(reason: RejectReason, remote: string, tls?: TlsFailure): void {
    this.#counters.refusals[reason]++;
    const times = this.#rejections.add(
      tls?.isCertificateRefused ? 'certificate' : reason,
      this.#settings.clock.now(),
    );
    if (times > 0) this.#settings.onEvent({ type: 'connectionRejected', reason, remote, times, ...tls });
  }
}

function removedDuringHandshake(peer: NodeId): HelloRefusal {
  return {
    code: 'UNKNOWN_NODE',
    reason: `${peer} was removed from the peers during the handshake: add it again`,
  };
}
