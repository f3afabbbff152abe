/**
 * Runs three nodes in one thread, in the same way as `@synod/replica`: effects are taken after inputs, messages are
 * encoded and decoded from a copy of the bytes, each save is reported to the engine as durable, and each node's state
 * machine applies committed entries. Only the disk and the sockets are missing.
 *
 * This loop does not use `SteppedCluster`, whose bookkeeping would add about 15 % to the time of a single commit.
 */
import {
  ByteReader,
  ByteWriter,
  type ConsensusEngine,
  createMembership,
  EffectExecutor,
  type EngineMessage,
  type EngineStart,
  type Entry,
  logStart,
  type MessageCodec,
  type NodeId,
  type PendingSave,
  type ProposedCommand,
  type StateMachine,
  type StateMachineRestore,
} from '@synod/core';

/** The engine to measure. */
export interface EngineUnderTest<Message extends EngineMessage> {
  readonly create: (start: EngineStart) => ConsensusEngine<Message>;
  readonly codec: MessageCodec<Message>;
}

interface Node<Message extends EngineMessage> {
  readonly id: NodeId;
  readonly engine: ConsensusEngine<Message>;
  readonly executor: EffectExecutor<Message>;
  readonly stateMachine: CommandCounter;
  /** Number of commands that its state machine has applied. */
  applied: number;
  /** Whether there were inputs since the effects were last taken. */
  hasInputs: boolean;
}

const ids = ['n1', 'n2', 'n3'];

/** A group whose first node is the leader. */
export class InMemoryCluster<Message extends EngineMessage> {
  readonly #nodes: readonly Node<Message>[];
  readonly #leader: Node<Message>;
  readonly #codec: MessageCodec<Message>;
  /** Encoded messages in flight, with the sender and receiver of each. */
  readonly #sent = new ByteWriter(1 << 16);
  readonly #senders: Node<Message>[] = [];
  readonly #receivers: Node<Message>[] = [];
  #inFlight = 0;
  /** Number of delivered messages. */
  messages = 0;
  /** Total size of the delivered messages, in bytes. */
  messageBytes = 0;
  /** Number of saves on all nodes. */
  saves = 0;
  /** Total number of entries in all saves. */
  savedEntries = 0;

  constructor({ create, codec }: EngineUnderTest<Message>) {
    this.#codec = codec;
    const membership = createMembership(ids);
    const recovered = { discarded: logStart, entries: [] };
    this.#nodes = ids.map((id) => this.#newNode(create({ id, group: 0, membership, recovered, seed: id })));
    const [leader] = this.#nodes;
    if (leader === undefined) throw new Error('the benchmark has no nodes');
    this.#leader = leader;
    leader.engine.step({ type: 'campaign' });
    this.settle();
  }

  /** Number of commands committed and applied on the leader. */
  get committed(): number {
    return this.#leader.applied;
  }

  /** Number of commands that every node has applied. */
  get committedEverywhere(): number {
    return Math.min(...this.#nodes.map(({ applied }) => applied));
  }

  /** Proposes commands to the leader. */
  propose(commands: readonly ProposedCommand[]): void {
    this.#leader.engine.step({ type: 'propose', commands });
    this.#leader.hasInputs = true;
  }

  /** Executes effects and delivers messages until none are left. */
  settle(): void {
    do {
      for (const node of this.#nodes) if (node.hasInputs) this.#turn(node);
    } while (this.#deliver());
  }

  /** Discards the applied part of the log, as a snapshot would. */
  compact(): void {
    for (const { engine } of this.#nodes) {
      const { appliedIndex, term, membership } = engine.status();
      engine.step({ type: 'snapshotSaved', meta: { index: appliedIndex, term, membership } });
    }
  }

  #newNode(engine: ConsensusEngine<Message>): Node<Message> {
    const executor = new EffectExecutor<Message>({
      step: (input) => engine.step(input),
      send: (messages) => this.#send(node, messages),
      save: (save) => {
        this.#countSave(save);
        executor.saved(save);
      },
      sendSnapshot: () => undefined,
      install: () => undefined,
      apply: (entries) => apply(node, entries),
      answer: () => undefined,
    });
    const stateMachine = new CommandCounter();
    const node: Node<Message> = {
      id: engine.id,
      engine,
      executor,
      stateMachine,
      applied: 0,
      hasInputs: true,
    };
    return node;
  }

  /**
   * Executes the effects of a node until none are left. It must loop, because reporting a save as durable can let a
   * leader commit, which produces further effects.
   */
  #turn(node: Node<Message>): void {
    node.hasInputs = false;
    const { engine, executor } = node;
    for (let effects = engine.takeEffects(); effects !== undefined; effects = engine.takeEffects())
      executor.execute(effects);
  }

  #countSave({ write }: PendingSave<Message>): void {
    if (write === undefined) return;
    this.saves++;
    this.savedEntries += write.entries.length;
  }

  #send(from: Node<Message>, messages: readonly Message[]): void {
    // Uses an index instead of `for...of`. An engine's empty lists may be frozen, and if the loop sees both frozen and
    // normal arrays, V8 allocates an object at each step.
    for (let position = 0; position < messages.length; position++) {
      const message = messages[position];
      if (message === undefined) break;
      this.#codec.encode(message, this.#sent);
      this.#senders[this.#inFlight] = from;
      this.#receivers[this.#inFlight] = this.#node(message.to);
      this.#inFlight++;
    }
  }

  /**
   * Delivers all messages of a turn. Their bytes are copied once, because the engine keeps views of them. A real
   * replica copies each payload too.
   */
  #deliver(): boolean {
    const count = this.#inFlight;
    if (count === 0) return false;
    const reader = new ByteReader(this.#sent.copy());
    this.messages += count;
    this.messageBytes += this.#sent.length;
    this.#sent.clear();
    this.#inFlight = 0;
    for (let position = 0; position < count; position++) {
      const from = this.#senders[position];
      const to = this.#receivers[position];
      if (from === undefined || to === undefined) throw new Error('a message has no sender or no receiver');
      to.engine.step({ type: 'receive', message: this.#codec.decode(reader, from.id, to.id) });
      to.hasInputs = true;
    }
    reader.end();
    return true;
  }

  #node(id: NodeId): Node<Message> {
    for (const node of this.#nodes) if (node.id === id) return node;
    throw new Error(`the benchmark has no node ${id}`);
  }
}

function apply<Message extends EngineMessage>(node: Node<Message>, committed: readonly Entry[]): void {
  let through = 0;
  for (const { index, kind } of committed) {
    through = index;
    if (kind === 'command') node.applied = node.stateMachine.apply();
  }
  node.engine.step({ type: 'applied', through });
}

/** A state machine that only counts commands, so that only the replication is measured. */
export class CommandCounter implements StateMachine<number> {
  #commands = 0;

  apply(): number {
    return ++this.#commands;
  }

  snapshot(): Iterable<Uint8Array> {
    return [new Uint8Array(new Float64Array([this.#commands]).buffer)];
  }

  restore(): StateMachineRestore {
    const bytes: number[] = [];
    return {
      write: (chunk) => {
        bytes.push(...chunk);
      },
      finish: () => {
        this.#commands = new Float64Array(new Uint8Array(bytes).buffer)[0] ?? 0;
      },
    };
  }
}
