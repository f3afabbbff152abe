/** The service `KV`: ranges, puts, deletions, transactions and compaction. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  encodeCompact,
  encodeTransaction,
  type KvResult,
  type KvStateMachine,
  type Operation,
  type OperationResponse,
  readDeleteRange,
  readPut,
  readTransaction,
  type Transaction,
} from '@synod/kv';
import { rootOnly } from '../auth/access-control.js';
import type { Rights } from '../auth/accounts.js';
import { etcdError } from '../errors.js';
import type { EtcdServices } from '../wire/messages.js';
import type { Call } from '../wire/rpc.js';
import type { Backend } from './backend.js';
import { deleteRangeOf, putOf, rangeOf, responseOf, transactionOf } from './kv-messages.js';

/** Number of keys that reads may return before further reads wait for the next event-loop iteration. */
const keysPerTurnMax = 20_000;

/** Creates the handlers. */
export function kvService(backend: Backend): EtcdServices['KV'] {
  const { machine, settings } = backend;
  const read = reader(backend);
  return {
    async Range(request, call) {
      const range = rangeOf(request);
      const { revision, kvs, more, count } = await read(call, range, request.serializable, () =>
        machine.range(range),
      );
      return { header: backend.header(revision), kvs, more, count };
    },
    async Put(request, call) {
      const { revision, prevKv } = readPut(await transact(backend, call, { success: [putOf(request)] }));
      return { header: backend.header(revision), prevKv };
    },
    async DeleteRange(request, call) {
      const { revision, deleted, prevKvs } = readDeleteRange(
        await transact(backend, call, { success: [deleteRangeOf(request)] }),
      );
      return { header: backend.header(revision), deleted, prevKvs };
    },
    async Txn(request, call) {
      const transaction = transactionOf(request, settings.transactionOperationsMax);
      const operations = [...request.success, ...request.failure];
      // etcd treats a transaction without operations as serializable, although its client did not ask for that.
      const isSerializable =
        operations.length > 0 && operations.every(({ requestRange }) => requestRange?.serializable);
      const { revision, succeeded, responses } =
        contains(transaction, 'put') || contains(transaction, 'deleteRange')
          ? readTransaction(await transact(backend, call, transaction))
          : await read(call, transaction, isSerializable, () => machine.query(transaction));
      return { header: backend.header(revision), succeeded, responses: responses.map(responseOf) };
    },
    async Compact({ revision }, call) {
      if (revision < 0) throw etcdError('compacted');
      await backend.write(call, rootOnly, () => encodeCompact(revision), 'frees');
      return { header: backend.header() };
    },
  };
}

/** Applies a transaction if the caller has the permissions for both of its branches. */
export function transact(
  backend: Backend,
  call: Call,
  transaction: Transaction<Uint8Array>,
): Promise<KvResult> {
  return backend.write(
    call,
    (rights) => allows(rights, { type: 'transaction', ...transaction }, backend.machine),
    () => encodeTransaction(transaction),
    contains(transaction, 'put') ? 'quota' : 'frees',
  );
}

/** Returns whether a user may write all keys of a lease, as is required to revoke it or to attach a key to it. */
export function canWriteLease(rights: Rights, lease: bigint, machine: KvStateMachine): boolean {
  return lease === 0n || machine.leaseKeys(lease).every((key) => rights.canWrite({ key }));
}

/**
 * Returns a function that runs queries. Many reads share one barrier, so it pauses after large results. Otherwise all
 * results would be in memory at once, and heartbeats would wait for them.
 */
function reader(backend: Backend) {
  const { machine } = backend;
  let keys = 0;
  let pause: Promise<void> | undefined;
  return async <Result extends OperationResponse>(
    call: Call,
    operation: Operation<Uint8Array>,
    isSerializable: boolean,
    query: () => Result,
  ): Promise<Result> => {
    const rule = (rights: Rights) => allows(rights, operation, machine);
    await backend.beforeRead(call, rule, isSerializable);
    while (pause !== undefined) {
      await pause;
      call.signal.throwIfAborted();
    }
    backend.access.check(call, rule);
    if (machine.alarms.some(({ type }) => type === 'CORRUPT')) throw etcdError('corrupt');
    const result = query();
    keys += keysIn(result);
    if (keys > keysPerTurnMax)
      pause = nextTurn().then(() => {
        keys = 0;
        pause = undefined;
      });
    return result;
  };
}

function keysIn(response: OperationResponse): number {
  if (response.type === 'transaction') return response.responses.reduce((sum, each) => sum + keysIn(each), 0);
  return response.type === 'range' ? response.count : 0;
}

function allows(rights: Rights, operation: Operation<Uint8Array>, machine: KvStateMachine): boolean {
  if (operation.type === 'range') return rights.canRead(operation);
  if (operation.type === 'transaction') {
    const { compares = [], success = [], failure = [] } = operation;
    return (
      compares.every(rights.canRead) &&
      [...success, ...failure].every((each) => allows(rights, each, machine))
    );
  }
  if (!rights.canWrite(operation) || (operation.prevKv === true && !rights.canRead(operation))) return false;
  return operation.type === 'deleteRange' || canWriteLease(rights, operation.lease ?? 0n, machine);
}

function contains({ success = [], failure = [] }: Transaction<Uint8Array>, type: Operation['type']): boolean {
  const matches = (each: Operation<Uint8Array>) =>
    each.type === type || (each.type === 'transaction' && contains(each, type));
  return success.some(matches) || failure.some(matches);
}
