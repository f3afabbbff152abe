/**
 * An in-memory network that follows the transport contract: both sides exchange hellos and admit each other before they
 * send payloads. Payloads are copied, and those in flight are lost when the connection breaks. Tests can partition it.
 */
import { parseFunction } from '../arguments.js';
import { CallbackGuard } from '../callback-guard.js';
import type { Defer } from '../clock.js';
import { InvalidArgumentError } from '../errors.js';
import { type NodeId, parseInteger, parseNodeId } from '../ids.js';
import type { Lane, Transport } from '../transport.js';
import { deferMicrotask } from './defer-microtask.js';
import { MemoryLink } from './memory-link.js';
import { MemoryTransport } from './memory-transport.js';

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
  readonly #transports = new Map<NodeId, MemoryTransport>();
  readonly #links = new Map<string, MemoryLink>();
  readonly #sideOf = new Map<NodeId, number>();
  readonly #muted = new Set<string>();
  readonly #stats = { sent: 0, delivered: 0, dropped: 0, bytesDelivered: 0, callbackFailures: 0 };

  /**
   * @param options - Options.
   * @throws InvalidArgumentError for the first option that is out of range.
   */
  constructor(options: MemoryNetworkOptions = {}) {
    const { defer = deferMicrotask, laneBytesMax, payloadBytesMax } = options;
    this.#guard = new CallbackGuard(() => {
      this.#stats.callbackFailures++;
    });
    parseFunction(defer, 'defer');
    this.#defer = (callback) => void this.#guard.run('defer', () => defer(callback));
    this.#laneBytesMax = parseBytesMax(laneBytesMax ?? 16 * 1024 * 1024, 'laneBytesMax');
    this.#payloadBytesMax = parseBytesMax(payloadBytesMax ?? Number.POSITIVE_INFINITY, 'payloadBytesMax');
  }

  /**
   * Creates the transport of one node. After it is closed, another one with the same id can be created, as after a
   * restart.
   *
   * @param id - The node.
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
