/** Thresholds at which a signal counts as a fault. The log and the findings use the same thresholds. */
import type { DiskSignals, TrafficSignals } from '../rest/explain-documents.js';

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
