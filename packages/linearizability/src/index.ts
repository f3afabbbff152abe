/**
 * Linearizability checker: decides whether every operation of a concurrent history could have taken effect at a single
 * moment between its call and its answer. The result is a linearization, the place of the failure (which can be drawn
 * as a timeline), or `unknown` when a limit was reached. It uses no clock and no I/O.
 *
 * @example A stale read.
 * ```ts
 * import { checkHistory, History, register, renderHistory } from '@synod/linearizability';
 *
 * const model = register();
 * const history = History.for(model);
 * const write = history.invoke('a', { type: 'write', value: 1 }, 0);
 * history.ok(write, undefined, 10);
 * const read = history.invoke('b', { type: 'read' }, 20);
 * history.ok(read, null, 30); // the value before the write
 *
 * const result = checkHistory(model, history.operations());
 * result.verdict; // 'not linearizable'
 * const page = renderHistory(model, result); // an HTML page with the timeline
 * ```
 *
 * @packageDocumentation
 */
export { type CheckOptions, checkHistory, type TimeLimit } from './check-history.js';
export type { CheckResult, Failure, Limit, PartitionReport, Verdict } from './check-result.js';
export { type CallId, History, type Operation } from './history.js';
export type { AcceptedStep, Behaviour, Model, RejectedStep, StateKey, Step } from './model.js';
export {
  type KeyChange,
  type KeyCompareAndSet,
  type KeyRequest,
  type KeyValueInput,
  type KeyValueOptions,
  type KeyValueOutput,
  keyValue,
} from './models/key-value.js';
export {
  type CompareAndSetRegisterInput,
  compareAndSetRegister,
  type RegisterCompareAndSet,
  type RegisterInput,
  type RegisterRead,
  type RegisterValue,
  type RegisterWrite,
  register,
} from './models/register.js';
export {
  type RevisionCompareAndSet,
  type RevisionKeyRequest,
  type RevisionKeyValueInput,
  type RevisionKeyValueOutput,
  type RevisionKeyValueState,
  type RevisionPut,
  type RevisionRecord,
  revisionKeyValue,
} from './models/revision-key-value.js';
export { type PictureOptions, renderHistory } from './picture/render-history.js';
