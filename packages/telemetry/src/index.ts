/**
 * Prometheus metrics of replicas and their process.
 *
 * @packageDocumentation
 * @mergeModuleWith <project>
 */
export { type MetricDefinition, type MetricName, metricDefinitions } from './metrics/definitions.js';
export {
  type FormatOptions,
  formatMetrics,
  Histogram,
  type MetricValue,
  type MetricValues,
  metricsContentType,
  type Sample,
} from './metrics/format.js';
export { ProcessMeter } from './metrics/process-meter.js';
export { ReplicaMeter } from './metrics/replica-meter.js';
