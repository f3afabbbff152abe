/** Formats metrics for Prometheus (text format, version 0.0.4). */
import type { HttpAnswer } from './http-server.js';

/** One value with its labels. */
export interface MetricSample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

/** One metric. */
export interface Metric {
  /** Name. The name of a counter ends with `_total`. */
  readonly name: string;
  /** Type: the value of a `counter` never decreases. */
  readonly type: 'counter' | 'gauge';
  /** Description. */
  readonly help: string;
  /** The values. */
  readonly samples: readonly MetricSample[];
}

/**
 * Creates a metric with one sample for each entry of a record.
 *
 * @param metric - The metric without samples.
 * @param label - Name of the label.
 * @param values - Values by label value.
 */
export function byLabel(
  metric: Omit<Metric, 'samples'>,
  label: string,
  values: Readonly<Record<string, number>>,
): Metric {
  const samples = Object.entries(values).map(([name, value]) => ({ labels: { [label]: name }, value }));
  return { ...metric, samples };
}

/**
 * Returns a response with metrics.
 *
 * @param metrics - The metrics. Those without samples are left out.
 */
export async function metricsAnswer(metrics: readonly Metric[]): Promise<HttpAnswer> {
  // Imported at the first request, so that it does not delay the start of a node.
  const { Counter, Gauge, Registry } = await import('prom-client');
  // The components keep their own counters, so each request fills a new registry.
  const registry = new Registry();
  for (const { name, type, help, samples } of metrics) {
    if (samples.length === 0) continue;
    const labelNames = samples.flatMap(({ labels = {} }) => Object.keys(labels));
    const options = { name, help, labelNames: [...new Set(labelNames)], registers: [registry] };
    const metric = type === 'counter' ? new Counter(options) : new Gauge(options);
    for (const { labels = {}, value } of samples) metric.inc(labels, value);
  }
  const headers = { 'content-type': registry.contentType, 'cache-control': 'no-store' };
  return { status: 200, headers, body: await registry.metrics() };
}
