/**
 * A replicated key-value store with etcd's semantics, as a state machine for any Synod engine. Keys and values are
 * binary, keys are sorted byte-wise, and every change gets a revision. Supports transactions with conditions, range
 * queries, reads of past revisions, compaction and leases. Uses no clock and no I/O; `@synod/etcd-server/lmdb` can
 * keep the values in a file.
 *
 * @example On one machine, without a cluster.
 * ```ts
 * import { encodePut, KvStateMachine, readPut } from '@synod/etcd-server/kv';
 *
 * const machine = new KvStateMachine();
 * const result = machine.apply(1, encodePut({ key: 'colour', value: 'green' }));
 * readPut(result).revision; // 2
 * machine.get('colour')?.version; // 1
 * ```
 *
 * @module kv
 * @packageDocumentation
 */
export { encodeDeleteRange, encodePut, encodeTransaction } from './commands/command.js';
export { type CommandTag, encodeTagged, nestingDepthMax } from './commands/command-format.js';
export { type Command, decodeCommand } from './commands/command-reader.js';
export {
  type Alarm,
  type ControlCommand,
  encodeCheckpointLeases,
  encodeCompact,
  encodeGrantLease,
  encodeRevokeLease,
  encodeSetAlarm,
  encodeSetHistoryLimit,
  encodeSetMetadata,
  type Lease,
  type LeaseCheckpoint,
  type MetadataEntry,
} from './commands/control-command.js';
export type { RefusalCode } from './commands/refusal.js';
export * from './commands/result.js';
export type * from './commands/transaction.js';
export {
  intervalOf,
  type KeyInterval,
  type KeyText,
  prefixRangeEnd,
  textOf as keyText,
} from './key-range.js';
export type { ByteSource, Change, DeleteChange, KeyValue, PutChange, RevisionChanges } from './key-value.js';
export type { KvQueries, RevisionHash } from './kv-queries.js';
export {
  type KvListener,
  type KvOptions,
  KvStateMachine,
  type KvStats,
} from './kv-state-machine.js';
export { kvLimits } from './limits.js';
export type { KvContents } from './store/store-builder.js';
export type { Block, BlockStore } from './versions/segment.js';
