/** Keys and entries for tests. */
import { decodeUtf8 } from '@synod/core';
import type { KeyValue } from '../../../src/kv/index.js';

/** Returns the keys of entries as strings. */
export function keysOf(entries: Iterable<KeyValue>): string[] {
  return Array.from(entries, (kv) => decodeUtf8(kv.key));
}
