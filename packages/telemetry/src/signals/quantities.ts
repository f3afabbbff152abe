/** Judges, summarizes and formats measurements. The log and the findings use the same thresholds for a fault. */
import type { DiskSignals, TrafficSignals } from '../documents/explain-documents.js';

/** The limits. Times are in milliseconds. */
export const limits = {
  /** Time without an answer after which a peer counts as silent. It corresponds to two missed pings. */
  silentMs: 2_500,
  /** Sync time above which a disk counts as slow: a fifth of the default election timeout. */
  syncMs: 100,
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
} as const;

/** Returns whether writes to a disk are slow or blocked. */
export function isSlow({ syncMs = 0, blockedMs }: DiskSignals): boolean {
  return syncMs > limits.syncMs || blockedMs > limits.blockedMs;
}

/** Returns whether less than 5 % and less than 1 GiB of a disk are free. */
export function isFilling({ freeBytes = 0, totalBytes = 0 }: DiskSignals): boolean {
  return freeBytes < Math.min(totalBytes / 20, 2 ** 30);
}

/** Returns the current refusals that are due to overload. */
export function overloadOf({ refusals }: TrafficSignals): TrafficSignals['refusals'] {
  return refusals.filter(
    ({ code, ageMs }) =>
      ageMs < limits.recentMs && (code === 'OVERLOADED' || code === 'CONNECTIONS_EXHAUSTED'),
  );
}

/** Returns the lower median; `undefined` for an empty list. */
export function median(values: readonly number[]): number | undefined {
  return [...values].sort((left, right) => left - right)[(values.length - 1) >> 1];
}

/** Formats the absolute value of a time in milliseconds, such as `380 ms` or `1.5 h`. */
export function formatDuration(signedMs: number): string {
  return inUnits(Math.abs(signedMs), { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 }, 'ms');
}

/** Formats a number of bytes, such as `1.5 GiB`. */
export function formatBytes(bytes: number): string {
  return inUnits(bytes, { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 }, 'bytes');
}

/** Formats a count with its noun, such as `1 key` or `2 keys`. */
export function formatAmount(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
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

function inUnits(value: number, units: Readonly<Record<string, number>>, smallest: string): string {
  const [unit, size] = Object.entries(units).find(([, each]) => value >= each * 0.995) ?? [smallest, 1];
  return `${Number((value / size).toFixed(value < 10 * size ? 1 : 0))} ${unit}`;
}
