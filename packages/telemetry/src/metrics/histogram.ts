/**
 * A histogram of durations. It is used instead of `prom-client`'s histogram so that values can be recorded before that
 * library is loaded.
 */

/** Upper bounds of the buckets in milliseconds. They include the thresholds of Synod's and etcd's alerts. */
const boundsMs = [
  0.1,
  0.25,
  0.5,
  1,
  2.5,
  5,
  10,
  25,
  50,
  100,
  150,
  250,
  500,
  1000,
  2500,
  5000,
  10_000,
  Infinity,
];

/** Counts durations in buckets from 0.1 ms to 10 s. */
export class Histogram {
  readonly #counts = boundsMs.map(() => 0);
  #sumMs = 0;

  /** Records `count` operations that each took `durationMs`. Negative and non-finite durations are ignored. */
  observe(durationMs: number, count = 1): void {
    if (!Number.isFinite(durationMs) || durationMs < 0) return;
    const bucket = boundsMs.findIndex((boundMs) => durationMs <= boundMs);
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + count;
    this.#sumMs += durationMs * count;
  }

  /** Returns the Prometheus series: cumulative buckets, sum and count, in seconds. */
  series(): { suffix: string; labels?: { le: string }; value: number }[] {
    let total = 0;
    const buckets = boundsMs.map((boundMs, bucket) => {
      total += this.#counts[bucket] ?? 0;
      const le = boundMs === Infinity ? '+Inf' : String(boundMs / 1000);
      return { suffix: '_bucket', labels: { le }, value: total };
    });
    return [...buckets, { suffix: '_sum', value: this.#sumMs / 1000 }, { suffix: '_count', value: total }];
  }
}
