/** The environment of one scenario: all nodes, the messages between them, and the description of what they do. */
import {
  ByteReader,
  ByteWriter,
  type ConsensusEngine,
  createMembership,
  type EngineMessage,
  type Member,
  type Membership,
  type NodeId,
  type RecoveredState,
} from '@synod/core';
import { type Envelope, Network } from './network.js';
import { SafetyChecker } from './safety-check.js';
import { ScenarioDisk, type StoredSnapshot } from './scenario-disk.js';
import type { ScenarioEngine } from './scenario-engine.js';
import { type ScenarioEnvironment, ScenarioNode } from './scenario-node.js';
import { ScenarioError } from './script.js';

const roundsMax = 1_000;
const noDisk: ReadonlyMap<NodeId, ScenarioDisk> = new Map();

/** The environment of one scenario. */
export class ScenarioCluster<Message extends EngineMessage> implements ScenarioEnvironment<Message> {
  readonly safety = new SafetyChecker();
  readonly network = new Network<Message>();
  readonly nodes = new Map<NodeId, ScenarioNode<Message>>();
  readonly engine: ScenarioEngine<Message>;
  #lines: string[] = [];
  #depth = 0;
  #silent = 0;
  #founding: Membership | undefined;
  #options: ReadonlyMap<string, string> = new Map();
  readonly #writer = new ByteWriter();

  constructor(engine: ScenarioEngine<Message>) {
    this.engine = engine;
  }

  /** Returns and clears the lines written since the last call. */
  takeLines(): readonly string[] {
    const lines = this.#lines;
    this.#lines = [];
    return lines;
  }

  print(line: string): void {
    if (this.#silent === 0) this.#lines.push('  '.repeat(this.#depth) + line);
  }

  /** Runs a function without adding its output to the scenario. */
  withoutOutput(action: () => void): void {
    this.#silent++;
    action();
    this.#silent--;
  }

  node(id: NodeId | undefined): ScenarioNode<Message> {
    const node = id === undefined ? undefined : this.nodes.get(id);
    if (node === undefined)
      throw new ScenarioError(`${id ?? 'an empty name'} is not a node of this scenario`);
    return node;
  }

  /**
   * Creates the group with its founding members. The first effects only save the initial state, so they are left out of
   * the output.
   */
  found(
    voters: readonly NodeId[],
    learners: readonly NodeId[],
    options: ReadonlyMap<string, string>,
    disks = noDisk,
  ): void {
    if (this.#founding !== undefined)
      throw new ScenarioError('a scenario can have only one cluster directive');
    const { members } = createMembership([...voters, ...learners]);
    this.#founding = {
      members: members.map(
        (member): Member => (learners.includes(member.id) ? { ...member, role: 'learner' } : member),
      ),
      outgoingVoters: [],
    };
    this.#options = options;
    for (const { id } of members) this.#add(id, disks.get(id));
  }

  /** Starts a node that is not a member of the group yet. */
  join(id: NodeId): void {
    if (this.nodes.has(id)) throw new ScenarioError(`${id} already exists`);
    this.#add(id, undefined);
  }

  #add(id: NodeId, disk = new ScenarioDisk()): void {
    if (this.#founding === undefined) throw new ScenarioError('the cluster directive must come first');
    const node = new ScenarioNode<Message>(id, disk, this.#founding, this);
    this.nodes.set(id, node);
    this.withoutOutput(() => node.settle());
  }

  start(id: NodeId, recovered: RecoveredState, restarts: number): ConsensusEngine<Message> {
    if (this.#founding === undefined) throw new ScenarioError('the cluster directive must come first');
    // An option `n1.name` applies only to that node.
    const options = new Map<string, string>();
    for (const [name, value] of this.#options) if (!name.includes('.')) options.set(name, value);
    for (const [name, value] of this.#options) {
      if (name.startsWith(`${id}.`)) options.set(name.slice(id.length + 1), value);
    }
    const seed = `${options.get('seed') ?? '1'}/${id}/${restarts}`;
    return this.engine.create({ id, group: 0, membership: this.#founding, recovered, seed }, options);
  }

  describeMessage(message: Message): string {
    return this.engine.describeMessage(message);
  }

  describeHardState(bytes: Uint8Array): string {
    return this.engine.describeHardState(bytes);
  }

  send(message: Message, snapshot: StoredSnapshot | undefined): void {
    const text = this.describeMessage(message);
    const lost = this.network.isCut(message);
    this.print(`${message.from} -> ${message.to}  ${text}${lost ? '  (lost)' : ''}`);
    const envelope = { message, text, snapshot };
    if (lost) this.#lose(envelope);
    else this.network.send(envelope);
  }

  /** Drops a message. Nodes are not informed, except that the sender of a snapshot learns that the transfer failed. */
  lose(envelope: Envelope<Message>): void {
    this.#lose(envelope);
    this.nodes.get(envelope.message.from)?.settle();
  }

  #lose({ message, snapshot }: Envelope<Message>): void {
    if (snapshot !== undefined) this.nodes.get(message.from)?.reportSnapshot(message.to, false);
  }

  deliver(envelope: Envelope<Message>): void {
    const { message, text, snapshot } = envelope;
    const receiver = this.nodes.get(message.to);
    if (receiver?.up !== true || this.network.isCut(message)) {
      this.print(`${message.to} does not receive: ${message.from}  ${text}`);
      this.lose(envelope);
      return;
    }
    this.print(`${message.to} <- ${message.from}  ${text}`);
    this.#depth++;
    const stored = receiver.disk.snapshot?.index ?? 0;
    if (snapshot !== undefined && stored < snapshot.meta.index) receiver.disk.store(snapshot);
    receiver.step({ type: 'receive', message: this.#throughCodec(message) });
    if (snapshot !== undefined) {
      const sender = this.nodes.get(message.from);
      sender?.reportSnapshot(message.to, true);
      sender?.settle();
    }
    this.#depth--;
  }

  #throughCodec(message: Message): Message {
    this.#writer.clear();
    this.engine.codec.encode(message, this.#writer);
    const reader = new ByteReader(this.#writer.copy());
    const decoded = this.engine.codec.decode(reader, message.from, message.to);
    reader.end();
    return decoded;
  }

  /** Delivers all messages that are not held back, including those that are sent in response. */
  deliverAll(): void {
    for (let rounds = 0; ; rounds++) {
      if (rounds > roundsMax) throw new ScenarioError('the nodes do not stop sending messages');
      const envelopes = this.network.takeFree();
      if (envelopes.length === 0) return;
      for (const envelope of envelopes) this.deliver(envelope);
    }
  }

  /** Ticks every node. */
  tick(): void {
    for (const node of this.nodes.values()) if (node.up) node.step({ type: 'tick' });
  }
}
