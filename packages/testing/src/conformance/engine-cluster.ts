/**
 * A cluster of engines in one thread. A test controls its disks and network step by step. Messages pass through the
 * real codec. Each disk applies writes in order, and only on request; a crash keeps exactly the saved data. The
 * invariants of the contract are checked at every step.
 */
import {
  ByteReader,
  ByteWriter,
  type ConsensusEngine,
  createMembership,
  type EngineInput,
  type EngineMessage,
  type EngineStart,
  encodeUtf8,
  invariant,
  type MessageCodec,
  type NodeId,
  type SnapshotMeta,
} from '@synod/core';
import { ContractChecker } from './contract-check.js';
import { DiskModel } from './disk-model.js';
import { EngineNode, membersOf } from './engine-node.js';

/** Options of an {@link EngineCluster}. */
export interface EngineClusterOptions<Message extends EngineMessage> {
  /** Creates a node's engine. */
  readonly create: (start: EngineStart) => ConsensusEngine<Message>;
  /** Codec for its messages. */
  readonly codec: MessageCodec<Message>;
  /** Voters of the new group. Default `n1 n2 n3`. */
  readonly ids?: readonly NodeId[];
  /** Nodes that also run, but are not members at first. */
  readonly spare?: readonly NodeId[];
  /** Seed of all random numbers. Default 1. */
  readonly seed?: number;
  /** Initial disks, by node. */
  readonly disks?: Readonly<Record<NodeId, DiskModel>>;
}

/** All nodes, and the messages between them. */
export class EngineCluster<Message extends EngineMessage> {
  /** All nodes, by id. */
  readonly nodes = new Map<NodeId, EngineNode<Message>>();
  /** Messages in flight, oldest first. */
  network: Message[] = [];
  /** Whether disks save immediately. */
  autoSave = true;
  /** Nodes that are stopped. */
  readonly down = new Set<NodeId>();
  readonly #codec: MessageCodec<Message>;
  readonly #checker = new ContractChecker();
  readonly #cut = new Set<string>();
  readonly #writer = new ByteWriter();

  constructor(options: EngineClusterOptions<Message>) {
    const { create, codec, ids = ['n1', 'n2', 'n3'], spare = [], seed = 1, disks = {} } = options;
    this.#codec = codec;
    const membership = createMembership(ids);
    for (const id of [...ids, ...spare]) {
      const disk = disks[id] ?? new DiskModel();
      const node = new EngineNode<Message>(
        id,
        disk,
        membership,
        (recovered, restarts) =>
          create({ id, group: 0, membership, recovered, seed: `${seed}/${id}/${restarts}` }),
        (messages) => this.network.push(...messages),
      );
      this.nodes.set(id, node);
    }
    for (const id of this.nodes.keys()) this.executeEffects(id);
  }

  /** One node. */
  node(id: NodeId): EngineNode<Message> {
    const node = this.nodes.get(id);
    invariant(node !== undefined, `${id} must be a node of the cluster`);
    return node;
  }

  /** Cuts the link from one node to another, in that direction only. */
  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Cuts all links of a node, in both directions. */
  isolate(id: NodeId): void {
    for (const other of this.nodes.keys()) {
      this.cut(id, other);
      this.cut(other, id);
    }
  }

  /** Restores all links. */
  heal(): void {
    this.#cut.clear();
  }

  /** Returns whether messages from one node to another are lost. */
  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cut.has(`${from}>${to}`) || this.down.has(from) || this.down.has(to);
  }

  /** Passes an input to one node and executes the resulting effects. */
  step(id: NodeId, input: EngineInput<Message>): void {
    if (this.down.has(id)) return;
    this.node(id).engine.step(input);
    this.executeEffects(id);
  }

  /** Executes the pending effects of a node. */
  executeEffects(id: NodeId): void {
    const node = this.node(id);
    for (
      let effects = node.engine.takeEffects();
      effects !== undefined;
      effects = node.engine.takeEffects()
    ) {
      this.#checker.taken(id, node.disk, effects);
      node.execute(effects);
      if (this.autoSave) this.save(id);
    }
    this.#checker.stepped(node.engine.status());
  }

  /** Makes the oldest pending save durable, or all of them. */
  save(id: NodeId, all = true): void {
    const node = this.node(id);
    while (node.saveOldest()) {
      if (!this.autoSave) this.executeEffects(id);
      if (!all) return;
    }
  }

  /**
   * Drops one message. If it offered a snapshot, reports the failed transfer to the sender, as the contract requires.
   */
  lose(message: Message): void {
    if (this.#codec.offeredSnapshot(message) === undefined) return;
    this.step(message.from, { type: 'snapshotSent', peer: message.to, delivered: false });
  }

  /** Delivers one message after encoding and decoding it. */
  deliver(message: Message): void {
    if (this.isCut(message.from, message.to)) return this.lose(message);
    this.#writer.clear();
    this.#codec.encode(message, this.#writer);
    const reader = new ByteReader(this.#writer.copy());
    const decoded = this.#codec.decode(reader, message.from, message.to);
    reader.end();
    const offered = this.#codec.offeredSnapshot(decoded);
    if (offered !== undefined) return this.#deliverSnapshot(decoded, offered);
    this.step(message.to, { type: 'receive', message: decoded });
  }

  /** The snapshot must be stored at the receiver before the message is passed to the engine. */
  #deliverSnapshot(message: Message, offered: SnapshotMeta): void {
    const { disk } = this.node(message.to);
    if (disk.snapshot === undefined || disk.snapshot.index < offered.index) disk.snapshot = offered;
    this.step(message.to, { type: 'receive', message });
    this.node(message.from).engine.step({ type: 'snapshotSent', peer: message.to, delivered: true });
    this.executeEffects(message.from);
  }

  /** Delivers all messages, and those that result from them, until none are in flight. */
  deliverAll(): void {
    for (let rounds = 0; this.network.length > 0; rounds++) {
      invariant(rounds < 10_000, 'the nodes must eventually stop sending messages');
      const messages = this.network;
      this.network = [];
      for (const message of messages) this.deliver(message);
    }
  }

  /** Ticks every node a number of times, and delivers all messages after each round. */
  tick(times = 1): void {
    for (let time = 0; time < times; time++) {
      for (const id of this.nodes.keys()) this.step(id, { type: 'tick' });
      this.deliverAll();
    }
  }

  /** Makes a node start an election and asserts that it wins. */
  elect(id: NodeId): void {
    this.step(id, { type: 'campaign' });
    this.deliverAll();
    invariant(this.node(id).role === 'leader', `${id} must win the election`);
  }

  /** Proposes commands, numbered from 1. */
  propose(id: NodeId, ...commands: string[]): void {
    this.step(id, {
      type: 'propose',
      commands: commands.map((command, position) => ({ proposal: position + 1, data: encodeUtf8(command) })),
    });
  }

  /** Requests a membership change on a node. Learners are written in parentheses, as in `n1 n2 (n4)`. */
  change(id: NodeId, members: string, proposal: number, admitLagging = false): void {
    const change = { target: membersOf(members), admitLagging };
    this.step(id, { type: 'changeMembership', change, proposal });
  }

  /** Takes a snapshot of a node's state machine, stores it and notifies the engine. */
  snapshot(id: NodeId): void {
    const node = this.node(id);
    const status = node.engine.status();
    if (this.down.has(id) || node.machineIndex <= status.snapshot.index) return;
    const term = node.disk.entries.get(node.machineIndex)?.term;
    if (term === undefined) return;
    const meta = { index: node.machineIndex, term, membership: node.machineMembership };
    node.disk.snapshot = meta;
    this.step(id, { type: 'snapshotSaved', meta });
  }

  /** Stops a node; messages from and to it are lost. */
  crash(id: NodeId): void {
    this.down.add(id);
    const messages = this.network;
    this.network = messages.filter((message) => message.from !== id && message.to !== id);
    for (const message of messages) if (message.to === id) this.lose(message);
  }

  /** Restarts a stopped node from its disk. */
  restart(id: NodeId): void {
    this.down.delete(id);
    this.#checker.restarted(id);
    this.node(id).restart();
    this.executeEffects(id);
  }

  /** Returns the running nodes that consider themselves leader. */
  leaders(): NodeId[] {
    return [...this.nodes.values()]
      .filter((node) => !this.down.has(node.id) && node.role === 'leader')
      .map((node) => node.id);
  }
}
