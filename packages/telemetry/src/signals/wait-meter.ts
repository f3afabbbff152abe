/**
 * Detects when one part of the request latency, such as the wait for the disk or the network, has grown. Waits are
 * grouped by second. The result has the field `growth` if the mean wait was high in most recent seconds, if spikes
 * (single long waits) keep recurring, or after one very long wait.
 */
import type { Part, Wait } from '../documents/explain-documents.js';
import { limits, median } from './quantities.js';

/** The waits that ended within one second. */
interface Second {
  readonly atMs: number;
  count: number;
  totalMs: number;
  longestMs: number;
}

/** For each part: a second is slow if its mean wait exceeds `meanMs`, and a wait above `spikeMs` is a spike. */
const thresholds: Readonly<Record<Part, readonly [meanMs: number, spikeMs: number]>> = {
  eventLoop: [30, 300],
  threadPool: [40, 300],
  disk: [50, 300],
  network: [150, 180],
  quorum: [250, 1_000],
  apply: [150, 1_000],
  request: [200, 1_000],
};
/**
 * Normal latency differs between networks. A network therefore also counts as slow if its mean wait exceeds both `ms`
 * and `factor` times the lowest typical wait measured on it (`#bestMs`).
 */
const slowdown = { ms: 40, factor: 10 };
/**
 * Thresholds for delays that clients notice: a single wait above `ms`, or a second with a mean wait above `meanMs`. The
 * result shows the latest such delay in its field `spike` for `keptMs`, even if it happened only once.
 */
const noticed = { ms: 400, meanMs: 200, keptMs: 30_000 };
const keptMs = 60_000;
/** Number of recent seconds that are checked for a steady slowdown. Seconds without waits do not count. */
const secondsJudged = 7;

/** The waits for one part in the last minute. Times come from `performance.now()`. */
export class WaitMeter {
  readonly #part: Part;
  readonly #seconds: Second[] = [];
  #bestMs: number | undefined;
  #grownAtMs: number | undefined;

  constructor(part: Part) {
    this.#part = part;
  }

  /** Records a wait that has ended, or for how long one has lasted so far. */
  add(ms: number, nowMs = performance.now()): void {
    const last = this.#seconds.at(-1);
    // Start a new `Second` after 900 ms, not 1000, so that two samples from a one-second timer stay separate.
    if (last === undefined || nowMs - last.atMs > 900) {
      this.#forget(nowMs);
      this.#seconds.push({ atMs: nowMs, count: 1, totalMs: ms, longestMs: ms });
      return;
    }
    last.count++;
    last.totalMs += ms;
    last.longestMs = Math.max(last.longestMs, ms);
  }

  /** Returns the measurement; `undefined` if nothing has waited for this part in the last minute. */
  document(nowMs = performance.now()): Wait | undefined {
    this.#forget(nowMs);
    const latest = this.#seconds.slice(-secondsJudged);
    const ms = median(latest.map(meanOf)) ?? 0;
    if (latest.length === secondsJudged) this.#bestMs = Math.min(this.#bestMs ?? ms, ms);
    const limitMs = this.#limitMs();
    const slow = latest.filter((second) => meanOf(second) > limitMs);
    const isSteady = ms > limitMs && slow.length >= limits.repeats && isDue(slow, nowMs);
    const evidence = isSteady ? slow : this.#spikes(nowMs);
    const [first] = evidence;
    this.#grownAtMs = first && (this.#grownAtMs ?? first.atMs - first.longestMs);
    const wait = { ms, spike: this.#lastSpike(nowMs) };
    if (this.#grownAtMs === undefined) return latest.length === 0 ? undefined : wait;
    const longestMs = Math.max(...evidence.map((second) => second.longestMs));
    const lastAgeMs = nowMs - (evidence.at(-1)?.atMs ?? nowMs);
    return {
      growth: { ageMs: nowMs - this.#grownAtMs, lastAgeMs, isSteady, longestMs, bestMs: this.#bestMs },
      ...wait,
    };
  }

  #lastSpike(nowMs: number): Wait['spike'] {
    const last = this.#seconds
      .filter((second) => second.longestMs > noticed.ms || meanOf(second) > noticed.meanMs)
      .at(-1);
    return last && nowMs - last.atMs < noticed.keptMs
      ? { ms: last.longestMs, ageMs: nowMs - last.atMs }
      : undefined;
  }

  #limitMs(): number {
    const limitMs = slowMeanMs(this.#part);
    if (this.#part !== 'network' || this.#bestMs === undefined) return limitMs;
    return Math.min(limitMs, Math.max(slowdown.ms, slowdown.factor * this.#bestMs));
  }

  /** Returns the spikes if they keep coming back, or else a recent wait that has lasted for several seconds. */
  #spikes(nowMs: number): readonly Second[] {
    const [, spikeMs] = thresholds[this.#part];
    const spikes = this.#seconds.filter(({ longestMs }) => longestMs > spikeMs);
    if (spikes.length >= limits.repeats && isDue(spikes, nowMs)) return spikes;
    return spikes.filter(
      ({ atMs, longestMs }) => longestMs > limits.blockedMs && nowMs - atMs < limits.recentMs,
    );
  }

  #forget(nowMs: number): void {
    while (nowMs - (this.#seconds[0]?.atMs ?? nowMs) > keptMs) this.#seconds.shift();
  }
}

/** Returns the mean wait above which a part counts as slow, in milliseconds. */
export function slowMeanMs(part: Part): number {
  return thresholds[part][0];
}

function meanOf({ totalMs, count }: Second): number {
  return totalMs / count;
}

/**
 * Returns whether the given slow seconds are still recurring. They stop counting as recurring once the time since the
 * last one reaches both `limits.recentMs` and 1.5 times their mean interval.
 */
function isDue(seconds: readonly Second[], nowMs: number): boolean {
  const firstMs = seconds[0]?.atMs ?? 0;
  const lastMs = seconds.at(-1)?.atMs ?? 0;
  return nowMs - lastMs < Math.max(limits.recentMs, (1.5 * (lastMs - firstMs)) / (seconds.length - 1));
}
