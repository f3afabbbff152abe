/**
 * An in-memory network that follows the transport contract: both sides exchange hellos and admit each other before they
 * send payloads. Payloads are copied, and those in flight are lost when the connection breaks. Tests can partition it.
 */
import { parseFunction, parseKnown } from '../checks/arguments.js';
import { CallbackGuard } from '../checks/callback-guard.js';
import { checkPayload, guardHandler } from '../checks/transport-checks.js';
import type { Defer } from '../contracts/clock.js';
import type { HelloRefusal, Lane, Transport, TransportHandler } from '../contracts/transport.js';
import { InvalidArgumentError } from '../errors.js';
import { type GroupId, type Incarnation, type NodeId, parseInteger, parseNodeId } from '../ids.js';
import { deferMicrotask } from './scheduling.js';

/** Options of a {@link MemoryNetwork}. */
export interface MemoryNetworkOptions {
  /** Schedules each delivery. Default: in a microtask. */
  readonly defer?: Defer;
  /**
   * Maximum number of bytes in flight in one direction of one connection, for each lane; further payloads are dropped.
   * A payload above the limit is accepted while its lane is empty. Default 16 MiB.
   */
  readonly laneBytesMax?: number;
  /** Maximum length in bytes of a payload, at least 1. Default `Infinity`. */
  readonly payloadBytesMax?: number;
  /** Name of the cluster, which the transports report. Default: none. */
  readonly clusterId?: string;
}

/** Counters of a {@link MemoryNetwork}. */
export interface MemoryNetworkStats {
  /** Payloads accepted by `send`. */
  readonly sent: number;
  /** Payloads delivered to a receiver. */
  readonly delivered: number;
  /** Payloads that `send` dropped, or that were lost in flight. */
  readonly dropped: number;
  /** Total length of the delivered payloads. */
  readonly bytesDelivered: number;
  /** Number of handler calls that threw, rejected or returned an invalid value. */
  readonly callbackFailures: number;
}

/**
 * Connects transports in one process. Each pair of started transports connects immediately, unless a partition
 * separates them.
 *
 * @remarks A refused connection is retried only when either transport restarts or the network heals.
 *
 * @example Partition one node from the others, then heal.
 * ```ts
 * const network = new MemoryNetwork();
 * const transports = ['n1', 'n2', 'n3'].map((id) => network.transport(id));
 * network.partition(['n3']); // n1 and n2 still reach each other
 * network.heal();
 * ```
 */
export class MemoryNetwork {
  readonly #defer: Defer;
  readonly #guard: CallbackGuard;
  readonly #laneBytesMax: number;
  readonly #payloadBytesMax: number;
  readonly #clusterId: string | undefined;
  readonly #transports = new Map<NodeId, MemoryTransport>();
  readonly #links = new Map<string, MemoryLink>();
  readonly #sideOf = new Map<NodeId, number>();
  readonly #muted = new Set<string>();
  readonly #stats = { sent: 0, delivered: 0, dropped: 0, bytesDelivered: 0, callbackFailures: 0 };

  /** @throws InvalidArgumentError for the first option that is out of range. */
  constructor(options: MemoryNetworkOptions = {}) {
    parseKnown(options, 'options', ['defer', 'laneBytesMax', 'payloadBytesMax', 'clusterId']);
    const { defer = deferMicrotask, laneBytesMax, payloadBytesMax } = options;
    this.#guard = new CallbackGuard(() => {
      this.#stats.callbackFailures++;
    });
    parseFunction(defer, 'defer');
    this.#defer = (callback) => void this.#guard.run('defer', () => defer(callback));
    this.#clusterId = options.clusterId;
    this.#laneBytesMax = parseBytesMax(laneBytesMax ?? 16 * 1024 * 1024, 'laneBytesMax');
    this.#payloadBytesMax = parseBytesMax(payloadBytesMax ?? Number.POSITIVE_INFINITY, 'payloadBytesMax');
  }

  /**
   * Creates the transport of one node. After it is closed, another one with the same id can be created, as after a
   * restart.
   *
   * @throws InvalidArgumentError when the id is malformed or its transport is still open.
   */
  transport(id: NodeId): Transport {
    parseNodeId(id, 'transport id');
    if (this.#transports.has(id))
      throw new InvalidArgumentError(`the transport of ${id} is already open: close it first`);
    const transport = new MemoryTransport(id, this.#payloadBytesMax, {
      guard: this.#guard,
      started: (started) => this.#connectAll(started),
      closed: (closed) => this.#remove(closed),
      send: (to, group, payload, lane) => this.#send(id, to, group, payload, lane),
      connected: () => this.#connected(id),
    });
    if (this.#clusterId !== undefined) transport.clusterId = this.#clusterId;
    this.#transports.set(id, transport);
    return transport;
  }

  /**
   * Cuts the connections between groups of nodes. Replaces an earlier partition.
   *
   * @param sides - Groups of nodes. All nodes that are in none of them form one more group.
   */
  partition(...sides: readonly (readonly NodeId[])[]): void {
    this.#sideOf.clear();
    sides.forEach((side, number) => {
      for (const id of side) this.#sideOf.set(id, number + 1);
    });
    for (const link of this.#links.values()) {
      if (this.#isPartitioned(link.left.local, link.right.local)) link.disconnect('partitioned');
    }
    for (const transport of this.#transports.values()) this.#connectAll(transport);
  }

  /**
   * Drops all payloads in one direction while the connection appears to stay up, until {@link MemoryNetwork.heal}.
   *
   * @param from - The sender.
   * @param to - The receiver.
   */
  mute(from: NodeId, to: NodeId): void {
    this.#muted.add(direction(from, to));
  }

  /** Undoes all calls of `partition` and `mute`, and reconnects all nodes. */
  heal(): void {
    this.#muted.clear();
    this.partition();
  }

  /** Returns the counters since the network was created. */
  stats(): MemoryNetworkStats {
    return { ...this.#stats };
  }

  #isPartitioned(left: NodeId, right: NodeId): boolean {
    return (this.#sideOf.get(left) ?? 0) !== (this.#sideOf.get(right) ?? 0);
  }

  #connectAll(transport: MemoryTransport): void {
    for (const other of this.#transports.values()) {
      if (other === transport || this.#isPartitioned(transport.local, other.local)) continue;
      const key = pair(transport.local, other.local);
      let link = this.#links.get(key);
      if (link === undefined) {
        link = new MemoryLink(transport, other, this.#defer);
        this.#links.set(key, link);
      }
      link.connect();
    }
  }

  #remove(transport: MemoryTransport): void {
    if (this.#transports.get(transport.local) === transport) this.#transports.delete(transport.local);
    for (const [key, link] of this.#links) {
      if (link.left !== transport && link.right !== transport) continue;
      link.disconnect(`${transport.local} closed its transport`);
      this.#links.delete(key);
    }
  }

  #connected(id: NodeId): readonly NodeId[] {
    const peers: NodeId[] = [];
    for (const link of this.#links.values()) {
      if (!link.isUp) continue;
      if (link.left.local === id) peers.push(link.right.local);
      if (link.right.local === id) peers.push(link.left.local);
    }
    return peers.sort();
  }

  #send(from: NodeId, to: NodeId, group: number, payload: Uint8Array, lane: Lane): boolean {
    const link = this.#links.get(pair(from, to));
    const muted = this.#muted.has(direction(from, to));
    const waitingBytes = link?.waitingBytes(to, lane) ?? 0;
    const isFull = waitingBytes > 0 && waitingBytes + payload.length > this.#laneBytesMax;
    if (link?.isUp !== true || isFull) {
      this.#stats.dropped++;
      return false;
    }
    this.#stats.sent++;
    if (muted) {
      this.#stats.dropped++;
      return true;
    }
    link.send(to, { group, bytes: new Uint8Array(payload) }, lane, (delivered) => {
      if (!delivered) {
        this.#stats.dropped++;
        return;
      }
      this.#stats.delivered++;
      this.#stats.bytesDelivered += payload.length;
    });
    return true;
  }
}

function parseBytesMax(value: number, subject: string): number {
  return value === Number.POSITIVE_INFINITY ? value : parseInteger(value, subject, 1);
}

function pair(left: NodeId, right: NodeId): string {
  return left < right ? direction(left, right) : direction(right, left);
}

function direction(from: NodeId, to: NodeId): string {
  return `${from} ${to}`;
}

/** Functions that a network provides to its transports. */
export interface MemoryExchange {
  /** Reports callbacks that fail. */
  readonly guard: CallbackGuard;
  started(transport: MemoryTransport): void;
  closed(transport: MemoryTransport): void;
  send(to: NodeId, group: GroupId, payload: Uint8Array, lane: Lane): boolean;
  connected(): readonly NodeId[];
}

/** Handler and incarnation of a started transport. */
interface StartedTransport {
  readonly handler: TransportHandler;
  readonly incarnation: Incarnation;
}

/** A {@link Transport} of a memory network. */
class MemoryTransport implements Transport {
  readonly local: NodeId;
  readonly payloadBytesMax: number;
  clusterId?: string;
  readonly #exchange: MemoryExchange;
  #started: StartedTransport | undefined;
  #closed = false;

  constructor(local: NodeId, payloadBytesMax: number, exchange: MemoryExchange) {
    this.local = local;
    this.payloadBytesMax = payloadBytesMax;
    this.#exchange = exchange;
  }

  /** Handler and incarnation; `undefined` before the start and after the close. */
  get open(): StartedTransport | undefined {
    return this.#started;
  }

  start(handler: TransportHandler, incarnation: Incarnation): Promise<void> {
    // An exception in the executor rejects the promise.
    return new Promise((resolve) => {
      this.#start(handler, incarnation);
      resolve();
    });
  }

  #start(handler: TransportHandler, incarnation: Incarnation): void {
    if (this.#closed || this.#started !== undefined) {
      const state = this.#closed ? 'closed' : 'already started';
      throw new InvalidArgumentError(
        `the transport of ${this.local} is ${state}: a transport can be started only once`,
      );
    }
    this.#started = { handler: guardHandler(handler, this.#exchange.guard), incarnation };
    this.#exchange.started(this);
  }

  send(to: NodeId, group: GroupId, payload: Uint8Array, lane: Lane = 'protocol'): boolean {
    checkPayload(to, group, payload, lane, this.payloadBytesMax);
    return this.#started !== undefined && this.#exchange.send(to, group, payload, lane);
  }

  connected(): readonly NodeId[] {
    return this.#started === undefined ? [] : this.#exchange.connected();
  }

  close(): Promise<void> {
    this.#started = undefined;
    if (!this.#closed) {
      this.#closed = true;
      this.#exchange.closed(this);
    }
    return Promise.resolve();
  }
}

/** A payload in flight. */
export interface MemoryPayload {
  readonly group: GroupId;
  readonly bytes: Uint8Array;
}

interface Queued {
  readonly payload: MemoryPayload;
  readonly settle: (delivered: boolean) => void;
}

/** Payloads in flight to one of the two transports. */
class Inbox {
  readonly protocol: Queued[] = [];
  readonly snapshot: Queued[] = [];
  readonly bytes = { protocol: 0, snapshot: 0 };
  isScheduled = false;

  takeAll(): Queued[] {
    this.bytes.protocol = 0;
    this.bytes.snapshot = 0;
    return [...this.protocol.splice(0), ...this.snapshot.splice(0)];
  }
}

/**
 * The connection between two memory transports: both sides send a hello message, and payloads then arrive in order.
 * After a restart a node has a new transport, and so a new link.
 */
class MemoryLink {
  readonly left: MemoryTransport;
  readonly right: MemoryTransport;
  readonly #defer: Defer;
  readonly #toLeft = new Inbox();
  readonly #toRight = new Inbox();
  #state: 'down' | 'opening' | 'up' = 'down';
  /** Number of the current connection attempt. Callbacks of earlier attempts see that it has changed and do nothing. */
  #attempt = 0;
  /** Settles when no call of `admit` is pending: the contract says that calls for one peer must not overlap. */
  #admissions: Promise<unknown> = Promise.resolve();

  constructor(left: MemoryTransport, right: MemoryTransport, defer: Defer) {
    this.left = left;
    this.right = right;
    this.#defer = defer;
  }

  /** Whether both sides have accepted each other and the link was not cut since. */
  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** Exchanges hellos, unless the link is up or being established. */
  connect(): void {
    if (this.#state !== 'down' || this.left.open === undefined || this.right.open === undefined) return;
    this.#state = 'opening';
    const attempt = ++this.#attempt;
    const earlier = this.#admissions;
    this.#defer(() => {
      void earlier.then(() => this.#sendHello(attempt));
    });
  }

  /** Cuts the link and drops all payloads in flight. Notifies the transports that are still open. */
  disconnect(reason: string): void {
    const wasUp = this.#state === 'up';
    this.#state = 'down';
    this.#attempt++;
    for (const inbox of [this.#toLeft, this.#toRight]) {
      for (const { settle } of inbox.takeAll()) settle(false);
    }
    if (!wasUp) return;
    this.#defer(() => {
      this.left.open?.handler.onPeerDown(this.right.local, reason);
      this.right.open?.handler.onPeerDown(this.left.local, reason);
    });
  }

  /** Returns the number of bytes in flight to one node in one lane. */
  waitingBytes(to: NodeId, lane: Lane): number {
    return this.#inbox(to).bytes[lane];
  }

  /** Sends a payload. The argument passed to `settle` tells whether the payload was delivered. */
  send(to: NodeId, payload: MemoryPayload, lane: Lane, settle: (delivered: boolean) => void): void {
    const inbox = this.#inbox(to);
    inbox[lane].push({ payload, settle });
    inbox.bytes[lane] += payload.bytes.length;
    if (inbox.isScheduled) return;
    inbox.isScheduled = true;
    this.#defer(() => {
      inbox.isScheduled = false;
      this.#deliver(inbox);
    });
  }

  #inbox(to: NodeId): Inbox {
    return to === this.left.local ? this.#toLeft : this.#toRight;
  }

  #deliver(inbox: Inbox): void {
    const [receiver, sender] = inbox === this.#toLeft ? [this.left, this.right] : [this.right, this.left];
    for (const { payload, settle } of inbox.takeAll()) {
      const handler = this.#state === 'up' ? receiver.open?.handler : undefined;
      settle(handler !== undefined);
      handler?.onPayload(sender.local, payload.group, payload.bytes);
    }
  }

  #sendHello(attempt: number): void {
    const { left, right } = this;
    const [atLeft, atRight] = [left.open, right.open];
    if (attempt !== this.#attempt || atLeft === undefined || atRight === undefined) return;
    const answers = Promise.all([
      atLeft.handler.admit({ id: right.local, incarnation: atRight.incarnation }),
      atRight.handler.admit({ id: left.local, incarnation: atLeft.incarnation }),
    ]);
    this.#admissions = answers.catch(() => undefined);
    void answers.then(
      ([byLeft, byRight]) => {
        if (attempt === this.#attempt) this.#answered(atLeft, byLeft, atRight, byRight);
      },
      () => {
        // An `admit` handler failed, and the failure was already reported. As after a refusal, the connection is
        // retried when a transport starts or the network heals.
        if (attempt === this.#attempt) this.#state = 'down';
      },
    );
  }

  #answered(
    atLeft: StartedTransport,
    byLeft: HelloRefusal | undefined,
    atRight: StartedTransport,
    byRight: HelloRefusal | undefined,
  ): void {
    const accepted = byLeft === undefined && byRight === undefined;
    this.#state = accepted ? 'up' : 'down';
    if (byLeft !== undefined) atRight.handler.onRefused(this.left.local, byLeft);
    if (byRight !== undefined) atLeft.handler.onRefused(this.right.local, byRight);
    if (!accepted) return;
    atLeft.handler.onPeerUp(this.right.local);
    // The first handler may have closed the link during the call.
    if (this.#state === 'up') atRight.handler.onPeerUp(this.left.local);
  }
}
