/**
 * Calls a state machine and checks its results. Without the checks, the runtime could store an invalid snapshot and
 * then discard the log entries that it covers. Used by every runtime, in production and in simulation.
 */

import {
  ByteWriter,
  type Entry,
  FingerprintBuilder,
  InvalidArgumentError,
  isSynodError,
  type LogPosition,
  logStart,
  type StateMachine,
  StateMachineError,
  type StateMachineRestore,
  type Steps,
  type SynodError,
} from '@synod/core';
import { describeAsyncValue, describeThrown, isBytes } from '@synod/core/toolkit';

/** When a snapshot is copied into memory, consecutive small chunks are joined until they reach this size in bytes. */
const capturedBytes = 64 * 1024;

/**
 * Fingerprint of each state machine's initial state. Used to detect a reused state machine that still has state from
 * its earlier use.
 */
const initialStates = new WeakMap<object, string>();

/** Wraps a state machine and checks every call. */
export class CheckedStateMachine<Result> {
  readonly #machine: StateMachine<Result>;

  /**
   * Takes a first snapshot so that a wrong return type is detected now instead of after thousands of commands. If
   * `snapshot` throws, the error is ignored here.
   *
   * @param machine - The state machine. Unless it has `keptState`, it must be newly created and empty.
   * @throws {@link InvalidArgumentError} when a method is missing, the state machine has state from an earlier use, or it
   *   sets `hasLazySnapshots` and its `snapshot` is a generator function.
   * @throws {@link StateMachineError} when `snapshot` returns anything other than an iterable of `Uint8Array`.
   */
  constructor(machine: StateMachine<Result>) {
    for (const method of ['apply', 'snapshot', 'restore'] as const) {
      if (typeof machine?.[method] === 'function') continue;
      throw new InvalidArgumentError(
        `the state machine has no method ${method}: it needs apply, snapshot and restore`,
      );
    }
    const startsLate = Reflect.get(machine.snapshot, Symbol.toStringTag) === 'GeneratorFunction';
    if (machine.hasLazySnapshots && startsLate)
      throw new InvalidArgumentError(
        'the state machine has hasLazySnapshots, but snapshot is a generator function, which starts only after later commands: take the state in an ordinary function, and return a generator from it',
      );
    this.#machine = machine;
    const fingerprint = new FingerprintBuilder();
    try {
      for (const piece of piecesOf(machine, logStart)) fingerprint.bytes(piece);
    } catch (error) {
      if (!(error instanceof StateMachineError) || error.cause === undefined) throw error;
      return;
    }
    // A kept state is expected to come from an earlier use. The runtime replaces it.
    if (machine.keptState) return;
    const state = fingerprint.digest();
    if ((initialStates.get(machine) ?? state) !== state) {
      throw new InvalidArgumentError(
        'the state machine has state from an earlier use, so the log would be applied to it twice: create a new state machine',
      );
    }
    initialStates.set(machine, state);
  }

  /**
   * Applies a committed command.
   *
   * @param entry - The entry of the command. The state machine gets a copy of the bytes, unless it sets
   * `readsCommandsInPlace`.
   * @returns The result of the state machine.
   * @throws {@link StateMachineError} when the state machine throws, or returns a promise or an iterator. Its
   * `UnknownCommandError` is passed on unchanged.
   */
  apply(entry: Entry): Result {
    const { index, term, data } = entry;
    let result: Result;
    let late: string | undefined;
    try {
      result = this.#machine.apply(index, this.#commandOf(entry));
      late = describeAsyncValue(result);
    } catch (cause) {
      throw applyFailure(entry, cause);
    }
    if (late === undefined) return result;
    throw new StateMachineError({
      method: 'apply',
      at: { index, term },
      problem: `apply() returned ${late} for the command at index ${index} (term ${term}, ${data.length} bytes)`,
      advice:
        'It must change the state synchronously and return the result: make it a function without await or yield',
    });
  }

  /**
   * Starts to apply a committed command in steps.
   *
   * @returns The steps, or `undefined` if the caller must use {@link CheckedStateMachine.apply} for this command.
   * @throws {@link StateMachineError} when the state machine throws, now or in a step.
   */
  applyInSteps(entry: Entry): Steps<Result> | undefined {
    try {
      const steps = this.#machine.applyInSteps?.(entry.index, this.#commandOf(entry));
      return steps && checkedSteps(entry, steps);
    } catch (cause) {
      throw applyFailure(entry, cause);
    }
  }

  /**
   * Takes a snapshot of the whole state. If the state machine sets `hasLazySnapshots`, its chunks are read on demand.
   * Otherwise all chunks are read and copied now, so that they describe the current state.
   *
   * @param at - The last entry that was applied.
   * @returns The chunks, which can be iterated once. With lazy snapshots, the iteration can also throw
   * {@link StateMachineError}.
   * @throws {@link StateMachineError} when the state machine throws, or returns anything other than an iterable of
   * `Uint8Array`.
   */
  snapshot(at: LogPosition): Iterable<Uint8Array> {
    const pieces = piecesOf(this.#machine, at);
    return this.#machine.hasLazySnapshots === true ? pieces : captured(pieces);
  }

  /**
   * Starts to replace the state with a snapshot.
   *
   * @param at - The last entry that the snapshot covers.
   * @returns An object that receives the snapshot's bytes. Its methods can also throw {@link StateMachineError}.
   * @throws {@link StateMachineError} when the state machine throws, or does not return an object with `write` and
   * `finish`.
   */
  restore(at: LogPosition): StateMachineRestore {
    const restore = restoring('restore()', at, () => this.#machine.restore());
    if (typeof restore?.write !== 'function' || typeof restore.finish !== 'function') {
      const problem = `restore() returned ${describe(restore)} for the snapshot through index ${at.index}`;
      const advice = 'It must return an object with the methods write and finish';
      throw new StateMachineError({ method: 'restore', at, problem, advice });
    }
    return {
      // Pass a copy, so that the state machine may keep it.
      write: (chunk) => restoring('write()', at, () => restore.write(new Uint8Array(chunk))),
      finish: () => restoring('finish()', at, () => restore.finish()),
    };
  }

  #commandOf({ data }: Entry): Uint8Array {
    // Copy with the constructor, because slice() does not copy a Buffer.
    return this.#machine.readsCommandsInPlace === true ? data : new Uint8Array(data);
  }
}

function* checkedSteps<Result>(entry: Entry, steps: Steps<Result>): Steps<Result> {
  try {
    return yield* steps;
  } catch (cause) {
    throw applyFailure(entry, cause);
  }
}

function applyFailure({ index, term, data }: Entry, cause: unknown): SynodError {
  // The state machine has no fault here, and nodes of a later release continue.
  if (isSynodError(cause) && cause.code === 'UNKNOWN_COMMAND') return cause;
  return new StateMachineError({
    method: 'apply',
    at: { index, term },
    problem: `apply() threw on the command at index ${index} (term ${term}, ${data.length} bytes): ${describeThrown(cause)}`,
    advice:
      'Every node stops at this command, even after a restart. Fix apply() and restart all nodes, or restore a backup',
    cause,
  });
}

/** Calls `snapshot()` immediately and checks each chunk when it is read. */
function piecesOf(machine: StateMachine<unknown>, at: LogPosition): Iterable<Uint8Array> {
  const failure = (problem: string, cause?: unknown) =>
    new StateMachineError({
      method: 'snapshot',
      at,
      problem: `${problem} (state at index ${at.index})`,
      advice:
        cause === undefined
          ? 'It must return the whole state as an iterable of Uint8Array, such as [bytes]'
          : 'The log is kept until a snapshot succeeds',
      cause,
    });
  let pieces: Iterable<unknown>;
  try {
    pieces = machine.snapshot();
    if (describeAsyncValue(pieces) === 'a promise' || !isIterable(pieces))
      throw failure(`snapshot() returned ${describe(pieces)}`);
  } catch (cause) {
    throw cause instanceof StateMachineError
      ? cause
      : failure(`snapshot() threw ${describeThrown(cause)}`, cause);
  }
  return checkedPieces(pieces, failure);
}

function* checkedPieces(
  pieces: Iterable<unknown>,
  failure: (problem: string, cause?: unknown) => StateMachineError,
): Generator<Uint8Array> {
  let position = 0;
  try {
    for (const piece of pieces) {
      if (!isBytes(piece)) throw failure(`piece ${position} of snapshot() is ${describe(piece)}`);
      yield piece;
      position++;
    }
  } catch (cause) {
    if (cause instanceof StateMachineError) throw cause;
    throw failure(`reading piece ${position} of snapshot() threw ${describeThrown(cause)}`, cause);
  }
}

/** Copies all chunks and joins small ones. */
function captured(pieces: Iterable<Uint8Array>): readonly Uint8Array[] {
  const copies: Uint8Array[] = [];
  const small = new ByteWriter();
  const join = () => {
    if (small.length > 0) copies.push(small.copy());
    small.clear();
  };
  for (const piece of pieces) {
    if (piece.length >= capturedBytes) {
      join();
      copies.push(new Uint8Array(piece));
      continue;
    }
    small.raw(piece);
    if (small.length >= capturedBytes) join();
  }
  join();
  return copies;
}

/** Runs one step of a restore, and converts exceptions and asynchronous results to {@link StateMachineError}. */
function restoring<Value>(what: string, at: LogPosition, run: () => Value): Value {
  let value: Value;
  let late: string | undefined;
  try {
    value = run();
    late = describeAsyncValue(value);
  } catch (cause) {
    throw new StateMachineError({
      method: 'restore',
      at,
      problem: `${what} of the state machine threw for the snapshot through index ${at.index}: ${describeThrown(cause)}`,
      advice: 'The snapshot remains stored. Fix the state machine and restart the node',
      cause,
    });
  }
  if (late === undefined) return value;
  throw new StateMachineError({
    method: 'restore',
    at,
    problem: `${what} of the state machine returned ${late} for the snapshot through index ${at.index}`,
    advice:
      'It must finish its work before it returns: make it a synchronous function. The snapshot remains stored',
  });
}

function isIterable(value: unknown): value is Iterable<unknown> {
  // Strings and byte arrays are iterable too, but their elements are not chunks.
  return (
    typeof value === 'object' && value !== null && !ArrayBuffer.isView(value) && Symbol.iterator in value
  );
}

function describe(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'string') return 'text';
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (describeAsyncValue(value) === 'a promise') return 'a promise';
  if (Symbol.asyncIterator in value) return 'an async iterable';
  // For example "[object Float64Array]".
  return `a value of type ${Object.prototype.toString.call(value).slice(8, -1)}`;
}
