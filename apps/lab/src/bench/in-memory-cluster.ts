/**
 * Runs three consensus engines in one thread, and drives them as `@synod/node` does, but without a disk or sockets. An
 * engine receives a batch of inputs, and then its effects (outputs) are executed: messages are encoded and then decoded
 * from a copy of the bytes, disk writes are reported as durable, and committed entries are applied.
 */
import type { DurableWrite, EngineMessage, NodeId, ProposedCommand } from '@synod/core';
import type { EngineChoice } from '@synod/node';
import { loadEngine } from '@synod/node/internal';
import { DiskModel, SteppedCluster, type SteppedNode } from '@synod/testing';

/** The engines that the benchmarks compare. Raft is first, because the others are compared with it. */
export const measuredEngines = [
  { name: 'Raft', kind: 'raft', ...(await loadEngine('raft')) },
  { name: 'Multi-Paxos', kind: 'paxos', ...(await loadEngine('paxos')) },
] as const;

type MeasuredEngine = Pick<EngineChoice<EngineMessage>, 'create' | 'codec'>;

/** Returns an engine with the options that `@synod/node` sets, which owns its buffers and compares its peers itself. */
export function asInNode({ create, codec }: MeasuredEngine): MeasuredEngine {
  return {
    create: (start) => create({ ...start, sharesBytes: true, hostChecksGroup: true }),
    codec: { ...codec, decode: (reader, from, to) => codec.decode(reader, from, to, true) },
  };
}

/** A disk that counts its writes and keeps nothing. */
class CountingDisk extends DiskModel {
  saves = 0;
  savedEntries = 0;

  override apply({ entries }: DurableWrite): void {
    this.saves++;
    this.savedEntries += entries.length;
  }
}

/** A cluster of three nodes in which `n1` is the leader. */
export class InMemoryCluster {
  /** One disk for all nodes, which counts all their saves. */
  readonly disk = new CountingDisk();
  /** Number of delivered messages. */
  messages = 0;
  readonly #cluster: SteppedCluster<EngineMessage>;
  readonly #leader: SteppedNode<EngineMessage>;
  readonly #followers: readonly SteppedNode<EngineMessage>[];
  /** Running total of the commands that each node has applied. `#count` brings it up to date. */
  readonly #counted = new Map<NodeId, number>();

  constructor({ create, codec }: MeasuredEngine) {
    const disks = { n1: this.disk, n2: this.disk, n3: this.disk };
    this.#cluster = new SteppedCluster({ create, codec, disks, checks: false });
    this.#leader = this.#cluster.node('n1');
    this.#followers = [this.#cluster.node('n2'), this.#cluster.node('n3')];
    this.#cluster.elect('n1');
    for (const node of this.#cluster.nodes.values()) node.autoExecute = false;
  }

  /** Total size of the delivered messages, in bytes. */
  get messageBytes(): number {
    return this.#cluster.receivedBytes;
  }

  /** Number of commands committed and applied on the leader. */
  get committed(): number {
    return this.#count(this.#leader);
  }

  /** Number of commands that every node has applied. */
  get committedEverywhere(): number {
    return Math.min(...[...this.#cluster.nodes.values()].map((node) => this.#count(node)));
  }

  /** Proposes commands to the leader. */
  propose(commands: readonly ProposedCommand[]): void {
    this.#leader.step({ type: 'propose', commands });
  }

  /** Executes effects and delivers messages until none are left. A node receives its pending messages as one batch. */
  settle(): void {
    do {
      turn(this.#leader);
      this.#deliver();
      for (const follower of this.#followers) turn(follower);
    } while (this.#deliver());
  }

  /** Discards the applied part of the log, as a snapshot does. */
  compact(): void {
    for (const node of this.#cluster.nodes.values()) {
      this.#count(node);
      node.snapshot();
    }
  }

  /** Delivers the messages in flight. Returns whether there were any. */
  #deliver(): boolean {
    const messages = this.#cluster.network;
    if (messages.length === 0) return false;
    this.#cluster.network = [];
    this.#cluster.receive(messages);
    this.messages += messages.length;
    return true;
  }

  /** Returns the number of commands that a node has applied. Also clears `applied` and `events`, so they stay short. */
  #count(node: SteppedNode<EngineMessage>): number {
    let count = this.#counted.get(node.id) ?? 0;
    for (const { kind } of node.applied) if (kind === 'command') count++;
    this.#counted.set(node.id, count);
    node.applied = [];
    node.events = [];
    return count;
  }
}

function turn(node: SteppedNode<EngineMessage>): void {
  node.autoExecute = true;
  node.executeEffects();
  node.autoExecute = false;
}
