/** Models of a register: a single value with read and write, and optionally compare-and-set. */
import type { Behaviour, Model, Step } from '../model.js';

/** Value of a register. `null` often stands for the value before the first write. */
export type RegisterValue = string | number | boolean | null;

/** Reads a register. */
export interface RegisterRead {
  /** Operation. */
  readonly type: 'read';
}

/** Sets a register. */
export interface RegisterWrite {
  /** Operation. */
  readonly type: 'write';
  /** New value. */
  readonly value: RegisterValue;
}

/** Sets a register if it has the expected value. */
export interface RegisterCompareAndSet {
  /** Operation. */
  readonly type: 'compareAndSet';
  /** Expected value. */
  readonly from: RegisterValue;
  /** New value. */
  readonly to: RegisterValue;
}

/** Arguments of an operation on a register. */
export type RegisterInput = RegisterRead | RegisterWrite;

/** Arguments of an operation on a register with compare-and-set. */
export type CompareAndSetRegisterInput = RegisterInput | RegisterCompareAndSet;

/**
 * Creates a model of a register. The answer of a read is the register's value; a write has no answer.
 *
 * @param initial - Value before the first write. Default `null`.
 * @returns The model, for {@link checkHistory}.
 */
export function register(initial: RegisterValue = null): Model<RegisterValue, RegisterInput, RegisterValue> {
  return compareAndSetRegister(initial);
}

/**
 * Creates a model of a register with compare-and-set, like the one with which Jepsen tests etcd. The answer of a read
 * is the register's value. A compare-and-set answers `true` if it found `from` and set `to`, and `false` if it found
 * another value and set nothing. A write has no answer.
 *
 * @param initial - Value before the first write. Default `null`.
 * @returns The model, for {@link checkHistory}.
 */
export function compareAndSetRegister(
  initial: RegisterValue = null,
): Model<RegisterValue, CompareAndSetRegisterInput, RegisterValue> {
  return {
    init: () => initial,
    step,
    behaviour,
    mayFitLater: (value, input, output, before) => {
      const wanted = observedValue(input, output);
      return wanted === undefined || wanted === value || before.some((other) => canSet(other, wanted));
    },
    describeOperation: describe,
    describeState: text,
  };
}

function step(
  value: RegisterValue,
  input: CompareAndSetRegisterInput,
  output: RegisterValue | undefined,
): Step<RegisterValue> {
  switch (input.type) {
    case 'read':
      return output === undefined || output === value ? { ok: true, state: value } : { ok: false };
    case 'write':
      return { ok: true, state: input.value };
    case 'compareAndSet': {
      const found = value === input.from;
      if (output !== undefined && output !== found) return { ok: false };
      return { ok: true, state: found ? input.to : value };
    }
  }
}

function behaviour(input: CompareAndSetRegisterInput, output: RegisterValue | undefined): Behaviour {
  switch (input.type) {
    case 'read':
      return 'reads';
    case 'write':
      return 'overwrites';
    case 'compareAndSet':
      if (output === false || input.from === input.to) return 'reads';
      return output === undefined ? 'changes' : 'depends';
  }
}

/** Returns the value that the operation must have found; `undefined` if several are possible. */
function observedValue(input: CompareAndSetRegisterInput, output: RegisterValue): RegisterValue | undefined {
  if (input.type === 'read') return output;
  return input.type === 'compareAndSet' && output === true ? input.from : undefined;
}

function canSet(input: CompareAndSetRegisterInput, value: RegisterValue): boolean {
  switch (input.type) {
    case 'read':
      return false;
    case 'write':
      return input.value === value;
    case 'compareAndSet':
      return input.to === value;
  }
}

function describe(input: CompareAndSetRegisterInput, output: RegisterValue | undefined): string {
  switch (input.type) {
    case 'read':
      return output === undefined ? 'read' : `read ${text(output)}`;
    case 'write':
      return `write ${text(input.value)}`;
    case 'compareAndSet': {
      const asked = `cas ${text(input.from)} to ${text(input.to)}`;
      return output === undefined ? asked : `${asked}: ${output === true ? 'done' : 'refused'}`;
    }
  }
}

function text(value: RegisterValue): string {
  return typeof value === 'string' ? JSON.stringify(value) : String(value);
}
