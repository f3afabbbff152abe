/** Values of metrics, including histograms, and their format for Prometheus (text format, version 0.0.4). */
import { parseKnown, parseObject } from '@synod/core/toolkit';
import { type MetricDefinition, type MetricName, metricDefinitions } from './definitions.js';

/** The value of one series. `true` is 1, `false` is 0, and `undefined` leaves the series out. */
export type MetricValue = number | boolean | Histogram | undefined;

/**
 * One series of a labelled metric, as a pair of labels and value. The labels are a single label value, or an array of
 * label values in the order of the metric's definition.
 */
export type Sample = readonly [labels: string | readonly string[], value: MetricValue];

/** The current values of some metrics. */
export type MetricValues = { readonly [Name in MetricName]?: MetricValue | Iterable<Sample> };

/** Options of {@link formatMetrics}. */
export interface FormatOptions {
  /** Whether to add the metrics whose names start with `etcd_`. Default `false`. */
  readonly etcdNames?: boolean | undefined;
}

/** The `Content-Type` of formatted metrics. */
export const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * Returns the body of a response to Prometheus. Metrics without a value are left out; samples with equal labels are
 * summed.
 */
export async function formatMetrics(values: MetricValues, options: FormatOptions = {}): Promise<string> {
  const { etcdNames = false } = parseKnown(options, 'options', ['etcdNames']);
  parseObject(values, 'values');
  const families = Object.entries(metricDefinitions).flatMap(([name, definition]) => {
    const value: MetricValues[MetricName] = Reflect.get(values, name);
    const samples: Sample[] =
      typeof value === 'object' && Symbol.iterator in value ? [...value] : [[[], value]];
    const labels = definition.labels.map((label) => (label === 'peer' ? 'To' : label));
    return [
      familyOf(name, definition, samples),
      ...definition.etcd.map((alias) => familyOf(alias, { ...definition, labels }, samples)),
    ];
  });
  const wanted = families.filter(
    ({ name, series }) => series.size > 0 && (etcdNames || !name.startsWith('etcd_')),
  );
  return wanted
    .map(({ name, type, help, series }) => {
      const lines = [...series].map(([key, value]) => `${key} ${value === Infinity ? '+Inf' : value}\n`);
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`;
    })
    .join('\n');
}

/** Returns a metric with the value of each series, by its name and labels. */
function familyOf(name: string, { type, help, labels }: MetricDefinition, samples: readonly Sample[]) {
  const series = new Map<string, number>();
  for (const [labelValues, sample] of samples) {
    if (sample === undefined) continue;
    const pairs = labels.map((label, at) => `${label}="${escapeLabel([labelValues].flat()[at] ?? '')}"`);
    const parts: ReturnType<Histogram['series']> =
      typeof sample === 'object' ? sample.series() : [{ suffix: '', value: Number(sample) }];
    for (const { suffix, labels: bucket, value } of parts) {
      const all = bucket === undefined ? pairs : [...pairs, `le="${bucket.le}"`];
      const key = name + suffix + (all.length === 0 ? '' : `{${all.join(',')}}`);
      series.set(key, (series.get(key) ?? 0) + value);
    }
  }
  return { name, type, help, series };
}

function escapeLabel(value: string): string {
  return String(value).replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
}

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
