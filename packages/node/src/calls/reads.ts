/**
 * Linearizable reads. Reads of the same mode in one event-loop turn share one read barrier (read index) of the engine.
 * They wait until the state machine has applied all entries up to the barrier (Raft §8; dissertation §6.4).
 *
 * Each confirmed barrier also shows how fresh the local state is: the state contains everything that was committed
 * before the barrier was requested. Reads with bounded staleness use this. The age of the state is measured on this
 * node's clock, from the time at which the barrier was requested rather than confirmed. So neither delayed messages nor
 * messages from a deposed leader can make an old state look fresh. Heartbeats are not used, because the receiver cannot
 * tell how long ago they were sent.
 */
import {
  type Clock,
  type ConsensusEngine,
  type EngineMessage,
  InvalidArgumentError,
  type LogIndex,
  type ReadContext,
  type ReadMode,
  type ReadReady,
  type Refusal,
  type SynodError,
} from '@synod/core';
import { describeAsyncValue, parseChoice, parseFunction } from '@synod/core/toolkit';
import { OverloadedError, refusalError } from '../contracts/errors.js';
import type { Limits } from '../settings/limits.js';
import { type CallOptions, CallTable, checkCall, endError } from './call-table.js';

/** Options of {@link ClusterNode.read}. */
export interface ReadOptions extends CallOptions {
  /** Kind of read barrier. Default `index`. */
  readonly mode?: ReadMode | undefined;
}

/** Options of {@link ClusterNode.readBounded}. */
export interface BoundedReadOptions extends ReadOptions {
  /**
   * Maximum staleness of the answer in milliseconds, 0 or more. With `Infinity` any state is accepted: the read waits
   * for other nodes only while a snapshot is being restored, and the answer reports its maximum staleness.
   */
  readonly stalenessMsMax: number;
}

/** Answer of a read with bounded staleness. */
export interface BoundedAnswer<Value> {
  /** Result of the query. */
  readonly value: Value;
  /**
   * Maximum staleness in milliseconds: the answer reflects every command that completed on any node at least this long
   * before the call. 0 for a linearizable answer; `Infinity` when this node has never completed a read barrier.
   */
  readonly stalenessMs: number;
  /** Index of the last log entry that the answer reflects. */
  readonly appliedIndex: LogIndex;
}

interface ReadCall {
  /** Runs the query and settles the promise. */
  readonly answer: () => void;
  readonly reject: (error: Error) => void;
}

/** Reads that share a barrier. */
interface Barrier {
  readonly reads: readonly number[];
  /** Time at which the first of these reads was requested. */
  readonly askedMs: number;
}

/** State of the state machine. */
interface ReadableState {
  /** Index of the last applied entry. */
  readonly index: LogIndex;
  /** Whether the state can be read: it is not being restored, and no command is being applied. */
  readonly isReadable: boolean;
}

/** Time limit of a probe, in milliseconds. A probe is a barrier without reads that tests if the node makes progress. */
const probeMsMax = 10_000;
const modes: readonly ReadMode[] = ['index', 'lease', 'quorum'];

/** Reads of one node. */
export class Reads {
  readonly #limits: Limits;
  readonly #clock: Clock;
  readonly #calls: CallTable<ReadCall>;
  readonly #queued: Record<ReadMode, number[]> = { index: [], lease: [], quorum: [] };
  readonly #barriers = new Map<ReadContext, Barrier>();
  /** The barriers that the engine has confirmed, which it does only after the state machine has reached them. */
  readonly #confirmed = new Set<ReadContext>();
  /** Time at which the first queued read of each mode was requested. */
  readonly #queuedMs: Record<ReadMode, number> = { index: 0, lease: 0, quorum: 0 };
  #lastContext = 0;
  #isProbeQueued = false;
  /** Number of barriers that were confirmed, and that the state machine has reached. */
  completedBarriers = 0;
  /** The local state contains everything that was committed up to this time. */
  freshMs = Number.NEGATIVE_INFINITY;
  readonly counts = { reads: 0, readBarriers: 0, boundedReadsLocal: 0 };
  /** Shared by all refused reads, because a flood of errors would exhaust the heap. */
  #overload: OverloadedError | undefined;

  constructor(limits: Limits, tickMs: number, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
    this.#calls = new CallTable(clock, tickMs, limits.callTimeoutMs, {
      errorOf: (_, end) => endError('the read', end),
    });
  }

  /** Number of pending reads. */
  get pending(): number {
    return this.#calls.size;
  }

  read<Value>(query: () => Value, options: ReadOptions): Promise<Value> {
    return new Promise((resolve, reject) => {
      const mode = parseChoice(options?.mode ?? 'index', 'the read mode', modes);
      if (this.#calls.size >= this.#limits.pendingReadsMax) {
        this.#overload ??= new OverloadedError(`${this.#calls.size} reads are pending, which is the maximum`);
        throw this.#overload;
      }
      parseFunction(query, 'query');
      const answer = () => {
        try {
          resolve(answerOf(query));
        } catch (error) {
          reject(error);
        }
      };
      const read = this.#calls.add({ answer, reject }, options);
      if (read === undefined) return;
      this.counts.reads++;
      if (this.#queued[mode].length === 0) this.#queuedMs[mode] = this.#clock.now();
      this.#queued[mode].push(read);
    });
  }

  /** Answers immediately if the local state is known to be fresh enough, otherwise through a barrier. */
  readBounded<Value>(
    query: () => Value,
    options: BoundedReadOptions,
    state: ReadableState,
  ): Promise<BoundedAnswer<Value>> {
    const stalenessMsMax = options?.stalenessMsMax;
    if (typeof stalenessMsMax !== 'number' || !(stalenessMsMax >= 0)) {
      const reason = `stalenessMsMax is ${stalenessMsMax}: it must be a number of milliseconds, 0 or greater`;
      return Promise.reject(new InvalidArgumentError(reason));
    }
    const stalenessMs = this.#clock.now() - this.freshMs;
    if (!state.isReadable || stalenessMs > stalenessMsMax)
      return this.read(
        () => ({ value: answerOf(parseFunction(query, 'query')), stalenessMs: 0, appliedIndex: state.index }),
        options,
      );
    this.counts.boundedReadsLocal++;
    // Runs the query within the promise, so that its exceptions reject the promise.
    return new Promise((resolve) => {
      checkCall('the read', options);
      parseFunction(query, 'query');
      resolve({ value: answerOf(query), stalenessMs, appliedIndex: state.index });
    });
  }

  /** Requests a barrier without a read, to learn whether the node makes progress. */
  probe(): void {
    if (this.#queued.index.length === 0) this.#queuedMs.index = this.#clock.now();
    this.#isProbeQueued = true;
  }

  /** Whether a lease read is queued. Such a read is only safe if the engine knows the current time. */
  get trustsTime(): boolean {
    return this.#queued.lease.length > 0;
  }

  /** Whether a read waits for its barrier to be requested. */
  get isQueued(): boolean {
    return modes.some((mode) => this.#queued[mode].length > 0);
  }

  /** Requests one barrier from the engine for all queued reads of each mode. */
  submit(engine: ConsensusEngine<EngineMessage>): void {
    for (const mode of modes) {
      const isProbe = mode === 'index' && this.#isProbeQueued;
      if (this.#queued[mode].length === 0 && !isProbe) continue;
      const reads = this.#queued[mode].filter((read) => this.#calls.get(read) !== undefined);
      this.#queued[mode] = [];
      if (reads.length === 0 && !isProbe) continue;
      const context = ++this.#lastContext;
      this.#barriers.set(context, { reads, askedMs: this.#queuedMs[mode] });
      if (reads.length > 0) this.counts.readBarriers++;
      engine.step({ type: 'read', context, mode });
    }
    this.#isProbeQueued = false;
  }

  /** Processes confirmed barriers. */
  ready(confirmed: readonly ReadReady[]): void {
    for (const { context } of confirmed) if (this.#barriers.has(context)) this.#confirmed.add(context);
  }

  /** Answers the reads whose barrier the state machine has reached, unless `gate` delays them. */
  answer(gate: { allowsReads(): boolean }): void {
    if (this.#confirmed.size === 0) return;
    for (const context of this.#confirmed) {
      if (!gate.allowsReads()) return;
      const barrier = this.#take(context);
      if (barrier === undefined) continue;
      this.completedBarriers++;
      if (barrier.askedMs > this.freshMs) this.freshMs = barrier.askedMs;
      for (const read of barrier.reads) this.#calls.take(read)?.answer();
    }
  }

  refused(context: ReadContext, refusal: Refusal): void {
    const barrier = this.#take(context);
    if (barrier === undefined) return;
    const error = refusalError(refusal);
    for (const read of barrier.reads) this.#calls.take(read)?.reject(error);
  }

  tick(): void {
    this.#calls.tick();
    for (const [context, { reads, askedMs }] of this.#barriers) {
      if (reads.length === 0 && this.#clock.now() - askedMs < probeMsMax) continue;
      if (reads.every((read) => this.#calls.get(read) === undefined)) this.#take(context);
    }
  }

  /** Rejects all reads, because the node has stopped or its state differs from that of the other nodes. */
  endAll(error: SynodError): void {
    for (const mode of modes) this.#queued[mode] = [];
    this.#barriers.clear();
    this.#confirmed.clear();
    for (const { reject } of this.#calls.takeAll()) reject(error);
  }

  #take(context: ReadContext): Barrier | undefined {
    const barrier = this.#barriers.get(context);
    this.#barriers.delete(context);
    this.#confirmed.delete(context);
    return barrier;
  }
}

/**
 * Runs a query. The query must be synchronous. Otherwise the state could change during an `await`, and the query could
 * see a state that no read barrier covers.
 */
function answerOf<Value>(query: () => Value): Value {
  const value = query();
  const late = describeAsyncValue(value);
  if (late === undefined) return value;
  throw new InvalidArgumentError(
    `the query of a read returned ${late}: it must read the state machine synchronously, ` +
      'such as () => [...map.values()]. Use await before or after the read, not in the query',
  );
}
