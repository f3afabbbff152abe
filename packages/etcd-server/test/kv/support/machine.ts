/** A state machine that assigns log indexes itself, for tests. */
import { ByteWriter, decodeUtf8 } from '@synod/core';
import {
  type ByteSource,
  encodeTransaction,
  type KeyRange,
  type KvOptions,
  type KvResult,
  KvStateMachine,
  type PutOperation,
  readTransaction,
  type Transaction,
  type TransactionResult,
} from '../../../src/kv/index.js';
import { encodeDeleteRange, encodePut } from './encoders.js';

/** Applies commands at ascending indexes. */
export class TestStore {
  readonly machine: KvStateMachine;
  #index = 0;

  constructor(options: KvOptions = {}) {
    this.machine = new KvStateMachine(options);
  }

  apply(command: Uint8Array): KvResult {
    return this.machine.apply(++this.#index, command);
  }

  put(key: ByteSource, value: ByteSource, more: Partial<PutOperation> = {}): TransactionResult {
    return readTransaction(this.apply(encodePut({ key, value, ...more })));
  }

  delete(range: KeyRange): TransactionResult {
    return readTransaction(this.apply(encodeDeleteRange(range)));
  }

  transact(transaction: Transaction): TransactionResult {
    return readTransaction(this.apply(encodeTransaction(transaction)));
  }

  /** Returns value, createRevision, modRevision and version of a key. */
  show(key: ByteSource): Shown | undefined {
    const kv = this.machine.get(key);
    if (kv === undefined) return undefined;
    return [decodeUtf8(kv.value), kv.createRevision, kv.modRevision, kv.version];
  }
}

/** Value, createRevision, modRevision and version of a key. */
export type Shown = [value: string, createRevision: number, modRevision: number, version: number];

/** Concatenates chunks. */
export function joined(chunks: Iterable<Uint8Array>): Uint8Array {
  const writer = new ByteWriter();
  for (const chunk of chunks) writer.raw(chunk);
  return writer.copy();
}

/** Restores a snapshot in chunks of the given size. */
export function restoreFrom(machine: KvStateMachine, bytes: Uint8Array, chunkBytes = 1000): void {
  const restore = machine.restore();
  for (let start = 0; start < bytes.length; start += chunkBytes) {
    restore.write(bytes.slice(start, start + chunkBytes));
  }
  restore.finish();
}
