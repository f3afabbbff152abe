/**
 * Replicated state in one call: define commands as plain functions on plain data, open a node on each machine, and call
 * the commands from any of them. Each call is executed exactly once, in the same order on all nodes, and survives the
 * failure of a minority.
 *
 * @example A counter on three nodes.
 * ```ts
 * import { machine, open } from 'synod';
 *
 * const counter = machine({
 *   initial: { total: 0 },
 *   commands: {
 *     add: (state, amount: number) => (state.total += amount),
 *   },
 * });
 * const peers = { n1: 'ws://10.0.0.1:7000', n2: 'ws://10.0.0.2:7000', n3: 'ws://10.0.0.3:7000' };
 * const node = await open({ machine: counter, id: 'n1', directory: 'data', peers, token });
 * await node.commands.add(5); // 5
 * await node.read((state) => state.total); // 5
 * ```
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */
export type { ClusterMember, MemberOptions, NodeEvent } from '@synod/node';
export type { Timing } from '@synod/node/system';
export type {
  ExplainDocument,
  HandlerOptions,
  Members,
  MonitoringOptions,
  NodeStatusDocument,
  RecordingRange,
  RecordOptions,
  RequestHandler,
} from '@synod/telemetry';
export {
  type BackupInfo,
  type RestoredCluster,
  type RestoreOptions,
  restore,
  verifyBackup,
} from './backup.js';
export type { ServeOptions } from './clients/client-server.js';
export {
  CallTimeoutError,
  CommandFailedError,
  InvalidInputError,
  NotDeterministicError,
  StaleError,
} from './errors.js';
export type { EventCursor, EventLog, LoggedEvent } from './machine/event-log.js';
export {
  type CallOptions,
  type Calls,
  type CommandContext,
  type CommandInput,
  type CommandSchemas,
  type HandlerContext,
  type LogLine,
  type Machine,
  type MachineDefinition,
  machine,
  type Result,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
  type TimerContext,
  type TimerHandlers,
} from './machine/machine.js';
export type {
  EventOptions,
  Leadership,
  LeaderTask,
  Node,
  ReadOptions,
  WatchOptions,
} from './node/node.js';
export { type OpenOptions, open } from './open.js';
export { StateAccessError } from './state/draft.js';
export { PlainDataError } from './state/plain-data.js';
