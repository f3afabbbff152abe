/**
 * The two clocks in the replicated data, and the rule by which they advance.
 *
 * The *uptime* is roughly the total time during which the cluster has had a leader. It ignores the system time. `now` is
 * the time of day, and follows the leader's system clock. If that clock is behind `now`, nobody can tell whether this
 * clock is wrong or an earlier one was. `now` then advances at half the speed of the uptime. So it neither goes back nor
 * stands still, and the clock catches up with it after twice their difference.
 */

/** A value for each of the two clocks, in milliseconds. */
export interface Stamp {
  /** Time since 1970. */
  readonly nowMs: number;
  /** Total time during which the cluster has had a leader. */
  readonly uptimeMs: number;
}

/** Returns the `now` that follows the recorded time when the leader's clocks show `stamp`. */
export function nowAt({ nowMs, uptimeMs }: Stamp, stamp: Stamp): number {
  const elapsedMs = Math.max(0, stamp.uptimeMs - uptimeMs);
  const staysAhead = nowMs + Math.floor(elapsedMs / 2) > stamp.nowMs;
  // Carries over the millisecond that the previous step has rounded off, so that steps of 1 ms add up. With a right
  // clock, that could put `now` a millisecond ahead of it.
  const carriedMs = staysAhead ? uptimeMs % 2 : 0;
  return Math.max(stamp.nowMs, nowMs + Math.floor((elapsedMs + carriedMs) / 2));
}

/** Returns the uptime by which `now` reaches `timeMs`, even if the leader's system clock stays behind. */
export function latestUptimeOf(timeMs: number, { nowMs, uptimeMs }: Stamp): number {
  return uptimeMs + 2 * (timeMs - nowMs);
}
