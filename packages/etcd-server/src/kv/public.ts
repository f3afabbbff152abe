/**
 * The state machine of the etcd server, for programs that work on a store without a server, such as backup tools and
 * simulations. Keys and values are binary, keys are sorted byte-wise, and every change gets a revision. Uses no clock
 * and no I/O; `@synod/etcd-server/lmdb` can keep the values in a file.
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
export type { CommandTag } from './commands/command-format.js';
export { type Alarm, encodeCompact, encodeGrantLease, type Lease } from './commands/control-command.js';
export type { RefusalCode } from './commands/refusal.js';
export * from './commands/result.js';
export type * from './commands/transaction.js';
export { type KeyText, prefixRangeEnd, textOf as keyText } from './key-range.js';
export type { ByteSource, Change, DeleteChange, KeyValue, PutChange, RevisionChanges } from './key-value.js';
export type { KvQueries, RevisionHash } from './kv-queries.js';
export { type KvListener, type KvOptions, KvStateMachine, type KvStats } from './kv-state-machine.js';
export { kvLimits } from './limits.js';
export type { KvContents } from './store/store-builder.js';
export type { Block, BlockStore } from './versions/segment.js';
