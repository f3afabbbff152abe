/**
 * Parts that the program `synod` shares with the observer of a node: routes, errors, events and log lines. They are not
 * meant for applications, and may change in any minor version.
 *
 * @packageDocumentation
 */
export { isServing, readNodeStatus } from './documents/node-status.js';
export * from './events/causes.js';
export * from './events/event-feed.js';
export { isNoteworthy } from './events/frequent-events.js';
export {
  formatJson,
  formatText,
  isEnabled,
  type LogLevel,
  type LogThreshold,
  logLevelRoutes,
  logLevels,
  logLineOf,
  noticeInLine,
  noticeOf,
} from './events/log-lines.js';
export * from './events/log-tail.js';
export { lostDiskExitCode } from './explain/advice.js';
export type { Observation } from './explain/cluster-view.js';
export { explainer } from './explain/observe-cluster.js';
export * from './http/client-access.js';
export type { DownloadLimits } from './http/downloads.js';
export { type BodyBudget, HttpRequest, readTimeoutMs } from './http/http-request.js';
export * from './http/rest-errors.js';
export * from './http/routes.js';
export { serverMetrics } from './metrics/node-metrics.js';
export { descriptorLimit } from './metrics/process-meter.js';
export * from './operator-routes.js';
export { NodeRecording, type RecordingEvent, recordBytesMaxDefault } from './recording/node-recording.js';
export {
  type RecordingFile,
  RecordingFiles,
  recordingExtension,
} from './recording/recording-files.js';
export { parseTokens } from './request-handler.js';
export { formatAmount, formatBytes, formatDuration } from './signals/quantities.js';
export * from './signals/recent-traffic.js';
