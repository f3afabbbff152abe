/** Converts between the messages of etcd's KV service and the types of `@synod/kv`, and validates requests. */
import type * as kv from '@synod/kv';
import { nestingDepthMax } from '@synod/kv';
import { etcdError } from '../errors.js';
import type * as wire from '../wire/messages.js';
import { RpcError, status } from '../wire/rpc.js';

// Indexed by the numeric values of etcd's enums.
const sortTargets = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const;
const sortOrders = ['ascending', 'ascending', 'descending'] as const;
const compareTargets = ['version', 'createRevision', 'modRevision', 'value', 'lease'] as const;
const compareResults = ['equal', 'greater', 'less', 'not-equal'] as const;

/** Converts a range request. Negative numbers have the effect that they have in etcd. */
export function rangeOf(request: wire.RangeRequest): kv.RangeOperation<Uint8Array> {
  const target = sortTargets[request.sortTarget];
  const order = sortOrders[request.sortOrder];
  if (target === undefined || order === undefined) throw etcdError('invalidSortOption');
  const excludesAll = request.maxModRevision < 0 || request.maxCreateRevision < 0;
  return {
    type: 'range',
    key: keyOf(request),
    rangeEnd: request.rangeEnd,
    limit: Math.max(0, request.limit),
    revision: Math.max(0, request.revision),
    keysOnly: request.keysOnly,
    countOnly: request.countOnly || excludesAll,
    sort: { target, order },
    minModRevision: Math.max(0, request.minModRevision),
    maxModRevision: Math.max(0, request.maxModRevision),
    minCreateRevision: Math.max(0, request.minCreateRevision),
    maxCreateRevision: Math.max(0, request.maxCreateRevision),
  };
}

/** Converts a put request. */
export function putOf(request: wire.PutRequest): kv.PutOperation<Uint8Array> {
  const { value, lease, prevKv, ignoreValue, ignoreLease } = request;
  const key = keyOf(request);
  if (ignoreValue && value.length > 0) throw etcdError('valueProvided');
  if (ignoreLease && lease !== 0n) throw etcdError('leaseProvided');
  if (ignoreValue) return { type: 'put', key, ignoreValue, lease, prevKv, ignoreLease };
  return { type: 'put', key, value, lease, prevKv, ignoreLease };
}

/** Converts a delete request. */
export function deleteRangeOf(request: wire.DeleteRangeRequest): kv.DeleteRangeOperation<Uint8Array> {
  return { type: 'deleteRange', key: keyOf(request), rangeEnd: request.rangeEnd, prevKv: request.prevKv };
}

/**
 * Converts a transaction. As in etcd, the limit on operations in a nested transaction is its parent's `operationsMax`
 * minus the length of the parent's longest list.
 */
export function transactionOf(
  { compare, success, failure }: wire.TxnRequest,
  operationsMax: number,
  depth = 1,
): kv.TransactionOperation<Uint8Array> {
  const nestedMax = operationsMax - Math.max(compare.length, success.length, failure.length);
  if (nestedMax < 0 || depth > nestingDepthMax) throw etcdError('tooManyOps');
  const operationOf = ({ requestRange, requestPut, requestDeleteRange, requestTxn }: wire.RequestOp) => {
    if (requestRange) return rangeOf(requestRange);
    if (requestPut) return putOf(requestPut);
    if (requestDeleteRange) return deleteRangeOf(requestDeleteRange);
    if (requestTxn) return transactionOf(requestTxn, nestedMax, depth + 1);
    throw etcdError('keyNotFound');
  };
  return {
    type: 'transaction',
    compares: compare.map(compareOf),
    success: success.map(operationOf),
    failure: failure.map(operationOf),
  };
}

/** Converts the result of an operation within a transaction. */
export function responseOf(response: kv.OperationResponse): wire.ResponseOp {
  const header = { revision: response.revision };
  switch (response.type) {
    case 'range':
      return { responseRange: { header, kvs: response.kvs, more: response.more, count: response.count } };
    case 'put':
      return { responsePut: { header, prevKv: response.prevKv } };
    case 'deleteRange':
      return { responseDeleteRange: { header, deleted: response.deleted, prevKvs: response.prevKvs } };
    case 'transaction':
      return {
        responseTxn: {
          header: {},
          succeeded: response.succeeded,
          responses: response.responses.map(responseOf),
        },
      };
  }
}

function compareOf(compare: wire.Compare): kv.Compare<Uint8Array> {
  const target = compareTargets[compare.target];
  const result = compareResults[compare.result];
  if (target === undefined || result === undefined) {
    const message = `a compare has target ${compare.target} and result ${compare.result}: they must be 0 to 4 and 0 to 3`;
    throw new RpcError(status.invalidArgument, message);
  }
  const common = { key: keyOf(compare), rangeEnd: compare.rangeEnd, result };
  if (target === 'value') return { target, ...common, value: compare.value ?? new Uint8Array() };
  if (target === 'lease') return { target, ...common, value: compare.lease ?? 0n };
  return { target, ...common, value: compare[target] ?? 0 };
}

/** Returns the key of a request, which must not be empty. */
export function keyOf({ key }: { readonly key: Uint8Array }): Uint8Array {
  if (key.length === 0) throw etcdError('emptyKey');
  return key;
}
