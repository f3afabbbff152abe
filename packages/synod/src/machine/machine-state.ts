/**
 * State of a machine with its time and timers. It is changed only through the methods in this file, which have the same
 * effect on every node.
 */
import { InvalidArgumentError, type StateMachineRestore, SynodError } from '@synod/core';
import { Timetable } from '@synod/core/memory';
import { describeAsyncValue, describeThrown } from '@synod/core/toolkit';
import { CommandFailedError, NotDeterministicError } from '../errors.js';
import { encode } from '../state/codec.js';
import { digestOf } from '../state/digest.js';
import { StateAccessError } from '../state/draft.js';
import { copyPlain, PlainDataError } from '../state/plain-data.js';
import { StateTree } from '../state/state-tree.js';
import { type ReadListener, Transaction } from '../state/transaction.js';
import { beginEpoch } from './epoch.js';
import type { Machine } from './machine.js';
import { type HandlerChecks, type HandlerRun, runHandler, type TimerRecord } from './run-handler.js';
import { type Handler, type MachineVersion, Versions } from './versions.js';

/** Timestamp and settings that the leader attaches to a command. */
export interface Stamp {
  /** Milliseconds since 1970. */
  readonly nowMs: number;
  /** Total time during which the cluster has had a leader, in milliseconds. Timers use this value as their clock. */
  readonly uptimeMs: number;
  /**
   * Newest version of the machine that the leader has. The value in the first log entry determines the initial version
   * of the cluster.
   */
  readonly version: number;
}

/** Result of a command. */
export type Outcome =
  | { readonly type: 'done'; readonly result: unknown }
  | { readonly type: 'failed'; readonly error: SynodError };

/** Delay before a timer whose handler threw runs again, in milliseconds. It doubles with each failure. */
const retryMs = 100;
const retryMsMax = 10_000;
/** The first failure of a timer is reported, and then one of this many: at most about one in ten minutes. */
const failuresPerReport = 64;

/** The replicated data. */
interface Root extends Record<string, unknown> {
  state: Record<string, unknown>;
  /** Version of the machine that the state belongs to. */
  version: number;
  /** Number of handlers that have run. */
  index: number;
  /** The token that a leader got last. */
  leaderToken?: number;
  /** Identifies the last restore or recovery. */
  epoch?: number;
  nowMs: number;
  uptimeMs: number;
  timers: Map<string, TimerRecord>;
  /** Data of the runtime, such as sessions. */
  runtime: Record<string, unknown>;
}

/** State of one machine on one node. */
export class MachineState {
  readonly tree = new StateTree();
  /** How handlers are run. Default: without checks. */
  checks: HandlerChecks = { run: runHandler };
  /** Number of handlers that have run. It enters the tree with {@link MachineState.saveIndex}. */
  index = 0;
  readonly #versions: Versions;
  readonly #timerFailed: (error: SynodError) => void;
  /** The version whose handlers run. */
  #active: MachineVersion;
  #root: Root;
  /** A copy of the state, migrated to the newest version. Used for reads while an older version is active. */
  #preview: { readonly digest: number; readonly state: Record<string, unknown> } | undefined;
  #queue = new TimerQueue();

  /**
   * @param timerFailed - Called when the handler of a timer threw. That handler's changes are dropped, and it runs
   * again later.
   * @throws PlainDataError when the initial state is not plain data.
   */
  constructor(machine: Machine<unknown, unknown>, timerFailed: (error: SynodError) => void) {
    this.#versions = new Versions(machine);
    this.#active = this.#versions.newest;
    this.#timerFailed = timerFailed;
    this.#root = {
      state: copyPlain(this.#active.machine.initial, 'initial') as Record<string, unknown>,
      version: this.#active.number,
      index: 0,
      nowMs: 0,
      uptimeMs: 0,
      timers: new Map(),
      runtime: {},
    };
  }

  /** Data of the runtime. Change it only through the tree. */
  get runtime(): Record<string, unknown> {
    return this.#root.runtime;
  }

  /** Digest of all replicated data. Call it only after all modules have added their fields to the runtime's data. */
  get digest(): number {
    return digestOf(this.#root);
  }

  /** Version of the machine whose handlers run. */
  get version(): number {
    return this.#active.number;
  }

  /** Newest version that this node has. */
  get newestVersion(): number {
    return this.#versions.newest.number;
  }

  /** Identifies the last restore or recovery; 0 if there was none. */
  get epoch(): number {
    return this.#root.epoch ?? 0;
  }

  get nowMs(): number {
    return this.#root.nowMs;
  }

  get uptimeMs(): number {
    return this.#root.uptimeMs;
  }

  /** Uptime at which the next timer fires; `undefined` if none is waiting. */
  get nextTimerMs(): number | undefined {
    return this.#queue.next?.atMs;
  }

  /**
   * Reads from the state.
   *
   * @param select - A synchronous function that returns plain data.
   * @param onRead - Is told on which parts of the tree the result depends.
   * @returns A copy of its result.
   * @throws StateAccessError when `select` changes the state; PlainDataError when its result is not plain data; and any
   * error that `select` throws.
   */
  read<Value>(select: (state: never) => Value, onRead?: ReadListener): Value {
    // The migrated copy that a newer version reads is no part of the tree, and any handler can change it.
    onRead?.(this.#root, this.version === this.newestVersion ? 'state' : undefined);
    const transaction = new Transaction(true, onRead);
    try {
      const value = transaction.run(this.#newestState(), select);
      const late = describeAsyncValue(value);
      if (late !== undefined)
        throw new PlainDataError(
          `a query returned ${late}: it must be synchronous and return plain data, such as [...map.keys()]`,
        );
      return copyPlain(value, 'the result') as Value;
    } finally {
      transaction.close();
    }
  }

  /**
   * Advances the time, which never goes back, and runs the timers that are due.
   *
   * @throws SynodError `VERSION_MISSING` when the log begins with a version that this node does not have.
   */
  advance(stamp: Stamp): void {
    const { nowMs, uptimeMs } = this.#root;
    if (nowMs === 0) this.#begin(stamp.version);
    if (stamp.nowMs > nowMs) this.tree.set(this.#root, 'nowMs', stamp.nowMs);
    if (stamp.uptimeMs > uptimeMs) this.tree.set(this.#root, 'uptimeMs', stamp.uptimeMs);
    for (let due = this.#queue.next; due !== undefined; due = this.#queue.next) {
      if (due.atMs > this.#root.uptimeMs) return;
      this.#fire(due.id);
    }
  }

  /**
   * Executes a command.
   *
   * @param input - Its input. The caller must not use it afterwards.
   */
  execute(name: string, input: unknown): Outcome {
    const handler = this.#active.commands.get(name);
    if (handler === undefined) {
      const message = this.#versions.newest.commands.has(name)
        ? `${name} is a command of version ${this.newestVersion}, but version ${this.version} is active: start all members with the new version`
        : `there is no command ${JSON.stringify(name)}: the commands are ${[...this.#active.commands.keys()].join(', ')}`;
      return { type: 'failed', error: new SynodError({ code: 'UNKNOWN_COMMAND', message }) };
    }
    try {
      return { type: 'done', result: this.#run(this.#runOf(name, handler, input, ++this.index)) };
    } catch (cause) {
      return { type: 'failed', error: errorOf(name, cause) };
    }
  }

  /**
   * Lets the checks try a call before it is sent. Nothing is changed.
   *
   * @param input - The input, or a promise of it.
   * @returns The input, or a promise of it.
   * @throws NotDeterministicError
   */
  rehearse(name: string, input: unknown): unknown {
    const handler = this.#active.commands.get(name);
    if (this.checks.rehearse === undefined || handler === undefined) return input;
    if (input instanceof Promise) return input.then((valid) => this.rehearse(name, valid));
    this.checks.rehearse(this.#root.state, this.#runOf(name, handler, input, this.index + 1));
    return input;
  }

  /**
   * Returns why the state cannot be migrated to a version, or `undefined`.
   *
   * @param version - A version that this node has.
   * @param isChecked - Whether the migration runs twice, to compare the results.
   */
  migrationProblem(version: number, isChecked: boolean): string | undefined {
    return this.#versions.migrationProblem(this.#root.state, this.version, version, isChecked);
  }

  /**
   * Migrates the state to a newer version, whose handlers run from now on.
   *
   * @throws SynodError `VERSION_MISSING` when this node does not have that version.
   */
  upgrade(version: number): void {
    if (version <= this.version) return;
    this.#activate(
      this.#versions.get(version),
      this.#versions.migrate(this.#root.state, this.version, version),
    );
  }

  /** Returns a new token for the tasks of a leader. It comes from the same sequence as the numbers of handler calls. */
  issueLeaderToken(): number {
    this.tree.set(this.#root, 'leaderToken', ++this.index);
    return this.index;
  }

  /** Must be called after each entry of the log. Storing the index after each handler would cost more than many handlers. */
  saveIndex(): void {
    if (this.index !== this.#root.index) this.tree.set(this.#root, 'index', this.index);
  }

  /** Continues the numbers in a new epoch. The state must be saved as a snapshot before it is used. */
  beginEpoch(first: number): void {
    beginEpoch(this.tree, this.#root, first);
  }

  /** Writes everything to a snapshot, in pieces. */
  snapshot(): Iterable<Uint8Array> {
    return this.tree.snapshot(this.#root);
  }

  /** Starts to replace everything with a snapshot. */
  restore(restored: () => void): StateMachineRestore {
    return this.tree.restore((root) => {
      this.#active = this.#versions.get((root as Root).version);
      this.#root = root as Root;
      this.index = this.#root.index;
      this.#queue = new TimerQueue();
      for (const [id, { dueMs }] of this.#root.timers) this.#queue.set(id, dueMs);
      restored();
    });
  }

  /** Sets the initial state, at the first command of the log. */
  #begin(version: number): void {
    const first = this.#versions.get(version);
    this.#activate(first, copyPlain(first.machine.initial, 'initial'));
    this.tree.set(this.#root, 'nowMs', 1);
    // From now on each change updates the digest, so no comparison has to hash a large state.
    digestOf(this.#root);
  }

  #activate(version: MachineVersion, state: unknown): void {
    this.#active = version;
    this.tree.set(this.#root, 'state', state);
    this.tree.set(this.#root, 'version', version.number);
  }

  #runOf(name: string, handler: Handler, input: unknown, index: number, timer?: TimerRecord): HandlerRun {
    const { log } = this.#versions.newest.machine;
    return { name, handler, input, index, timer, log, root: this.#root, timers: this.#active.timers };
  }

  #newestState(): Record<string, unknown> {
    const { state } = this.#root;
    if (this.version === this.newestVersion) return state;
    const { digest } = this;
    if (this.#preview?.digest !== digest)
      this.#preview = { digest, state: this.#versions.migrate(state, this.version, this.newestVersion) };
    return this.#preview.state;
  }

  #fire(id: string): void {
    const { timers } = this.#root;
    const timer = timers.get(id);
    this.tree.delete(timers, id);
    this.#queue.delete(id);
    if (timer === undefined) return;
    const { name, input, failures } = timer;
    const handler = this.#active.timers.get(name);
    if (handler === undefined)
      return this.#timerFailed(
        new CommandFailedError(`the timer ${name}`, `version ${this.version} has no handler for it`),
      );
    try {
      this.#run(this.#runOf(name, handler, copyPlain(input, 'the input'), ++this.index, timer));
    } catch (cause) {
      const dueMs = this.#root.uptimeMs + Math.min(retryMs * 2 ** failures, retryMsMax);
      this.#schedule(id, { name, input, dueMs, failures: failures + 1 });
      if (failures % failuresPerReport === 0) this.#timerFailed(errorOf(`the timer ${name}`, cause));
    }
  }

  #schedule(id: string, timer: TimerRecord): void {
    this.tree.set(this.#root.timers, id, timer);
    this.#queue.set(id, timer.dueMs);
  }

  /** Runs a handler, applies its effects, and returns its result. */
  #run(run: HandlerRun): unknown {
    const { result, edits, timers } = this.checks.run(this.#root.state, run);
    for (const edit of edits) edit.applyTo(this.tree);
    for (const { name, input, ms } of timers) {
      const id = timerId(name, input);
      // Deleted first, so that the order of the map is the order in which the timers were started.
      this.tree.delete(this.#root.timers, id);
      this.#queue.delete(id);
      if (ms !== undefined) this.#schedule(id, { name, input, dueMs: this.#root.uptimeMs + ms, failures: 0 });
    }
    return result;
  }
}

function timerId(name: string, input: unknown): string {
  if (typeof input === 'string') return `${name} "${input}`;
  return `${name} ${Buffer.from(encode(withSortedKeys(input))).toString('latin1')}`;
}

/** Makes `{ a, b }` and `{ b, a }` the same input. */
function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype)
    return value;
  return Object.fromEntries(
    Object.keys(value)
      .sort()
      .map((name) => [name, withSortedKeys(Reflect.get(value, name))]),
  );
}

/**
 * Converts an exception of a handler to the error for the caller. Errors of types not listed below are wrapped even if
 * they are SynodErrors, because their code and effect do not describe this call.
 */
function errorOf(name: string, cause: unknown): SynodError {
  for (const type of [PlainDataError, StateAccessError, NotDeterministicError, InvalidArgumentError])
    if (cause instanceof type) return cause;
  return new CommandFailedError(name, describeThrown(cause), cause);
}

interface Due {
  readonly atMs: number;
  readonly id: string;
}

/**
 * Order in which the timers of a machine fire: by due time, then in the order in which they were started. The timers
 * themselves are part of the state; this index is built from them after a restart. It is a binary heap. Entries of
 * cancelled and rescheduled timers are removed lazily: when they reach the top, or when they make up more than half of
 * the heap.
 */
export class TimerQueue {
  #heap = new Timetable<Due>();
  /** The current entry of each timer, in the order in which they were started. */
  readonly #current = new Map<string, Due>();

  /** Adds a timer, or reschedules it. */
  set(id: string, atMs: number): void {
    const due = { atMs, id };
    this.#current.delete(id);
    this.#current.set(id, due);
    this.#heap.put(atMs, due);
    if (this.#heap.size <= 2 * this.#current.size + 64) return;
    this.#heap = new Timetable();
    for (const each of this.#current.values()) this.#heap.put(each.atMs, each);
  }

  /** Removes a timer. */
  delete(id: string): void {
    this.#current.delete(id);
  }

  /** Returns the timer that fires next. */
  get next(): { readonly id: string; readonly atMs: number } | undefined {
    let first = this.#heap.next;
    while (first !== undefined && this.#current.get(first.id) !== first) {
      this.#heap.take();
      first = this.#heap.next;
    }
    return first;
  }
}
