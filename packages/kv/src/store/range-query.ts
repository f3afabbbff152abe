/** Executes range requests like etcd (RangeRequest): selects the range, then filters, sorts and applies the limit. */
import { compareBytes, InvalidArgumentError } from '@synod/core';
import { unreachable } from '@synod/core/internal';
import { sortTargets } from '../commands/command-format.js';
import type { RangeResponse } from '../commands/result.js';
import type { RangeRequest, RangeSort, SortTarget } from '../commands/transaction.js';
import { intervalOf, isOneKey, textOf } from '../key-range.js';
import type { KeyValue } from '../key-value.js';
import type { KeyView } from '../versions/versioned-keys.js';

const emptyValue = new Uint8Array(0);

/** Reads a range from a view. */
export function executeRange(
  keys: KeyView,
  request: RangeRequest<Uint8Array>,
  revision: number,
): RangeResponse {
  const found = isOneKey(request) ? keys.get(textOf(request.key)) : undefined;
  const count = isOneKey(request) ? (found === undefined ? 0 : 1) : keys.count(intervalOf(request));
  if (request.countOnly === true) return { type: 'range', revision, kvs: [], more: false, count };
  const limit = request.limit ?? 0;
  // Read one key more than the limit, to know whether the limit excluded any.
  const countMax = limit === 0 ? Number.POSITIVE_INFINITY : limit + 1;
  const all = isOneKey(request) ? oneOrNone(found, request) : collect(keys, request, countMax);
  const more = limit > 0 && all.length > limit;
  if (more) all.length = limit;
  return {
    type: 'range',
    revision,
    kvs: request.keysOnly === true ? all.map(withoutValue) : all,
    more,
    count,
  };
}

/** Returns whether a request may need to read more keys than its limit, because it sorts or filters. */
export function sortsOrFilters(request: RangeRequest<Uint8Array>): boolean {
  return !isKeyOrder(request.sort ?? {}) || isFiltered(request);
}

/**
 * Applies the defaults of a sort order. Throws for unknown names, which are possible for callers without TypeScript.
 */
export function resolveSort({ target = 'key', order = 'ascending' }: RangeSort): Required<RangeSort> {
  if (!sortTargets.includes(target)) {
    throw new InvalidArgumentError(
      `sort target is ${String(target)}: it must be one of ${sortTargets.join(', ')}`,
    );
  }
  if (order !== 'ascending' && order !== 'descending') {
    throw new InvalidArgumentError(`sort order is ${String(order)}: it must be ascending or descending`);
  }
  return { target, order };
}

function oneOrNone(kv: KeyValue | undefined, request: RangeRequest<Uint8Array>): KeyValue[] {
  return kv !== undefined && matchesFilter(kv, request) ? [kv] : [];
}

function collect(keys: KeyView, request: RangeRequest<Uint8Array>, countMax: number): KeyValue[] {
  const kvs: KeyValue[] = [];
  const filtered = isFiltered(request);
  const order = resolveSort(request.sort ?? {});
  const isSorted = isKeyOrder(order);
  keys.visit(intervalOf(request), (kv) => {
    if (!filtered || matchesFilter(kv, request)) kvs.push(kv);
    if (isSorted) return kvs.length < countMax;
    // Keep only the keys that sort first, so that memory use depends on the limit and not on the size of the range.
    if (kvs.length >= 2 * countMax + 64) {
      sort(kvs, order);
      kvs.length = countMax;
    }
    return true;
  });
  if (!isSorted) sort(kvs, order);
  return kvs;
}

function isKeyOrder({ target = 'key', order = 'ascending' }: RangeSort): boolean {
  return target === 'key' && order === 'ascending';
}

function isFiltered(request: RangeRequest<Uint8Array>): boolean {
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = request;
  return minModRevision + maxModRevision + minCreateRevision + maxCreateRevision > 0;
}

function matchesFilter(kv: KeyValue, request: RangeRequest<Uint8Array>): boolean {
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = request;
  return (
    kv.modRevision >= minModRevision &&
    (maxModRevision === 0 || kv.modRevision <= maxModRevision) &&
    kv.createRevision >= minCreateRevision &&
    (maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision)
  );
}

function sort(kvs: KeyValue[], { target, order }: Required<RangeSort>): void {
  const sign = order === 'ascending' ? 1 : -1;
  kvs.sort((left, right) => sign * compareBy(target, left, right));
}

function compareBy(target: SortTarget, left: KeyValue, right: KeyValue): number {
  switch (target) {
    case 'key':
      return compareBytes(left.key, right.key);
    case 'value':
      return compareBytes(left.value, right.value);
    case 'version':
      return left.version - right.version;
    case 'createRevision':
      return left.createRevision - right.createRevision;
    case 'modRevision':
      return left.modRevision - right.modRevision;
    default:
      return unreachable(target);
  }
}

function withoutValue(kv: KeyValue): KeyValue {
  return { ...kv, value: emptyValue };
}
