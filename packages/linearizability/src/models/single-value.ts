/** Model of a single value, which is a register or one key of a key-value store. */
import type { Behaviour, Model, Step } from '../model.js';

type Value = string | number | boolean | null;

/** The operations of a register and of a key. A register's `read` and `write` are the same as `get` and `put`. */
type Input =
  | { readonly type: 'get' | 'read' | 'delete' }
  | { readonly type: 'put' | 'write'; readonly value: Value }
  | { readonly type: 'append'; readonly value: string }
  | { readonly type: 'compareAndSet'; readonly from: Value; readonly to: Value };

/**
 * Creates the model.
 *
 * @param absent - The value before the first write, and after a delete.
 * @param text - Describes a value in rendered timelines.
 */
export function singleValue(absent: Value, text: (value: Value) => string): Model<Value, Input, Value> {
  return {
    init: () => absent,
    step: (value, input, output) => step(value, input, output, absent),
    behaviour,
    mayFitLater: (value, input, output, before) => {
      const wanted = observedValue(input, output);
      if (wanted === undefined || wanted === value) return true;
      if (before.some((other) => valueSetBy(other, absent) === wanted)) return true;
      if (!before.some(({ type }) => type === 'append')) return false;
      return (
        canBecome(value, wanted, before) ||
        before.some((other) => canBecome(valueSetBy(other, absent), wanted, before))
      );
    },
    describeOperation: (input, output) => describe(input, output, text),
    describeState: text,
  };
}

function step(value: Value, input: Input, output: Value | undefined, absent: Value): Step<Value> {
  switch (input.type) {
    case 'get':
    case 'read':
      return answered(output, value, value);
    case 'put':
    case 'write':
      return { ok: true, state: input.value };
    case 'append':
      return { ok: true, state: (value ?? '') + input.value };
    case 'delete':
      return answered(output, value !== absent, absent);
    case 'compareAndSet': {
      const found = value === input.from;
      return answered(output, found, found ? input.to : value);
    }
  }
}

function answered(output: Value | undefined, right: Value, state: Value): Step<Value> {
  return output === undefined || output === right ? { ok: true, state } : { ok: false };
}

function behaviour(input: Input, output: Value | undefined): Behaviour {
  switch (input.type) {
    case 'get':
    case 'read':
      return 'reads';
    case 'put':
    case 'write':
      return 'overwrites';
    case 'append':
      return 'changes';
    case 'delete':
      if (output === undefined) return 'overwrites';
      return output === false ? 'reads' : 'depends';
    case 'compareAndSet':
      if (output === false || input.from === input.to) return 'reads';
      return output === undefined ? 'changes' : 'depends';
  }
}

/** Returns the value that the operation must have found; `undefined` if several are possible. */
function observedValue(input: Input, output: Value): Value | undefined {
  if (input.type === 'get' || input.type === 'read') return output;
  return input.type === 'compareAndSet' && output === true ? input.from : undefined;
}

/**
 * Returns the value that an operation writes if it succeeds. Returns `undefined` for a get, which writes nothing, and
 * for an append, whose result depends on the previous value.
 */
function valueSetBy(input: Input, absent: Value): Value | undefined {
  if (input.type === 'put' || input.type === 'write') return input.value;
  if (input.type === 'compareAndSet') return input.to;
  return input.type === 'delete' ? absent : undefined;
}

/**
 * Returns whether a value could reach the wanted value through the appends among the given operations. If
 * several sequences of appends would have to be tried, it conservatively returns `true`.
 */
function canBecome(value: Value | undefined, wanted: Value, inputs: readonly Input[]): boolean {
  const start = value === null ? '' : value;
  if (typeof start !== 'string' || typeof wanted !== 'string' || !wanted.startsWith(start)) return false;
  let { length } = start;
  while (length < wanted.length) {
    let part: string | undefined;
    for (const input of inputs) {
      if (input.type !== 'append' || !wanted.startsWith(input.value, length)) continue;
      if (input.value === '' || (part !== undefined && part !== input.value)) return true;
      part = input.value;
    }
    if (part === undefined) return false;
    length += part.length;
  }
  return true;
}

function describe(input: Input, output: Value | undefined, text: (value: Value) => string): string {
  switch (input.type) {
    case 'get':
    case 'read':
      return output === undefined ? input.type : `${input.type} ${text(output)}`;
    case 'put':
    case 'write':
    case 'append':
      return `${input.type} ${text(input.value)}`;
    case 'delete':
      return output === undefined ? 'delete' : `delete: ${output === true ? 'done' : 'not found'}`;
    case 'compareAndSet': {
      const asked = `cas ${text(input.from)} to ${text(input.to)}`;
      return output === undefined ? asked : `${asked}: ${output === true ? 'done' : 'refused'}`;
    }
  }
}
