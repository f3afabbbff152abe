/** Model of a key-value store with text values and the operations get, put, append, delete and compare-and-set. */
import { parseKnown } from '@synod/core/toolkit';
import type { Behaviour, Model, Step } from '../model.js';

/** Reads or deletes a key. */
export interface KeyRequest {
  /** Operation. */
  readonly type: 'get' | 'delete';
  /** The key. */
  readonly key: string;
}

/** Sets a key, or appends to its value. Appending to a key that does not exist sets it. */
export interface KeyChange {
  /** Operation. */
  readonly type: 'put' | 'append';
  /** The key. */
  readonly key: string;
  /** New value, or the text to append. */
  readonly value: string;
}

/** Sets a key if it has the expected value. */
export interface KeyCompareAndSet {
  /** Operation. */
  readonly type: 'compareAndSet';
  /** The key. */
  readonly key: string;
  /** Expected value; `null` if the key must not exist. */
  readonly from: string | null;
  /** New value. */
  readonly to: string;
}

/** Arguments of an operation. */
export type KeyValueInput = KeyRequest | KeyChange | KeyCompareAndSet;

/**
 * Answer of an operation. Get: the value, or `null` if the key does not exist. Compare-and-set: whether it set the key.
 * Delete: whether the key existed, or `undefined` if the store does not report it. Put and append have no answer.
 */
export type KeyValueOutput = string | boolean | null;

/** Options of {@link keyValue}. */
export interface KeyValueOptions {
  /** Value that a get returns for a key that does not exist. Default `null`; some stores return `''`. */
  readonly absent?: string | null;
}

type Value = string | null;

/**
 * Creates a model of a key-value store. Each key is a separate partition.
 *
 * @returns The model, for {@link checkHistory}.
 */
export function keyValue(options: KeyValueOptions = {}): Model<string | null, KeyValueInput, KeyValueOutput> {
  parseKnown(options, 'options', ['absent']);
  const absent = options.absent ?? null;
  return {
    init: () => absent,
    step: (value, input, output) => step(value, input, output, absent),
    behaviour,
    mayFitLater: (value, input, output, before) => {
      const wanted = observedValue(input, output);
      return (
        wanted === undefined ||
        canBecome(value, wanted, before) ||
        before.some((other) => canBecome(valueSetBy(other, absent), wanted, before))
      );
    },
    partitionKey: ({ key }) => key,
    describeOperation: describe,
    describeState: text,
  };
}

function step(
  value: Value,
  input: KeyValueInput,
  output: KeyValueOutput | undefined,
  absent: Value,
): Step<Value> {
  switch (input.type) {
    case 'get':
      return answered(output, value, value);
    case 'put':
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

function answered(output: KeyValueOutput | undefined, right: KeyValueOutput, state: Value): Step<Value> {
  return output === undefined || output === right ? { ok: true, state } : { ok: false };
}

function behaviour(input: KeyValueInput, output: KeyValueOutput | undefined): Behaviour {
  switch (input.type) {
    case 'get':
      return 'reads';
    case 'put':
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
function observedValue(input: KeyValueInput, output: KeyValueOutput): KeyValueOutput | undefined {
  if (input.type === 'get') return output;
  return input.type === 'compareAndSet' && output === true ? input.from : undefined;
}

/**
 * Returns the value that an operation writes if it succeeds. Returns `undefined` for a get, which writes nothing, and
 * for an append, whose result depends on the previous value.
 */
function valueSetBy(input: KeyValueInput, absent: Value): Value | undefined {
  switch (input.type) {
    case 'get':
    case 'append':
      return undefined;
    case 'put':
      return input.value;
    case 'delete':
      return absent;
    case 'compareAndSet':
      return input.to;
  }
}

/**
 * Returns whether a value equals the wanted value, or could reach it through the appends among the given operations. If
 * several sequences of appends would have to be tried, it conservatively returns `true`.
 */
function canBecome(
  value: Value | undefined,
  wanted: KeyValueOutput,
  inputs: readonly KeyValueInput[],
): boolean {
  if (value === wanted) return true;
  if (value === undefined || typeof wanted !== 'string' || !wanted.startsWith(value ?? '')) return false;
  let length = (value ?? '').length;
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

function describe(input: KeyValueInput, output: KeyValueOutput | undefined): string {
  switch (input.type) {
    case 'get':
      return output === undefined ? 'get' : `get ${text(output)}`;
    case 'put':
      return `put ${text(input.value)}`;
    case 'append':
      return `append ${text(input.value)}`;
    case 'delete':
      return output === undefined ? 'delete' : `delete: ${output === true ? 'done' : 'not found'}`;
    case 'compareAndSet': {
      const asked = `cas ${text(input.from)} to ${text(input.to)}`;
      return output === undefined ? asked : `${asked}: ${output === true ? 'done' : 'refused'}`;
    }
  }
}

function text(value: KeyValueOutput): string {
  return value === null ? 'nothing' : JSON.stringify(value);
}
