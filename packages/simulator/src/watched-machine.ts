/**
 * Calls the state machine under test in the same way as the production runtime does. Also detects errors that would
 * show only later in production: a state machine that does not behave as its options declare, and results that change
 * after they were returned.
 */
import {
  CheckedStateMachine,
  compareBytes,
  describeAsyncValue,
  type Entry,
  FingerprintBuilder,
  type LogPosition,
  type NodeId,
  type StateMachine,
  StateMachineError,
} from '@synod/core';
import { check, SimulationViolation } from './violation.js';

const rule = 'state machine contract';

/** A snapshot whose chunks are read only after the next command. */
interface LazySnapshot {
  readonly at: LogPosition;
  readonly pieces: Iterable<Uint8Array>;
  readonly expected: Uint8Array;
}

/** The state machine of a node since its last start, with checks of everything that it returns. */
export class WatchedMachine<Machine extends StateMachine<Output>, Output> {
  readonly #node: NodeId;
  readonly #machine: Machine;
  #checked: CheckedStateMachine<Output> | undefined;
  #unread: LazySnapshot | undefined;
  #result: { readonly index: number; readonly value: Output; readonly digest: string } | undefined;

  /**
   * @param node - The node that owns it.
   * @param machine - The new and empty state machine.
   */
  constructor(node: NodeId, machine: Machine) {
    this.#node = node;
    this.#machine = machine;
  }

  /** Applies a committed command. */
  apply(entry: Entry): Output {
    const { index, term } = entry;
    // The simulated disks and the engines of all nodes share the bytes of an entry.
    const data = new Uint8Array(entry.data);
    const result = this.#guard((machine) => machine.apply({ ...entry, data }));
    if (this.#machine.readsCommandsInPlace === true) {
      const isIntact = compareBytes(data, entry.data) === 0;
      check(
        isIntact,
        rule,
        () => `${this.#node}: apply() changed the bytes of the command at index ${index}`,
      );
      // Overwrites the command with a different byte on each node. If the state still refers to the command, the
      // states will differ.
      data.fill(this.#node.charCodeAt(this.#node.length - 1));
    }
    this.#readSnapshot({ index, term });
    this.#compareResult(index, result);
    return result;
  }

  /** Serializes the complete state. */
  bytes(at: LogPosition): Uint8Array {
    return this.#guard((machine) => joined(machine.snapshot(at)));
  }

  /**
   * Serializes the state for a snapshot that will be stored. For lazy snapshots, also checks later that they do not
   * change.
   */
  snapshot(at: LogPosition): Uint8Array {
    const expected = this.bytes(at);
    if (this.#machine.hasLazySnapshots === true)
      this.#unread = { at, pieces: this.#guard((machine) => machine.snapshot(at)), expected };
    return expected;
  }

  /** Restores the state from a snapshot. */
  restore(at: LogPosition, bytes: Uint8Array): void {
    this.#unread = undefined;
    this.#result = undefined;
    this.#guard((machine) => {
      const restore = machine.restore(at);
      // Writes two chunks, to detect state machines that accept only one.
      const half = bytes.length >> 1;
      restore.write(bytes.slice(0, half));
      restore.write(bytes.slice(half));
      restore.finish();
    });
  }

  /** Checks the result of a read. */
  checkRead(output: Output): void {
    const late = describeAsyncValue(output);
    check(late === undefined, rule, () => `${this.#node}: a read returned ${late}`);
  }

  /**
   * Calls the state machine and converts its errors to violations. The checking wrapper is created on first use, so
   * that an invalid state machine ends the run with a violation.
   */
  #guard<Value>(run: (machine: CheckedStateMachine<Output>) => Value): Value {
    try {
      this.#checked ??= new CheckedStateMachine(this.#machine);
      return run(this.#checked);
    } catch (error) {
      if (!(error instanceof StateMachineError)) throw error;
      throw new SimulationViolation(rule, `${this.#node}: ${error.message}`);
    }
  }

  #readSnapshot(now: LogPosition): void {
    const unread = this.#unread;
    if (unread === undefined) return;
    this.#unread = undefined;
    const bytes = this.#guard(() => joined(unread.pieces));
    check(
      compareBytes(bytes, unread.expected) === 0,
      rule,
      () =>
        `${this.#node}: the state machine has hasLazySnapshots, but its snapshot at index ${unread.at.index} changed ` +
        `when index ${now.index} was applied`,
    );
  }

  #compareResult(index: number, value: Output): void {
    const before = this.#result;
    check(
      before === undefined || digestOf(before.value) === before.digest,
      rule,
      () =>
        `${this.#node}: the result of index ${before?.index} changed when index ${index} was applied: ` +
        'apply() must return values that do not change later',
    );
    const isObject = typeof value === 'object' && value !== null;
    this.#result = isObject ? { index, value, digest: digestOf(value) } : undefined;
  }
}

/** Returns a digest of a value, to detect changes; empty if the value has circular references. */
export function digestOf(value: unknown): string {
  const plain = value instanceof Map || value instanceof Set ? [...value] : value;
  try {
    return new FingerprintBuilder().plain(plain).digest();
  } catch {
    // A value with circular references cannot be compared.
    return '';
  }
}

/** Concatenates the chunks of a snapshot. */
export function joined(chunks: Iterable<Uint8Array>): Uint8Array {
  const parts = [...chunks];
  const bytes = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    bytes.set(part, offset);
    offset += part.length;
  }
  return bytes;
}
