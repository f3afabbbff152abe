/**
 * A replicated key-value store with etcd's semantics, as a state machine for any Synod engine. Keys and values are
 * binary, keys are sorted byte-wise, and every change gets a revision. Supports transactions with conditions, range
 * queries, reads of past revisions, compaction, leases, and client sessions in which a retried command is applied only
 * once. Uses no clock and no I/O; `@synod/kv/lmdb` can keep the values in a file.
 *
 * @example On one machine, without a cluster.
 * ```ts
 * import { encodePut, KvStateMachine, readPut } from '@synod/kv';
 *
 * const machine = new KvStateMachine();
 * const result = machine.apply(1, encodePut({ key: 'colour', value: 'green' }));
 * readPut(result).revision; // 2
 * machine.get('colour')?.version; // 1
 * ```
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */
export {
  type CompareAndSetRequest,
  decodeCommand,
  encodeCloseSession,
  encodeCompareAndSet,
  encodeDeleteRange,
  encodeOpenSession,
  encodePut,
  encodeTransaction,
} from './command.js';
export { nestingDepthMax } from './command-format.js';
export type { Command } from './command-reader.js';
export { type CommandTag, encodeTagged } from './command-tag.js';
export {
  type Alarm,
  type ControlCommand,
  encodeCompact,
  encodeGrantLease,
  encodeRevokeLease,
  encodeSetAlarm,
  encodeSetHistoryLimit,
  encodeSetMetadata,
  type Lease,
  type MetadataEntry,
} from './control-command.js';
export { intervalOf, type KeyInterval, prefixRangeEnd } from './key-range.js';
export { type KeyText, textOf as keyText } from './key-text.js';
export type { ByteSource, Change, DeleteChange, KeyValue, PutChange, RevisionChanges } from './key-value.js';
export {
  type KvListener,
  type KvOptions,
  KvStateMachine,
  type KvStats,
  type RevisionHash,
} from './kv-state-machine.js';
export { defaultKvLimits, type KvLimits, LimitsDifferError, widestKvLimits } from './limits.js';
export type { RefusalCode } from './refusal.js';
export type {
  DeleteRangeResponse,
  DoneResult,
  KvResult,
  OperationResponse,
  PutResponse,
  RangeResponse,
  RefusedResult,
  SessionResult,
  TransactionResponse,
  TransactionResult,
} from './result.js';
export {
  CommandRefusedError,
  type CompareAndSetOutcome,
  ResponsesOmittedError,
  readCompareAndSet,
  readDeleteRange,
  readPut,
  readSession,
  readTransaction,
} from './result-reader.js';
export type { KvContents } from './store-builder.js';
export type {
  CloseSessionCommand,
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeOperation,
  DeleteRangeRequest,
  KeyRange,
  LeaseCompare,
  NumberCompare,
  OpenSessionCommand,
  Operation,
  PutOperation,
  PutRequest,
  RangeOperation,
  RangeRequest,
  RangeSort,
  SessionSequence,
  SortTarget,
  Transaction,
  TransactionCommand,
  TransactionOperation,
  ValueCompare,
} from './transaction.js';
export type { Block, BlockStore } from './versions/block-store.js';
