/** A Raft cluster in one process and in memory, with the same components as an application, for tests with faults. */
import type { NodeId } from '@synod/core';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import type { RaftLimits } from '@synod/raft';
import type { NodeEvent } from '../src/index.js';
import type { InternalNode } from '../src/internal.js';
import { type Count, Counter } from './counter.js';
import { engines, type TestEngine } from './engines.js';
import { openTestNode, type TestSettings } from './open-node.js';

/** One running node. */
export interface TestNode {
  readonly id: NodeId;
  readonly node: InternalNode<Count>;
  readonly counter: Counter;
}

/** Settings of a test cluster. */
export interface TestClusterOptions extends TestSettings {
  readonly raft?: RaftLimits;
  /** Default: Raft with the limits `raft`. */
  readonly engine?: TestEngine;
  readonly padding?: number;
  readonly network?: ConstructorParameters<typeof MemoryNetwork>[0];
  /** Creates the state machine of a node. Default: a counter. */
  readonly createCounter?: (id: NodeId) => Counter;
}

/** Nodes of one cluster, by id. */
export class TestCluster {
  readonly ids: readonly NodeId[];
  readonly network: MemoryNetwork;
  readonly events: NodeEvent[] = [];
  readonly #options: TestClusterOptions;
  readonly #storages = new Map<NodeId, MemoryNodeStorage>();
  readonly #nodes = new Map<NodeId, TestNode>();
  #incarnations = 0;

  constructor(size: number, options: TestClusterOptions = {}) {
    this.ids = Array.from({ length: size }, (_, position) => `n${position + 1}`);
    this.#options = options;
    this.network = new MemoryNetwork(options.network);
  }

  /**
   * Starts a node, or restarts it with its storage after {@link stop}.
   *
   * @param settings - Settings that differ from those of the cluster.
   */
  async start(id: NodeId, settings: TestSettings = {}): Promise<TestNode> {
    const storage = this.#storages.get(id)?.reopen() ?? this.#blankStorage();
    this.#storages.set(id, storage);
    const { raft, padding, network: _, createCounter, ...shared } = this.#options;
    const counter = createCounter?.(id) ?? new Counter(padding);
    const node = await openTestNode({
      id,
      founders: this.ids,
      storage,
      transport: this.network.transport(id),
      machine: counter,
      engine: engines.raft(raft),
      tickMs: 5,
      onEvent: (event) => this.events.push(event),
      ...shared,
      ...settings,
    });
    const member = { id, node, counter };
    this.#nodes.set(id, member);
    return member;
  }

  async startAll(): Promise<readonly TestNode[]> {
    return Promise.all(this.ids.map((id) => this.start(id)));
  }

  async stop(id: NodeId): Promise<void> {
    await this.member(id).node.stop();
    this.#nodes.delete(id);
  }

  /** Deletes the storage of a node. */
  wipe(id: NodeId): void {
    this.#storages.delete(id);
  }

  member(id: NodeId): TestNode {
    const member = this.#nodes.get(id);
    if (member === undefined) throw new Error(`member ${id} is not running`);
    return member;
  }

  /** Waits for a leader with a majority of followers. */
  leader(): Promise<TestNode> {
    return this.leaderAmong(this.ids);
  }

  /** Like `leader`, but only for some of the nodes. */
  leaderAmong(ids: readonly NodeId[]): Promise<TestNode> {
    return eventually(() => {
      const nodes = [...this.#nodes.values()].filter(({ id }) => ids.includes(id));
      return nodes.find(({ id, node }) => {
        const followers = nodes.filter((other) => other.node.leader === id);
        return node.isLeader && followers.length > this.ids.length / 2;
      });
    });
  }

  /** Returns the types of the events of one node. */
  eventsOf(id: NodeId): readonly string[] {
    return this.events.filter(({ node }) => node === id).map(({ event }) => event.type);
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#nodes.keys()].map((id) => this.stop(id)));
  }

  #blankStorage(): MemoryNodeStorage {
    this.#incarnations++;
    return new MemoryNodeStorage(this.#incarnations.toString(16).padStart(32, '0'));
  }
}

/** Polls every few milliseconds until the function returns a value. */
export async function eventually<Value>(ask: () => Value | undefined | false): Promise<Value> {
  const endMs = performance.now() + 30_000;
  for (;;) {
    const answer = ask();
    if (answer !== undefined && answer !== false) return answer;
    if (performance.now() > endMs) throw new Error(`condition not reached in 30 s: ${ask}`);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}
