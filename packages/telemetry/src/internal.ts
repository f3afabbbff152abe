/**
 * Parts that the program `synod` shares with the observer of a node: events, log lines, traffic and recordings. They are not
 * meant for applications, and may change in any minor version.
 *
 * @packageDocumentation
 */
export type * from './documents/key-documents.js';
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
  logLevels,
  logLineOf,
  noticeInLine,
  noticeOf,
} from './events/log-lines.js';
export * from './events/log-tail.js';
export { lostDiskExitCode } from './explain/advice.js';
export type { Observation } from './explain/cluster-view.js';
export { explainer } from './explain/observe-cluster.js';
export { serverMetrics } from './metrics/node-metrics.js';
export { NodeRecording, type RecordingEvent } from './recording/node-recording.js';
export {
  type RecordingFile,
  RecordingFiles,
  readFiles,
  recordingExtension,
} from './recording/recording-files.js';
export { detailOf, type Occurrences } from './signals/occurrences.js';
export { formatAmount, formatBytes, formatDuration } from './signals/quantities.js';
export * from './signals/recent-traffic.js';
export type { StalledWork } from './signals/stalled-work.js';
