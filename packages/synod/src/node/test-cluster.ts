/** A cluster in one process, with memory instead of disks and network. */

import { InvalidArgumentError, type NodeId } from '@synod/core';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { parseInteger, parseObject } from '@synod/core/toolkit';
import { memoryPlatform, type NodeSettings, type SettingOptions } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { type Machine, parseMachine } from '../machine/machine.js';
import { MachineNode } from './machine-node.js';
import type { Node } from './node.js';

/**
 * Options of {@link openCluster}. Here, the election timeout is 50 ms by default, and a snapshot is taken every 100
 * entries, so that tests also exercise restoring one.
 */
export interface ClusterOptions extends SettingOptions<NodeSettings> {
  /** Number of nodes, 1 to 9. They are called `n1`, `n2` and so on. Default 3. */
  readonly size?: number;
}

/** A cluster in this process. */
export interface TestCluster<State, Commands> {
  /** The running nodes. */
  readonly nodes: readonly Node<State, Commands>[];
  /** Id of the leader; `undefined` while there is none. */
  readonly leader: NodeId | undefined;
  /**
   * Returns a running node.
   *
   * @throws InvalidArgumentError when there is no such node, or it was stopped.
   */
  node(id: NodeId): Node<State, Commands>;
  /** Stops a node without warning, as `kill -9` does. Its stored data is kept. */
  stop(id: NodeId): Promise<void>;
  /**
   * Starts a node that was stopped.
   *
   * @param machine - Another version of the machine, as in a rolling upgrade. Default: the one that the cluster was
   * opened with.
   * @returns A new node object. The object from before the restart stays closed.
   */
  start<NewState = State, NewCommands = Commands>(
    id: NodeId,
    machine?: Machine<NewState, NewCommands>,
  ): Promise<Node<NewState, NewCommands>>;
  /**
   * Opens another node, which joins the cluster as a learner. `members.promote` makes it a voter.
   *
   * @param id - Its id, which must not have been used before.
   */
  join(id: NodeId): Promise<Node<State, Commands>>;
  /**
   * Deletes the data of a stopped node, as when its disk is lost. The node cannot take part any more, and must be
   * replaced.
   */
  wipe(id: NodeId): void;
  /**
   * Cuts nodes off from the others, until the network is healed.
   *
   * @param ids - The nodes. They still reach each other.
   */
  isolate(...ids: readonly NodeId[]): void;
  /** Connects all nodes again. */
  heal(): void;
  /** Closes all nodes. */
  close(): Promise<void>;
  /** Closes all nodes at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Opens a cluster in this process, for tests. It resolves when there is a leader, which takes some milliseconds.
 * Elections after a failure take at most about 100 ms.
 *
 * @throws InvalidArgumentError when an option is out of range.
 *
 * @example
 * ```ts
 * await using cluster = await openCluster(locks);
 * await cluster.node('n1').commands.acquire({ name: 'db', owner: 'a' });
 * ```
 */
export async function openCluster<State, Commands>(
  machine: Machine<State, Commands>,
  options: ClusterOptions = {},
): Promise<TestCluster<State, Commands>> {
  const {
    size = 3,
    electionTimeoutMs = 50,
    snapshotEntries = 100,
    retainedEntries = 10,
  } = parseObject(options, 'options');
  const settings = parseSettings(
    { ...options, electionTimeoutMs, snapshotEntries, retainedEntries },
    'node',
    { others: ['size'] },
  );
  parseInteger(size, 'size', 1, 9);
  const cluster = new MemoryCluster(machine, size, settings);
  await cluster.open();
  return cluster;
}

class MemoryCluster<State, Commands> implements TestCluster<State, Commands> {
  readonly #machine: Machine<State, Commands>;
  readonly #settings: NodeSettings;
  readonly #ids: readonly NodeId[];
  readonly #network = new MemoryNetwork();
  readonly #storages = new Map<NodeId, MemoryNodeStorage>();
  /** Number of storages so far. */
  #disks = 0;
  readonly #nodes = new Map<NodeId, MachineNode<State, Commands>>();

  constructor(machine: Machine<State, Commands>, size: number, settings: NodeSettings) {
    this.#machine = machine;
    this.#settings = settings;
    this.#ids = Array.from({ length: size }, (_, position) => `n${position + 1}`);
  }

  get nodes(): readonly Node<State, Commands>[] {
    return [...this.#nodes.values()];
  }

  get leader(): NodeId | undefined {
    return this.nodes.find(({ id, leader }) => leader === id)?.id;
  }

  async open(): Promise<void> {
    await Promise.all(this.#ids.map(async (id) => (await this.#start(id, this.#newDisk())).opened.ready()));
  }

  node(id: NodeId): MachineNode<State, Commands> {
    const node = this.#nodes.get(id);
    if (node !== undefined) return node;
    throw new InvalidArgumentError(
      `${id} is not running: the running nodes are ${[...this.#nodes.keys()].join(', ')}`,
    );
  }

  async stop(id: NodeId): Promise<void> {
    const node = this.node(id);
    this.#nodes.delete(id);
    await node.stop();
  }

  async start<NewState = State, NewCommands = Commands>(
    id: NodeId,
    machine?: Machine<NewState, NewCommands>,
  ): Promise<Node<NewState, NewCommands>> {
    const storage = this.#storages.get(id);
    if (storage === undefined || this.#nodes.has(id))
      throw new InvalidArgumentError(`${id} cannot be started: pass the id of a stopped node`);
    // The cast is needed because all nodes are kept in one list, although their machine versions have different types.
    const started: unknown = (
      await this.#start(id, storage.reopen(), machine as Machine<State, Commands> | undefined)
    ).node;
    return started as Node<NewState, NewCommands>;
  }

  async join(id: NodeId): Promise<Node<State, Commands>> {
    if (this.#storages.has(id)) throw new InvalidArgumentError(`node ${id} already exists: use a new id`);
    const [member] = this.nodes;
    if (member === undefined) throw new InvalidArgumentError('no node is running: start one first');
    const { node } = await this.#start(id, this.#newDisk());
    await member.members.add(id);
    return node;
  }

  wipe(id: NodeId): void {
    if (!this.#storages.has(id) || this.#nodes.has(id))
      throw new InvalidArgumentError(`${id} cannot be wiped: pass the id of a stopped node`);
    this.#storages.set(id, this.#newDisk());
  }

  isolate(...ids: readonly NodeId[]): void {
    this.#network.partition(ids);
  }

  heal(): void {
    this.#network.heal();
  }

  async close(): Promise<void> {
    const nodes = [...this.#nodes.values()];
    this.#nodes.clear();
    await Promise.all(nodes.map((node) => node.stop()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(id: NodeId, storage: MemoryNodeStorage, machine = this.#machine) {
    this.#storages.set(id, storage);
    const node = new MachineNode({
      machine: parseMachine(machine),
      timeOfDay: Date.now,
      node: {
        id,
        platform: memoryPlatform(id, this.#network, storage),
        founders: this.#ids,
        ...this.#settings,
      },
    });
    const opened = await node.open();
    this.#nodes.set(id, node);
    return { node, opened };
  }

  #newDisk(): MemoryNodeStorage {
    return new MemoryNodeStorage(String(++this.#disks).padStart(32, '0'));
  }
}
