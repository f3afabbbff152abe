/** Model of a key-value store with text values and the operations get, put, append, delete and compare-and-set. */
import { parseKnown } from '@synod/core/toolkit';
import type { Model } from '../model.js';
import { singleValue } from './single-value.js';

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
  readonly absent?: string | null | undefined;
}

/**
 * Creates a model of a key-value store. Each key is a separate partition.
 *
 * @returns The model, for {@link checkHistory}.
 */
export function keyValue(options: KeyValueOptions = {}): Model<string | null, KeyValueInput, KeyValueOutput> {
  parseKnown(options, 'options', ['absent']);
  const text = (value: unknown) => (value === null ? 'nothing' : JSON.stringify(value));
  // The cast is safe: all values that the inputs write are strings, so every state is a string or `null`.
  const model = singleValue(options.absent ?? null, text) as Model<
    string | null,
    KeyValueInput,
    KeyValueOutput
  >;
  return { ...model, partitionKey: ({ key }) => key };
}
