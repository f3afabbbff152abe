/**
 * Status, Prometheus metrics, diagnosis, recordings and traces for a node. A {@link NodeObserver} collects them, and
 * `@synod/etcd-server/http` serves them. The meters also work without an observer.
 *
 * @packageDocumentation
 * @mergeModuleWith <project>
 */
export type * from './documents/diagnosis-codes.js';
export type * from './documents/explain-documents.js';
export type * from './documents/status-documents.js';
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
export {
  type Download,
  NodeObserver,
  type ObserverOptions,
  type RecordingRange,
  type StatusDetail,
} from './node-observer.js';
export type { RecordOptions } from './recording/recording-files.js';
