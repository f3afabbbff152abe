/** What clients observed under faults, and the checks of it. Each check returns the violations that it finds. */
import { isDeepStrictEqual } from 'node:util';
import {
  checkHistory,
  type KeyValueInput,
  type KeyValueOutput,
  keyValue,
  type Operation,
} from '@synod/linearizability';

/** A change of a key. The value of a deletion is `null`. */
export interface Change {
  readonly revision: number;
  readonly key: string;
  readonly value: string | null;
}

/** Times of a lease, on the monotonic clock of the clients. */
export interface LeaseTimes {
  /** The TTL after the last successful grant or renewal was sent. */
  promisedUntilMs: number;
  /** When a watch or a renewal first showed that it had expired. */
  expiredAtMs?: number;
}

/** Prefix of the counter that a lock protects. Its value is the count and the fencing token of the writer. */
export const counterPrefix = 'counter/';

/** Checks that the operations on keys are linearizable. */
export function checkOperations(operations: readonly Operation<KeyValueInput, KeyValueOutput>[]): string[] {
  const { verdict, failure } = checkHistory(keyValue(), operations, { stepsMax: 1e8 });
  return verdict === 'linearizable'
    ? []
    : [`the verdict is "${verdict}" at ${JSON.stringify(failure?.operation)}`];
}

/**
 * Checks that watches of all keys reported the same changes, each once and in order, including every acknowledged one.
 * Each revision has exactly one change, because no transaction and no lease of the workload has two keys.
 */
export function checkWatches(
  watches: readonly (readonly Change[])[],
  acknowledged: readonly Change[],
): string[] {
  const firstRevision = 2;
  return watches.flatMap((changes, number) => {
    const found = {
      'is out of sequence': changes.find(({ revision }, position) => revision !== firstRevision + position),
      'differs from the first watch': changes.find(
        (change, position) => !isDeepStrictEqual(change, watches[0]?.[position]),
      ),
      'lacks an acknowledged write': acknowledged.find(
        (write) => !isDeepStrictEqual(write, changes[write.revision - firstRevision]),
      ),
    };
    return Object.entries(found).flatMap(([problem, change]) =>
      change ? [`watch ${number} ${problem} at ${JSON.stringify(change)}`] : [],
    );
  });
}

/** Checks that no write was applied twice. Clients never write a value twice, except the empty one. */
export function checkAppliedOnce(changes: readonly Change[]): string[] {
  const writes = changes
    .filter(({ value }) => value)
    .map(({ key, value }) => `${key}=${value}`)
    .sort();
  return writes
    .filter((write, position) => write === writes[position - 1])
    .map((write) => `${write} was applied twice`);
}

/** Checks that every lease expired, but none early. */
export function checkLeases(leases: ReadonlyMap<string, LeaseTimes>): string[] {
  return [...leases].flatMap(([key, { promisedUntilMs, expiredAtMs }]) => {
    if (expiredAtMs === undefined) return [`${key} never expired`];
    return expiredAtMs < promisedUntilMs ? [`${key} expired ${promisedUntilMs - expiredAtMs} ms early`] : [];
  });
}

/** Checks that only the owner of a lock's oldest key wrote to its counter, and that no increment was lost. */
export function checkLock(name: string, changes: readonly Change[]): string[] {
  const violations: string[] = [];
  const tokens = new Map<string, number>();
  let previous = 0;
  for (const { key, value, revision } of changes) {
    if (key.startsWith(name)) {
      if (value === null) tokens.delete(key);
      else if (tokens.has(key)) violations.push(`${key} was acquired twice at revision ${revision}`);
      else tokens.set(key, revision);
    } else if (key === counterPrefix + name) {
      const [count = 0, token] = String(value).split(' ').map(Number);
      const [holder] = tokens.values();
      if (token !== holder) violations.push(`token ${token} wrote while ${holder} held ${name}`);
      if (count !== previous + 1) violations.push(`${key} went from ${previous} to ${count}`);
      previous = count;
    }
  }
  return violations;
}
