/** Decides whether one part of the time of requests has grown. All parts are judged in this one way. */
import type { Part, Wait } from '../documents/explain-documents.js';
import { limits, median } from './quantities.js';

/** The waits that ended within one second. */
interface Second {
  readonly atMs: number;
  count: number;
  totalMs: number;
  longestMs: number;
}

/** By part: the mean wait above which a second is slow, and the single wait that is a spike, in milliseconds. */
const thresholds: Readonly<Record<Part, readonly [meanMs: number, spikeMs: number]>> = {
  eventLoop: [30, 300],
  threadPool: [40, 300],
  disk: [50, 300],
  network: [150, 180],
  quorum: [250, 1_000],
  apply: [150, 1_000],
  request: [200, 1_000],
};
/** A network is also slow above this time and this multiple of its best, because distances differ. */
const slowdown = { ms: 40, factor: 10 };
/** The single wait, and the mean of one second, that callers notice in any part. Neither is a growth yet. */
const noticed = { ms: 400, meanMs: 200, keptMs: 30_000 };
const keptMs = 60_000;
/** Number of the latest seconds with waits, of which most must be slow. */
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
    // Less than a second, so that two measurements of a timer that fires each second are not combined.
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
    return { growth: { ageMs: nowMs - this.#grownAtMs, isSteady, longestMs, bestMs: this.#bestMs }, ...wait };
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
    const [limitMs] = thresholds[this.#part];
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

function meanOf({ totalMs, count }: Second): number {
  return totalMs / count;
}

/** Returns whether another such second is to be expected: the next is not overdue by half of their mean distance. */
function isDue(seconds: readonly Second[], nowMs: number): boolean {
  const firstMs = seconds[0]?.atMs ?? 0;
  const lastMs = seconds.at(-1)?.atMs ?? 0;
  return nowMs - lastMs < Math.max(limits.recentMs, (1.5 * (lastMs - firstMs)) / (seconds.length - 1));
}
