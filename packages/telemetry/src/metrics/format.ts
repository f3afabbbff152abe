/** Formats metrics for Prometheus (text format, version 0.0.4). */
import { type MetricDefinition, type MetricName, metricDefinitions } from './definitions.js';
import type { Histogram } from './histogram.js';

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
  readonly etcdNames?: boolean;
}

/** The `Content-Type` of formatted metrics. */
export const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * Returns the body of a response to Prometheus. Metrics without a value are left out; samples with equal labels are
 * summed.
 */
export async function formatMetrics(
  values: MetricValues,
  { etcdNames = false }: FormatOptions = {},
): Promise<string> {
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
    ({ name, values }) => values.length > 0 && (etcdNames || !name.startsWith('etcd_')),
  );
  // Imported here, so that loading the library does not delay the start of a process.
  const { AggregatorRegistry } = await import('prom-client');
  return await AggregatorRegistry.aggregate([wanted]).metrics();
}

/** Returns a metric in the JSON form of `prom-client`. */
function familyOf(
  name: string,
  { type, help, labels: labelNames }: MetricDefinition,
  samples: readonly Sample[],
) {
  const values = samples.flatMap(([labelValues, value]) => {
    if (value === undefined) return [];
    const labels = Object.fromEntries(labelNames.map((label, at) => [label, [labelValues].flat()[at] ?? '']));
    if (typeof value !== 'object') return { metricName: name, labels, value: Number(value) };
    return value.series().map((series) => ({
      metricName: name + series.suffix,
      labels: { ...labels, ...series.labels },
      value: series.value,
    }));
  });
  return { name, type, help, values, aggregator: 'sum' };
}
