/** A node of the playground: a real engine, a disk without latency, and a state machine that holds one value. */
import { ByteReader, ByteWriter, type ConsensusEngine, createMembership, decodeUtf8, EffectExecutor, type EngineInput, type Entry, InvariantViolation, type NodeId, type ReadReady } from '@synod/core';
import { DiskModel } from '@synod/testing';
import { type Message, protocols } from '../viewer/protocols.js';
import { StepBuilder } from '../viewer/step-builder.js';
import { nodesOf, type Setup } from './script.js';

/** One node. It reports what it does to its `builder`. */
export class SimulatedNode {
  readonly builder = new StepBuilder();
  engine: ConsensusEngine<Message>;
  /** Why the node does not run, if it does not. */
  stopped: 'down' | 'paused' | undefined;
  readonly #disk = new DiskModel();
  readonly #setup: Setup;
  readonly #executor: EffectExecutor<Message>;
  #starts = 0;
  #value: string | undefined;
  #reads: ReadReady[] = [];

  constructor(id: NodeId, setup: Setup, send: (message: Message) => void) {
    this.#setup = setup;
    this.engine = this.#createEngine(id);
    // Saves complete immediately, so none is pending at a crash and the executor can be kept.
    this.#executor = new EffectExecutor({
      step: (input) => this.engine.step(input),
      send: (messages) => { for (const message of messages) send(this.#throughCodec(message)); },
      save: (save) => {
        if (save.write !== undefined) this.#disk.apply(save.write);
        this.#executor.saved(save);
      },
      apply: (entries) => this.#apply(entries),
      answer: (reads) => this.#reads.push(...reads),
      sendSnapshot: noSnapshots,
      install: noSnapshots,
    });
    this.#executeEffects();
  }

  /** Passes an input to the engine and executes all effects. */
  step(input: EngineInput<Message>): void {
    this.builder.input(input);
    this.engine.step(input);
    this.#executeEffects();
  }

  /** Starts a new engine from the disk. */
  restart(): void {
    this.stopped = undefined;
    this.#value = undefined;
    this.#reads = [];
    this.engine = this.#createEngine(this.engine.id);
    this.#executeEffects();
  }

  #createEngine(id: NodeId): ConsensusEngine<Message> {
    const { engine, seed, hasTimeouts } = this.#setup;
    return protocols[engine].createEngine({
      id,
      group: 0,
      membership: createMembership(nodesOf(this.#setup)),
      recovered: this.#disk.recover(),
      seed: `${seed}/${id}/${this.#starts++}`,
      heartbeatTicks: 3,
      // Engines cannot turn the timeout off, but it can be hours long.
      electionSpreadTicks: hasTimeouts ? 10 : 100_000,
      // One entry per message, so that each can be dropped separately.
      ...(engine === 'raft' ? { appendBytesMax: 1 } : {}),
    });
  }

  #executeEffects(): void {
    for (let effects = this.engine.takeEffects(); effects !== undefined; effects = this.engine.takeEffects()) {
      this.builder.effects(effects);
      this.#executor.execute(effects);
    }
    const waiting = this.#reads.filter(({ index }) => index > this.engine.status().appliedIndex);
    if (waiting.length < this.#reads.length) this.builder.note(`answers a read with ${this.#value ?? 'no value'}`, 'note');
    this.#reads = waiting;
  }

  // Removes what only the sender may know, such as the ids of its proposals.
#throughCodec(message: Message): Message {
const { codec } = protocols[this.#setup.engine];
const writer = new ByteWriter();
codec.encode(message, writer);
return codec.decode(new ByteReader(writer.copy()), message.from, message.to);
}

#apply(entries: readonly Entry[]): void {
    for (const { index, kind, data, proposal } of entries) {
      if (kind === 'command') this.#value = decodeUtf8(data);
      if (proposal !== undefined) this.builder.note(`confirms the write of ${this.#value} to its client`, 'note');
      this.engine.step({ type: 'applied', through: index });
    }
  }
}

function noSnapshots(): never {
  throw new InvariantViolation('the playground takes no snapshots, so no engine can request one');
}
