/** Judges, summarizes and formats measurements. The log and the findings use the same thresholds for a fault. */
import { formatBytes, formatDuration } from '@synod/node/internal';
import type { Delay, DiskSignals } from '../documents/explain-documents.js';

export { formatBytes, formatDuration };

/** The limits. Times are in milliseconds. */
export const limits = {
  /** Time without an answer after which a peer counts as silent. It corresponds to two missed pings. */
  silentMs: 2_500,
  /** Median sync time above which a disk counts as slow: a tenth of the default election timeout. */
  syncMs: 50,
  /** Duration above which a single request or sync counts as slow. */
  requestMs: 250,
  /** Time without progress after which a disk or the commit index counts as blocked. */
  blockedMs: 2_000,
  roundTripMs: 150,
  loss: 0.3,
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

/** What a process did while its timers were late. */
export const delays: Readonly<Record<Delay, string>> = {
  busy: 'was busy',
  starved: 'got too little CPU time',
  throttled: 'was throttled by its CPU limit',
  paging: 'waited for memory pages from the disk',
  stopped: 'did not run',
};

/** Returns whether writes to a disk are slow or blocked. */
export function isSlow({ syncMs = 0, blockedMs }: DiskSignals): boolean {
  return syncMs > limits.syncMs || blockedMs > limits.blockedMs;
}

/** Returns whether less than 5 % and less than 1 GiB of a disk are free. */
export function isFilling({ freeBytes = 0, totalBytes = 0 }: DiskSignals): boolean {
  return freeBytes < Math.min(totalBytes / 20, 2 ** 30);
}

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

/** Describes the speed of a disk. */
export function describeSync({ syncMs = 0, blockedMs }: DiskSignals): string {
  return blockedMs > limits.blockedMs
    ? `no write has become durable for ${formatDuration(blockedMs)}`
    : `a sync takes ${formatDuration(syncMs)}`;
}

/** Describes the free space of a disk. */
export function describeSpace({ freeBytes = 0, totalBytes = 0 }: DiskSignals): string {
  return `${formatBytes(freeBytes)} of ${formatBytes(totalBytes)} are free`;
}

/** Describes a jump of the wall clock. */
export function describeStep(stepMs: number): string {
  return `the clock jumped ${formatDuration(stepMs)} ${stepMs > 0 ? 'forwards' : 'backwards'}`;
}
