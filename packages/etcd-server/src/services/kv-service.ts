/** The service `KV`: ranges, puts, deletions, transactions and compaction. */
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

/** Creates the handlers. */
export function kvService(backend: Backend): EtcdServices['KV'] {
  const { machine, settings } = backend;
  return {
    async Range(request, call) {
      const range = rangeOf(request);
      const { revision, kvs, more, count } = await read(backend, call, range, request.serializable, () =>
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
      // A transaction without operations is linearizable here. etcd treats it as serializable, even though the client
      // did not ask for that.
      const isSerializable =
        operations.length > 0 && operations.every(({ requestRange }) => requestRange?.serializable);
      const { revision, succeeded, responses } =
        contains(transaction, 'put') || contains(transaction, 'deleteRange')
          ? readTransaction(await transact(backend, call, transaction))
          : await read(backend, call, transaction, isSerializable, () => machine.query(transaction));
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

/**
 * Returns whether a user may write all keys of a lease. This permission is needed to revoke the lease or to attach a
 * key to it.
 */
export function canWriteLease(rights: Rights, lease: bigint, machine: KvStateMachine): boolean {
  return lease === 0n || machine.leaseKeys(lease).every((key) => rights.canWrite({ key }));
}

/** Runs a query if the caller has the permissions for its operation. */
async function read<Result extends OperationResponse>(
  backend: Backend,
  call: Call,
  operation: Operation<Uint8Array>,
  isSerializable: boolean,
  query: () => Result,
): Promise<Result> {
  const rule = (rights: Rights) => allows(rights, operation, backend.machine);
  await backend.beforeRead(call, rule, isSerializable);
  const checkedQuery = () => {
    backend.access.check(call, rule);
    if (backend.kv.isCorrupt) throw etcdError('corrupt');
    return query();
  };
  return await backend.pacer.run(call, checkedQuery, bytesIn);
}

function bytesIn(response: OperationResponse): number {
  if (response.type === 'transaction')
    return response.responses.reduce((sum, each) => sum + bytesIn(each), 0);
  return response.type === 'range'
    ? response.kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
    : 0;
}

function allows(rights: Rights, operation: Operation<Uint8Array>, machine: KvStateMachine): boolean {
  // Each lease is checked once, because it can have many keys.
  const leases = new Set<bigint>();
  return (
    allowsKeys(rights, operation, leases) &&
    [...leases].every((lease) => canWriteLease(rights, lease, machine))
  );
}

/** Checks the keys of an operation, and adds the leases of its puts to `leases`. */
function allowsKeys(rights: Rights, operation: Operation<Uint8Array>, leases: Set<bigint>): boolean {
  if (operation.type === 'range') return rights.canRead(operation);
  if (operation.type === 'transaction') {
    const { compares = [], success = [], failure = [] } = operation;
    return (
      compares.every(rights.canRead) &&
      [...success, ...failure].every((each) => allowsKeys(rights, each, leases))
    );
  }
  if (operation.type === 'put') leases.add(operation.lease ?? 0n);
  return rights.canWrite(operation) && (operation.prevKv !== true || rights.canRead(operation));
}

function contains({ success = [], failure = [] }: Transaction<Uint8Array>, type: Operation['type']): boolean {
  const matches = (each: Operation<Uint8Array>) =>
    each.type === type || (each.type === 'transaction' && contains(each, type));
  return success.some(matches) || failure.some(matches);
}
