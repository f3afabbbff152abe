/**
 * A cluster of engines in one thread, whose caller decides when messages arrive, time passes and nodes fail. The
 * conformance suite, the scenarios and the playground all run on it.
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
  InvariantViolation,
  type Member,
  type Membership,
  type MessageCodec,
  type NodeId,
} from '@synod/core';
import { invariant, parseKnown, parseString } from '@synod/core/toolkit';
import { ContractChecker } from './contract-check.js';
import { DiskModel } from './disk-model.js';
import { type NodeActivity, type NodeEnvironment, SteppedNode } from './stepped-node.js';

/** Options of a {@link SteppedCluster}. */
export interface SteppedClusterOptions<Message extends EngineMessage> {
  /** Creates a node's engine, at its first start and at each restart. `restarts` counts from 0. */
  readonly create: (start: EngineStart, restarts: number) => ConsensusEngine<Message>;
  /** Codec for the engine's messages. */
  readonly codec: MessageCodec<Message>;
  /** Voters of the new group. Default `n1 n2 n3`. */
  readonly ids?: readonly NodeId[] | undefined;
  /** Learners of the new group. Default: none. */
  readonly learners?: readonly NodeId[] | undefined;
  /** Nodes that also run, but are not members at first. Default: none. */
  readonly spare?: readonly NodeId[] | undefined;
  /** Seed of all random numbers. Default 1. */
  readonly seed?: number | undefined;
  /** Initial disks, by node. Default: empty disks. */
  readonly disks?: Readonly<Record<NodeId, DiskModel>> | undefined;
  /** Whether to check the engine contract at every step. Default `true`. Without the checks, steps are faster. */
  readonly checks?: boolean | undefined;
  /** Called for every activity of every node, in order, beginning with the node's first start. Default: none. */
  readonly observe?: ((node: SteppedNode<Message>, activity: NodeActivity<Message>) => void) | undefined;
}

/** A one-way link between two nodes; `*` stands for every node. */
export interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * All nodes, and the messages between them. No message is delivered and no time passes until the caller asks for it.
 * Messages pass through the real codec. The same calls always give the same result.
 *
 * @remarks Every method that steps an engine throws a `ConformanceError` if the engine violates its contract, for
 * example with two leaders in one term or different entries at one index.
 *
 * @example A command that only the isolated leader has is lost.
 * ```ts
 * const cluster = new SteppedCluster({ create: createRaftEngine, codec: raftMessageCodec });
 * cluster.elect('n1');
 * cluster.propose('n1', 'kept');
 * cluster.deliverAll();
 * cluster.isolate('n1');
 * cluster.propose('n1', 'lost');
 * cluster.tick(50);
 * cluster.heal();
 * cluster.tick(10);
 * cluster.node('n1').commands; // ['kept']
 * ```
 */
export class SteppedCluster<Message extends EngineMessage> {
  /** All nodes, by id. */
  readonly nodes = new Map<NodeId, SteppedNode<Message>>();
  /** Messages in flight, oldest first. The caller may remove, reorder and duplicate them. */
  network: Message[] = [];
  /** Total encoded size of the messages that have arrived, in bytes. */
  receivedBytes = 0;
  readonly #codec: MessageCodec<Message>;
  readonly #environment: NodeEnvironment<Message>;
  readonly #writer = new ByteWriter();
  #cut: Link[] = [];

  constructor(options: SteppedClusterOptions<Message>) {
    parseKnown(options, 'options', [
      'create',
      'codec',
      'ids',
      'learners',
      'spare',
      'seed',
      'disks',
      'checks',
      'observe',
    ]);
    const { create, ids = ['n1', 'n2', 'n3'], learners = [], spare = [], seed = 1, disks = {} } = options;
    const members = createMembership([...ids, ...learners]).members.map(
      (member): Member => (learners.includes(member.id) ? { ...member, role: 'learner' } : member),
    );
    const membership = { members, outgoingVoters: [] };
    this.#codec = options.codec;
    this.#environment = {
      membership,
      create: (id, recovered, restarts) =>
        create({ id, membership, recovered, seed: `${seed}/${id}/${restarts}` }, restarts),
      send: (message) => this.network.push(message),
      checker: options.checks === false ? undefined : new ContractChecker(),
      observe: options.observe,
    };
    for (const id of [...ids, ...learners, ...spare]) this.add(id, disks[id]);
  }

  /** Starts one more node. It is not a member until a membership change adds it. */
  add(id: NodeId, disk = new DiskModel()): void {
    const node = new SteppedNode(id, disk, this.#environment);
    this.nodes.set(id, node);
    node.executeEffects();
  }

  /** Returns one node. */
  node(id: NodeId): SteppedNode<Message> {
    const node = this.nodes.get(id);
    if (node === undefined) throw new InvariantViolation(`${id} must be a node of the cluster`);
    return node;
  }

  /** Returns the running nodes that consider themselves leader. */
  leaders(): NodeId[] {
    return [...this.nodes.values()].filter((node) => node.up && node.role === 'leader').map(({ id }) => id);
  }

  /** Passes an input to one node and executes the resulting effects. A node that is down ignores it. */
  step(id: NodeId, input: EngineInput<Message>): void {
    this.node(id).step(input);
  }

  /** Ticks every node a number of times, and delivers all messages after each round. */
  tick(times = 1): void {
    for (let time = 0; time < times; time++) {
      for (const node of this.nodes.values()) node.step({ type: 'tick' });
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

  /** Sets {@link SteppedNode.autoSave} on all nodes. */
  set autoSave(autoSave: boolean) {
    for (const node of this.nodes.values()) node.autoSave = autoSave;
  }

  /** Makes all pending saves of a node durable, and also any further saves that the engine issues in response. */
  save(id: NodeId): void {
    const node = this.node(id);
    while (node.unsaved.length > 0) node.saveOldest();
  }

  /** Takes a snapshot on a running node, if the node has applied entries since its last one. */
  snapshot(id: NodeId): void {
    const node = this.node(id);
    const { up, engine, disk, machineIndex } = node;
    if (up && machineIndex > engine.status().snapshot.index && disk.entries.has(machineIndex))
      node.snapshot();
  }

  /** Stops a node. Messages from and to it are lost. */
  crash(id: NodeId): void {
    this.node(id).up = false;
    const messages = this.network;
    this.network = messages.filter((message) => message.from !== id && message.to !== id);
    for (const message of messages) if (message.to === id) this.lose(message);
  }

  /** Restarts a node from its disk. */
  restart(id: NodeId): void {
    this.node(id).restart();
  }

  /** Cuts the link from one node to another, in that direction only. `*` stands for every node. */
  cut(from: NodeId, to: NodeId): void {
    this.#cut.push({ from, to });
  }

  /** Cuts all links of a node, in both directions. */
  isolate(id: NodeId): void {
    this.cut(id, '*');
    this.cut('*', id);
  }

  /** Restores all links, and then cuts those between nodes that have no group in common. Groups may overlap. */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    this.heal();
    for (const from of this.nodes.keys()) {
      const reached = groups.filter((group) => group.includes(from)).flat();
      for (const to of this.nodes.keys()) if (!reached.includes(to)) this.cut(from, to);
    }
  }

  /** Restores all links. */
  heal(): void {
    this.#cut = [];
  }

  /** Returns whether the link of a message is cut. */
  isCut(message: EngineMessage): boolean {
    return covers(this.#cut, message);
  }

  /** Returns whether a message would arrive now: its link is intact and both ends are running. */
  canDeliver(message: EngineMessage): boolean {
    return !this.isCut(message) && this.node(message.from).up && this.node(message.to).up;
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

  /** Delivers a message that the caller took from the network, or loses it if it cannot be delivered. */
  deliver(message: Message): void {
    if (this.canDeliver(message)) this.receive([message]);
    else this.lose(message);
  }

  /** Passes messages to their receivers through the codec, even over a cut link or from a crashed sender. */
  receive(messages: readonly Message[]): void {
    const codec = this.#codec;
    this.#writer.clear();
    for (const message of messages) codec.encode(message, this.#writer);
    this.receivedBytes += this.#writer.length;
    const reader = new ByteReader(this.#writer.copy());
    for (const { from, to } of messages) {
      const node = this.node(to);
      const message = codec.decode(reader, from, to);
      const offered = codec.offeredSnapshot(message);
      // A snapshot must be stored at the receiver before the message is passed to the engine.
      if (offered !== undefined && offered.index > (node.disk.snapshot?.index ?? 0))
        node.disk.snapshot = offered;
      node.step({ type: 'receive', message });
      if (offered !== undefined) this.#reportSnapshot(message, true);
    }
    reader.end();
  }

  /** Drops a message. If it offered a snapshot, reports the failed transfer to the sender, as the contract requires. */
  lose(message: Message): void {
    if (this.#codec.offeredSnapshot(message) !== undefined) this.#reportSnapshot(message, false);
  }

  #reportSnapshot({ from, to }: Message, delivered: boolean): void {
    const sender = this.node(from);
    if (!sender.up) return;
    sender.reportSnapshot(to, delivered);
    sender.executeEffects();
  }
}

/** Returns whether a message uses one of the links. */
export function covers(links: readonly Link[], message: EngineMessage): boolean {
  for (const { from, to } of links)
    if ((from === '*' || from === message.from) && (to === '*' || to === message.to)) return true;
  return false;
}

/** Parses a member list such as `n1 n2 (n4)`. Learners are in parentheses. The member `n4` gets `ordinal` 4. */
export function membersOf(list: string): Membership {
  parseString(list, 'list');
  const members = list.split(' ').map((item) => {
    const learner = item.startsWith('(');
    const id = learner ? item.slice(1, -1) : item;
    return { id, ordinal: Number(id.replace(/\D/g, '')), role: learner ? 'learner' : 'voter' } as const;
  });
  return { members: members.sort((left, right) => left.ordinal - right.ordinal), outgoingVoters: [] };
}
