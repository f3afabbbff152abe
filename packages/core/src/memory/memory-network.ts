/**
 * An in-memory network that follows the transport contract: a connection carries payloads only after a handshake in
 * which each side accepts the other (`admit`). Payloads are copied, and those in flight are lost when the connection
 * breaks. Tests can partition the network.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import { parseFunction, parseInteger, parseKnown } from '../checks/arguments.js';
import { CallbackGuard } from '../checks/callback-guard.js';
import type { Defer } from '../contracts/clock.js';
import type { DisconnectCode, Lane, Transport, TransportHandler } from '../contracts/transport.js';
import { checkPayload, guardHandler } from '../contracts/transport-checks.js';
import { InvalidArgumentError } from '../errors.js';
import { type Incarnation, type NodeId, parseNodeId } from '../ids.js';
import { guarded } from '../output.js';
import { deferMicrotask } from './scheduling.js';

/** Options of a {@link MemoryNetwork}. */
export interface MemoryNetworkOptions {
  /** Schedules each delivery. Default: in a microtask. */
  readonly defer?: Defer | undefined;
  /**
   * Maximum number of bytes in flight in one direction of one connection, for each lane (priority class). Further
   * payloads are dropped. A payload above the limit is accepted while its lane is empty. Default 16 MiB.
   */
  readonly laneBytesMax?: number | undefined;
  /** Maximum length in bytes of a payload, at least 1. Default `Infinity`. */
  readonly payloadBytesMax?: number | undefined;
  /** Name of the cluster, which the transports report. Default: none. */
  readonly cluster?: string | undefined;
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

/** One transport. */
interface MemoryNode {
  readonly id: NodeId;
  /** The arguments of the transport's `start`; `undefined` before the start and after the close. */
  open: { readonly handler: TransportHandler; readonly incarnation: Incarnation } | undefined;
}

/** The connection between two transports. */
interface Link {
  readonly ends: readonly [LinkEnd, LinkEnd];
  state: 'down' | 'opening' | 'up';
  /** Number of the current connection attempt. Callbacks of earlier attempts see that it has changed and do nothing. */
  attempt: number;
  /**
   * Settles when both calls of `admit` have finished, or one has failed. The next connection attempt waits for this
   * promise, because the transport contract forbids overlapping calls for one peer.
   */
  admissions: Promise<unknown>;
}

/** One end of a link, with the payloads that are in flight to it. */
interface LinkEnd {
  readonly node: MemoryNode;
  readonly lanes: Readonly<Record<Lane, { bytes: number; payloads: Uint8Array[] }>>;
  isScheduled: boolean;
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
  readonly #cluster: string | undefined;
  /** The transports that are not closed. */
  readonly #nodes = new Map<NodeId, MemoryNode>();
  /** The links, keyed by {@link pair} of their node ids. A restarted node gets a new transport and new links. */
  readonly #links = new Map<string, Link>();
  readonly #sideOf = new Map<NodeId, number>();
  readonly #muted = new Set<string>();
  readonly #stats = { sent: 0, delivered: 0, dropped: 0, bytesDelivered: 0, callbackFailures: 0 };

  /** @throws InvalidArgumentError for the first option that is out of range. */
  constructor(options: MemoryNetworkOptions = {}) {
    parseKnown(options, 'options', ['defer', 'laneBytesMax', 'payloadBytesMax', 'cluster']);
    const { defer = deferMicrotask, laneBytesMax, payloadBytesMax } = options;
    this.#guard = new CallbackGuard(
      guarded('a handler of MemoryNetwork', ({ error }) => {
        this.#stats.callbackFailures++;
        throw error;
      }),
    );
    parseFunction(defer, 'defer');
    this.#defer = (callback) => void this.#guard.run('defer', () => defer(callback));
    this.#cluster = options.cluster;
    this.#laneBytesMax = parseBytesMax(laneBytesMax ?? 16 * 1024 * 1024, 'laneBytesMax');
    this.#payloadBytesMax = parseBytesMax(payloadBytesMax ?? Number.POSITIVE_INFINITY, 'payloadBytesMax');
  }

  /**
   * Creates the transport of one node. After it is closed, another one with the same id can be created, as after a
   * restart.
   *
   * @throws InvalidArgumentError when the id is malformed or its transport is still open.
   */
  transport(id: NodeId): Transport & AsyncDisposable {
    parseNodeId(id, 'transport id');
    if (this.#nodes.has(id))
      throw new InvalidArgumentError(`the transport of ${id} is already open: close it first`);
    const node: MemoryNode = { id, open: undefined };
    this.#nodes.set(id, node);
    return {
      local: id,
      payloadBytesMax: this.#payloadBytesMax,
      ...(this.#cluster === undefined ? {} : { cluster: this.#cluster }),
      start: async (handler, incarnation) => this.#start(node, handler, incarnation),
      send: (to, payload, lane = 'protocol') => {
        checkPayload(to, payload, lane, this.#payloadBytesMax);
        return node.open !== undefined && this.#send(id, to, payload, lane);
      },
      connected: () =>
        [...this.#nodes.keys()]
          .filter((peer) => node.open && this.#links.get(pair(id, peer))?.state === 'up')
          .sort(),
      close: async () => this.#close(node),
      [Symbol.asyncDispose]: async () => this.#close(node),
    };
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
      const [left, right] = link.ends;
      if (this.#isPartitioned(left.node, right.node)) this.#disconnect(link, 'partitioned');
    }
    for (const node of this.#nodes.values()) this.#connectAll(node);
  }

  /** Drops all payloads in one direction while the connection appears to stay up, until {@link MemoryNetwork.heal}. */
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

  #isPartitioned(left: MemoryNode, right: MemoryNode): boolean {
    return this.#sideOf.get(left.id) !== this.#sideOf.get(right.id);
  }

  #start(node: MemoryNode, handler: TransportHandler, incarnation: Incarnation): void {
    if (node.open !== undefined || this.#nodes.get(node.id) !== node) {
      const state = node.open === undefined ? 'closed' : 'already started';
      throw new InvalidArgumentError(
        `the transport of ${node.id} is ${state}: a transport can be started only once`,
      );
    }
    node.open = { handler: guardHandler(handler, this.#guard), incarnation };
    this.#connectAll(node);
  }

  #close(node: MemoryNode): void {
    node.open = undefined;
    if (this.#nodes.get(node.id) === node) this.#nodes.delete(node.id);
    for (const [key, link] of this.#links) {
      if (!link.ends.some((end) => end.node === node)) continue;
      this.#disconnect(link, `${node.id} closed its transport`, 'SHUT_DOWN');
      this.#links.delete(key);
    }
  }

  #connectAll(node: MemoryNode): void {
    for (const other of this.#nodes.values()) {
      if (other === node || this.#isPartitioned(node, other)) continue;
      const key = pair(node.id, other.id);
      const link = this.#links.get(key) ?? createLink(node, other);
      this.#links.set(key, link);
      if (link.state !== 'down' || node.open === undefined || other.open === undefined) continue;
      link.state = 'opening';
      const attempt = ++link.attempt;
      const earlier = link.admissions;
      this.#defer(() => void earlier.then(() => exchangeHellos(link, attempt)));
    }
  }

  /** Cuts a link and drops all payloads in flight. Notifies the transports that are still open. */
  #disconnect(link: Link, reason: string, code?: DisconnectCode): void {
    const wasUp = link.state === 'up';
    link.state = 'down';
    link.attempt++;
    for (const end of link.ends) this.#stats.dropped += takeInFlight(end).length;
    if (!wasUp) return;
    const [{ node: left }, { node: right }] = link.ends;
    this.#defer(() => {
      left.open?.handler.onPeerDown(right.id, reason, code);
      right.open?.handler.onPeerDown(left.id, reason, code);
    });
  }

  #send(from: NodeId, to: NodeId, payload: Uint8Array, lane: Lane): boolean {
    const link = this.#links.get(pair(from, to));
    const end = link?.ends.find(({ node }) => node.id === to);
    const waitingBytes = end?.lanes[lane].bytes ?? 0;
    const isFull = waitingBytes > 0 && waitingBytes + payload.length > this.#laneBytesMax;
    if (link?.state !== 'up' || end === undefined || isFull) {
      this.#stats.dropped++;
      return false;
    }
    this.#stats.sent++;
    if (this.#muted.has(direction(from, to))) {
      this.#stats.dropped++;
      return true;
    }
    end.lanes[lane].payloads.push(new Uint8Array(payload));
    end.lanes[lane].bytes += payload.length;
    if (end.isScheduled) return true;
    end.isScheduled = true;
    this.#defer(() => this.#deliver(link, end, from));
    return true;
  }

  #deliver(link: Link, end: LinkEnd, from: NodeId): void {
    end.isScheduled = false;
    for (const payload of takeInFlight(end)) {
      const handler = link.state === 'up' ? end.node.open?.handler : undefined;
      this.#stats[handler === undefined ? 'dropped' : 'delivered']++;
      if (handler !== undefined) this.#stats.bytesDelivered += payload.length;
      handler?.onPayload(from, payload);
    }
  }
}

function createLink(left: MemoryNode, right: MemoryNode): Link {
  const endOf = (node: MemoryNode): LinkEnd => ({
    node,
    lanes: {
      protocol: { bytes: 0, payloads: [] },
      log: { bytes: 0, payloads: [] },
      request: { bytes: 0, payloads: [] },
      snapshot: { bytes: 0, payloads: [] },
    },
    isScheduled: false,
  });
  return { ends: [endOf(left), endOf(right)], state: 'down', attempt: 0, admissions: Promise.resolve() };
}

/** Lets both ends admit each other, and brings the link up if both do. */
async function exchangeHellos(link: Link, attempt: number): Promise<void> {
  const [{ node: left }, { node: right }] = link.ends;
  const atLeft = left.open;
  const atRight = right.open;
  if (attempt !== link.attempt || atLeft === undefined || atRight === undefined) return;
  const answers = Promise.all([
    atLeft.handler.admit({ id: right.id, incarnation: atRight.incarnation }),
    atRight.handler.admit({ id: left.id, incarnation: atLeft.incarnation }),
  ]);
  // If `admit` fails, the link stays down as after a refusal. `guardHandler` has already reported the error.
  const admissions = answers.catch(() => undefined);
  link.admissions = admissions;
  const refusals = await admissions;
  if (attempt !== link.attempt) return;
  const [byLeft, byRight] = refusals ?? [];
  const isAccepted = refusals !== undefined && byLeft === undefined && byRight === undefined;
  link.state = isAccepted ? 'up' : 'down';
  if (byLeft !== undefined) atRight.handler.onRefused(left.id, byLeft);
  if (byRight !== undefined) atLeft.handler.onRefused(right.id, byRight);
  if (isAccepted) atLeft.handler.onPeerUp(right.id);
  // Check the state again, because the left node's `onPeerUp` may have closed the link.
  if (link.state === 'up') atRight.handler.onPeerUp(left.id);
}

/** Removes and returns the payloads in flight to one end, in the order of the lanes' priorities. */
function takeInFlight({ lanes: { protocol, log, request, snapshot } }: LinkEnd): Uint8Array[] {
  protocol.bytes = log.bytes = request.bytes = snapshot.bytes = 0;
  return [protocol, log, request, snapshot].flatMap(({ payloads }) => payloads.splice(0));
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
