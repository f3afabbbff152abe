/** Thresholds for faults, shared by the log and the diagnosis, and helpers that summarize and format measurements. */
import { formatBytes, formatDuration } from '@synod/node/internal';

export { formatBytes, formatDuration };

/** The limits. Times are in milliseconds. */
export const limits = {
  /** Time without an answer after which a peer counts as silent. It corresponds to two missed pings. */
  silentMs: 2_500,
  /** A symptom, such as a second with slow writes, counts as repeated once it is seen this many times. */
  repeats: 3,
  /** A wait longer than this indicates a fault even if it happens only once. */
  blockedMs: 3_000,
  /** An event loop that is busy for more than this share of the time counts as nearly saturated. */
  occupied: 0.7,
  /** Time for which a node may be away after an orderly shutdown. */
  restartMs: 30_000,
  /** Time that a new member has for its first connection, and to become a voter. */
  firstContactMs: 20_000,
  /** Grace period after a node starts, in which it may lag behind or be configured differently from its peers. */
  deployMs: 120_000,
  clockMs: 250,
  /** Length of a process pause that counts as a stall. It equals the default election timeout. */
  stallMs: 500,
  lagEntries: 5_000,
  /** Time for which a stall or a refusal counts as current. */
  recentMs: 10_000,
  /** Time after a failed request until a cluster counts as healthy again. */
  recoveryMs: 120_000,
  /** Time for which events are remembered. */
  memoryMs: 300_000,
} as const;

/** Returns the lower median; `undefined` for an empty list. */
export function median(values: readonly number[]): number | undefined {
  return [...values].sort((left, right) => left - right)[(values.length - 1) >> 1];
}

/** Formats a count with its noun, such as `1 key` or `2 keys`. */
export function formatAmount(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** Formats a share from 0 to 1, such as `25 %`. */
export function formatShare(share: number): string {
  return `${Math.round(100 * share)} %`;
}

/** Formats a list, such as `n1, n2 and n3`. */
export function formatList(items: readonly string[]): string {
  return items.length < 2 ? items.join() : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}

/** Returns the different items, sorted. */
export function distinct(items: readonly string[]): string[] {
  return [...new Set(items)].sort();
}
