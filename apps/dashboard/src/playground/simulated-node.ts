/** A node of the playground: a real engine, a disk without latency, and a state machine that holds one value. */
import {
  type ConsensusEngine,
  createMembership,
  decodeUtf8,
  EffectExecutor,
  type EngineInput,
  type Entry,
  InvariantViolation,
  type NodeId,
  type ReadReady,
} from '@synod/core';
import { DiskModel } from '@synod/testing';
import { type Message, protocols, throughCodec } from '../viewer/protocols.js';
import { StepBuilder } from '../viewer/step-builder.js';
import { nodesOf, type Setup } from './script.js';

/** One node. It reports what it does to its `builder`. */
export class SimulatedNode {
  readonly builder = new StepBuilder();
  engine: ConsensusEngine<Message>;
  /** Why the node is stopped; `undefined` while it is running. */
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
    // Saves complete immediately, so none is pending at a crash and the executor can be reused after a restart.
    this.#executor = new EffectExecutor({
      step: (input) => this.engine.step(input),
      send: (messages) => {
        for (const message of messages) send(throughCodec(setup.engine, message));
      },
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

  /** Passes a tick to the engine. If election timeouts are disabled, a tick that would start an election is skipped. */
  tick(): void {
    if (!this.#setup.hasTimeouts) {
      const trial = this.engine.clone();
      trial.step({ type: 'tick' });
      if (trial.takeEffects()?.events.some((event) => event.type === 'campaignStarted' && event.preVote))
        return;
    }
    this.step({ type: 'tick' });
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
      // With timeouts disabled, ticks stop just before an election. The lower priority delays that point, so that by
      // then the node no longer considers its leader active and can vote for another node.
      priority: hasTimeouts ? 10 : 9,
      // One entry per message, so that each can be dropped separately.
      ...(engine === 'raft' ? { appendBytesMax: 1 } : {}),
    });
  }

  #executeEffects(): void {
    for (
      let effects = this.engine.takeEffects();
      effects !== undefined;
      effects = this.engine.takeEffects()
    ) {
      this.builder.effects(effects);
      this.#executor.execute(effects);
    }
    const waiting = this.#reads.filter(({ index }) => index > this.engine.status().appliedIndex);
    if (waiting.length < this.#reads.length)
      this.builder.note(`answers a read with ${this.#value ?? 'no value'}`, 'note');
    this.#reads = waiting;
  }

  #apply(entries: readonly Entry[]): void {
    for (const { index, kind, data, proposal } of entries) {
      if (kind === 'command') this.#value = decodeUtf8(data);
      if (proposal !== undefined)
        this.builder.note(`confirms the write of ${this.#value} to its client`, 'note');
      this.engine.step({ type: 'applied', through: index });
    }
  }
}

function noSnapshots(): never {
  throw new InvariantViolation('the playground takes no snapshots, so no engine can request one');
}
