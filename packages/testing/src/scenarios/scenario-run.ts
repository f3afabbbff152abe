/**
 * The state of a running scenario: its cluster, the results of its requests, and its output. A scenario is a test
 * script whose commands, called directives, drive the cluster step by step.
 */
import {
  type ConsensusEngine,
  type DurableWrite,
  decodeUtf8,
  type EngineMessage,
  type EngineStart,
  type Entry,
  type LogIndex,
  type MessageCodec,
  type NodeId,
  type ProposalId,
  type Refusal,
  type Term,
} from '@synod/core';
import { describeEvent, formatCommand, formatEntry, formatPosition, formatWrite } from '../format.js';
import type { DiskModel } from '../stepped/disk-model.js';
import { covers, type Link, SteppedCluster } from '../stepped/stepped-cluster.js';
import type { NodeActivity, SteppedNode } from '../stepped/stepped-node.js';
import { selectMessages } from './message-filter.js';
import { ScenarioError } from './script.js';

/** Contents of a node's disk before the scenario begins. */
export interface GivenState {
  /** Current term or ballot. */
  readonly term: Term;
  /** The candidate that the node voted for in this term. */
  readonly votedFor: NodeId | undefined;
  /** Highest index known to be committed. */
  readonly commitIndex: LogIndex;
}

/** Adapter that makes an engine usable in scenarios. */
export interface ScenarioEngine<Message extends EngineMessage> {
  /**
   * Creates an engine.
   *
   * @param options - The engine's own options, from the `name=value` arguments of the `cluster` directive.
   */
  create(start: EngineStart, options: ReadonlyMap<string, string>): ConsensusEngine<Message>;
  /** Message codec. Every message is encoded and decoded on its way. */
  readonly codec: MessageCodec<Message>;
  /** Describes a message, beginning with its name, without sender and receiver. */
  describeMessage(message: Message): string;
  /** Describes a saved hard state. */
  describeHardState(bytes: Uint8Array): string;
  /** Encodes the hard state that a `given` directive describes. */
  encodeHardState(state: GivenState): Uint8Array;
}

/** A node of a scenario. The runner does not look into messages, so their type does not matter. */
export type ScenarioNode = SteppedNode<EngineMessage>;

const roundsMax = 1_000;

/** One run of a scenario. It prints everything that its nodes do. */
export class ScenarioRun {
  readonly engine: ScenarioEngine<EngineMessage>;
  /** Disks that `given` directives have prepared. */
  readonly given: Record<NodeId, DiskModel> = {};
  readonly backups = new Map<NodeId, DiskModel>();
  /** Result of each request, by its node and its name in the script, such as `n1 read.7`. */
  readonly outcomes = new Map<string, string>();
  /** Links whose messages stay in flight. */
  held: Link[] = [];
  /** Names of each node's proposals. The first one has the id 1. */
  readonly #proposals = new Map<NodeId, readonly string[]>();
  /** The applied commands. The cluster checks that all nodes agree on them. */
  readonly #commands = new Map<LogIndex, string>();
  readonly #lines: string[] = [];
  #cluster: SteppedCluster<EngineMessage> | undefined;
  #depth = 0;
  #silent = 0;

  constructor(engine: ScenarioEngine<EngineMessage>) {
    this.engine = engine;
  }

  get cluster(): SteppedCluster<EngineMessage> {
    if (this.#cluster === undefined) throw new ScenarioError('the cluster directive must come first');
    return this.#cluster;
  }

  node(id: NodeId | undefined): ScenarioNode {
    const node = id === undefined ? undefined : this.cluster.nodes.get(id);
    if (node === undefined)
      throw new ScenarioError(`${id ?? 'an empty name'} is not a node of this scenario`);
    return node;
  }

  /** Returns and clears the lines written since the last call. */
  takeLines(): readonly string[] {
    return this.#lines.splice(0);
  }

  print(line: string): void {
    if (this.#silent === 0) this.#lines.push('  '.repeat(this.#depth) + line);
  }

  /** Prints a message as its sender sees it. */
  printSent(message: EngineMessage, remark?: string): void {
    const end = remark === undefined ? '' : `  (${remark})`;
    this.print(`${message.from} -> ${message.to}  ${this.engine.describeMessage(message)}${end}`);
  }

  /** Runs a function without adding its output to the scenario. */
  withoutOutput(action: () => void): void {
    this.#silent++;
    action();
    this.#silent--;
  }

  /** Creates the cluster. Does not print what the engines do at startup, such as saving their initial state. */
  found(ids: readonly NodeId[], learners: readonly NodeId[], options: ReadonlyMap<string, string>): void {
    if (this.#cluster !== undefined)
      throw new ScenarioError('a scenario can have only one cluster directive');
    this.withoutOutput(() => {
      this.#cluster = new SteppedCluster({
        create: (start, restarts) => {
          const own = optionsOfNode(start.id, options);
          return this.engine.create(
            { ...start, seed: `${own.get('seed') ?? 1}/${start.id}/${restarts}` },
            own,
          );
        },
        codec: this.engine.codec,
        ids,
        learners,
        disks: this.given,
        observe: (node, activity) => this.#observe(node, activity),
      });
    });
  }

  /** Assigns a proposal id to a request and remembers its name. */
  nameProposal({ id }: ScenarioNode, name: string): ProposalId {
    const names = [...(this.#proposals.get(id) ?? []), name];
    this.#proposals.set(id, names);
    this.outcomes.set(`${id} ${name}`, 'waiting');
    return names.length;
  }

  /** Returns the commands in a node's state machine, including those that it got with a snapshot. */
  commandsOf({ machineIndex }: ScenarioNode): readonly string[] {
    return [...this.#commands].filter(([index]) => index <= machineIndex).map(([, text]) => text);
  }

  /** Returns the messages in flight that the words of a directive select. */
  select(words: readonly string[]): readonly EngineMessage[] {
    const describe = (message: EngineMessage) => this.engine.describeMessage(message);
    return selectMessages(words, this.cluster.network, this.held, describe);
  }

  /** Removes messages from the network and returns them. */
  take(messages: readonly EngineMessage[]): readonly EngineMessage[] {
    this.cluster.network = this.cluster.network.filter((message) => !messages.includes(message));
    return messages;
  }

  /** Delivers a message. It arrives even if its sender has crashed in the meantime. */
  deliver(message: EngineMessage): void {
    const { cluster } = this;
    if (cluster.nodes.get(message.to)?.up !== true || cluster.isCut(message)) return this.drop(message);
    this.print(`${message.to} <- ${message.from}  ${this.engine.describeMessage(message)}`);
    this.#depth++;
    cluster.receive([message]);
    this.#depth--;
  }

  drop(message: EngineMessage): void {
    this.print(`${message.to} does not receive: ${message.from}  ${this.engine.describeMessage(message)}`);
    this.cluster.lose(message);
  }

  /** Delivers all messages that are not held back, including those that are sent in response. */
  deliverAll(): void {
    for (let rounds = 0; rounds <= roundsMax; rounds++) {
      const free = this.cluster.network.filter((message) => !covers(this.held, message));
      if (free.length === 0) return;
      for (const message of this.take(free)) this.deliver(message);
    }
    throw new ScenarioError('the nodes do not stop sending messages');
  }

  #observe(node: ScenarioNode, activity: NodeActivity<EngineMessage>): void {
    const { id } = node;
    switch (activity.type) {
      case 'effects':
        for (const event of activity.effects.events) this.print(`${id} ${describeEvent(event)}`);
        return;
      case 'sent':
        return this.#sent(node, activity.message);
      case 'saving':
        return this.print(`${id} starts to save: ${this.#formatWrite(activity.write)}`);
      case 'saved': {
        const verb = activity.wasPending ? 'finishes saving:' : 'saves';
        return this.print(`${id} ${verb} ${this.#formatWrite(activity.write)}`);
      }
      case 'restored':
        return this.print(
          `${id} restores its state machine from the snapshot ${formatPosition(activity.snapshot)}`,
        );
      case 'applied':
        return this.print(
          `${id} applies ${activity.entries.map((entry) => this.#applied(id, entry)).join(', ')}`,
        );
      case 'answered': {
        const { context, index } = activity.read;
        this.outcomes.set(`${id} read.${context}`, 'answered');
        return this.print(`${id} answers read ${context}: all entries up to ${index} are applied`);
      }
      case 'refused':
        return this.#refused(id, activity.refusal);
    }
  }

  /** A message on a cut link is lost immediately, so that a later `heal` does not let it arrive. */
  #sent(node: ScenarioNode, message: EngineMessage): void {
    if (this.#cluster?.isCut(message) !== true) return this.printSent(message);
    this.printSent(message, 'lost');
    this.take([message]);
    if (this.engine.codec.offeredSnapshot(message) !== undefined) node.reportSnapshot(message.to, false);
  }

  #formatWrite(write: DurableWrite): string {
    return formatWrite(write, (bytes) => this.engine.describeHardState(bytes));
  }

  /** Records an applied entry and returns its description. */
  #applied(id: NodeId, entry: Entry): string {
    if (entry.kind === 'command') this.#commands.set(entry.index, decodeUtf8(entry.data));
    const name = entry.proposal === undefined ? undefined : this.#proposals.get(id)?.[entry.proposal - 1];
    if (name === undefined) return formatEntry(entry);
    this.outcomes.set(`${id} ${name}`, 'applied');
    return `${formatEntry(entry)} and answers its caller`;
  }

  #refused(id: NodeId, { subject, code, effect, leader, reason }: Refusal): void {
    let name = 'transfer';
    let what = 'the leadership transfer';
    if (subject.type === 'proposal') {
      name = this.#proposals.get(id)?.[subject.proposal - 1] ?? `proposal ${subject.proposal}`;
      what = formatCommand(name);
    } else if (subject.type === 'read') {
      name = `read.${subject.context}`;
      what = `read ${subject.context}`;
    }
    this.outcomes.set(`${id} ${name}`, code);
    const verb = effect === 'none' ? 'refuses' : 'does not know the outcome of';
    const hint = leader === undefined ? '' : ` (try ${leader})`;
    this.print(`${id} ${verb} ${what} with ${code}${hint}: ${reason}`);
  }
}

/** Returns the options of one node. An option `n1.name` applies only to that node. */
function optionsOfNode(id: NodeId, options: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const own = new Map([...options].filter(([name]) => !name.includes('.')));
  for (const [name, value] of options)
    if (name.startsWith(`${id}.`)) own.set(name.slice(id.length + 1), value);
  return own;
}
