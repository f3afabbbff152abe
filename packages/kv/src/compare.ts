/**
 * Evaluates compares like etcd (Compare in rpc.proto): with a range, the condition must be true for all keys. The
 * version, revisions and lease of an absent key count as 0.
 */
import { compareBytes, unreachable } from '@synod/core';
import { intervalOf, isOneKey } from './key-range.js';
import { textOf } from './key-text.js';
import type { KeyValue } from './key-value.js';
import type { Compare, CompareResult, NumberCompare } from './transaction.js';
import type { KeyView } from './versions/versioned-keys.js';

/** Returns whether a compare is true for the keys in a view. */
export function isTrue(keys: KeyView, compare: Compare<Uint8Array>): boolean {
  if (isOneKey(compare)) return isTrueFor(keys.get(textOf(compare.key)), compare);
  const interval = intervalOf(compare);
  // If the range contains no keys, compare an absent key instead, like etcd.
  if (keys.count(interval) === 0) return isTrueFor(undefined, compare);
  let all = true;
  keys.visit(interval, (kv) => {
    all = isTrueFor(kv, compare);
    return all;
  });
  return all;
}

function isTrueFor(kv: KeyValue | undefined, compare: Compare<Uint8Array>): boolean {
  if (compare.target === 'lease') return isResult(Number((kv?.lease ?? 0n) - compare.value), compare.result);
  if (compare.target !== 'value')
    return isResult(numberOf(kv, compare.target) - compare.value, compare.result);
  return kv !== undefined && isResult(compareBytes(kv.value, compare.value), compare.result);
}

function numberOf(kv: KeyValue | undefined, target: NumberCompare['target']): number {
  return kv === undefined ? 0 : kv[target];
}

function isResult(difference: number, result: CompareResult): boolean {
  switch (result) {
    case 'equal':
      return difference === 0;
    case 'greater':
      return difference > 0;
    case 'less':
      return difference < 0;
    case 'not-equal':
      return difference !== 0;
    default:
      return unreachable(result);
  }
}
