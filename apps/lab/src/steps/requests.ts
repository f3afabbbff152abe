/** The kinds of requests that the fuzzer sends. Each derives its size and its options from a list of random numbers. */
import type { Random } from '@synod/core';
import type { Wire } from '@synod/etcd-client/internal/wire';

/** A request for gRPC or the JSON gateway. */
export interface Request {
  /** Such as `KV/Range`. */
  readonly method: string;
  /** Path in the JSON gateway, below `/v3/`. */
  readonly path: string;
  /** The messages of the call, or bytes that are sent as the only message. */
  readonly messages: readonly object[] | Buffer;
}

/** The inputs from which a request is generated: random choices, and the state of the store. */
export interface Chooser {
  /** Returns one of the values. */
  pick<Value>(...values: [Value, ...Value[]]): Value;
  /** Number of keys with which the store is filled, and its current revision. */
  readonly keys: number;
  readonly revision: number;
}

/**
 * Returns `pick`, which makes random choices and records them in `choices`. To mutate an earlier request, pass its
 * choices as `earlier`: each is then reused with a probability of 70 %.
 */
export function varyChoices(random: Random, earlier: readonly number[]) {
  const choices: number[] = [];
  const pick: Chooser['pick'] = (...values) => {
    const choice = (random.float() < 0.7 ? earlier[choices.length] : undefined) ?? random.float();
    choices.push(choice);
    return values[Math.floor(choice * values.length)] as (typeof values)[number];
  };
  return { pick, choices };
}

/** The fuzzer fills the store with keys before it sends requests. All these keys are attached to this lease. */
export const sharedLease = 1n;
/** A request that revokes `sharedLease`, and thereby deletes all keys that are attached to it. */
export const revocation = call('Lease/LeaseRevoke', 'lease/revoke', { ID: sharedLease });
const value = Buffer.alloc(100, 'v');

/** Returns one of the keys with which the store is filled. */
export function keyAt(index: number): Buffer {
  return Buffer.from(`big/${String(index).padStart(8, '0')}`);
}

/** Returns a transaction that puts up to 8,192 keys. It is nested to stay within the default limit on operations. */
export function putsFrom(first: number, end: number): object {
  let next = first;
  const put = () => (next < end ? [{ requestPut: { key: keyAt(next++), value, lease: sharedLease } }] : []);
  return nested([16, 16, 32], put);
}

/** A generator for each kind of request. The kinds that delete the store's initial keys or history come last. */
export const kinds: Readonly<Record<string, (chooser: Chooser) => Request>> = {
  range: (chooser) => call('KV/Range', 'kv/range', rangeOf(chooser)),
  'sorted range': ({ pick, keys }) => {
    const order = { sortOrder: pick(1, 2), sortTarget: pick(1, 2, 3, 4), limit: pick(0, 0, 500) };
    return call('KV/Range', 'kv/range', { key: keyAt(0), rangeEnd: keyAt(keys), keysOnly: true, ...order });
  },
  'ranges in a transaction': (chooser) => {
    const put = chooser.pick([], [{ requestPut: { key: keyAt(0), value } }]);
    const parts = chooser.pick(1, 100);
    const ranges = Array(parts).fill({ requestRange: rangeOf({ ...chooser, keys: chooser.keys / parts }) });
    const compare = chooser.pick([], [{ ...spanOf(chooser), target: 0, result: 1 }]);
    return call('KV/Txn', 'kv/txn', { compare, success: [...put, ...ranges] });
  },
  'nested transaction': ({ pick, keys }) => {
    const prefix = pick('', 'p'.repeat(70));
    const stride = pick(1, 7919);
    const types = pick(['requestPut', 'requestDeleteRange'], ['requestPut'], ['requestRange', 'requestPut']);
    const shape = keys < 100_000 ? [4, 4, 30] : pick([16, 16, 60], [2, 2, 2, 2, 2, 2, 2, 100]);
    let next = 0;
    const leaf = () => [
      {
        [types[next++ % types.length] ?? '']: { key: Buffer.from(`${prefix}/${(next * stride) % 100_003}`) },
      },
    ];
    return call('KV/Txn', 'kv/txn', nested(shape, leaf));
  },
  'repeated bytes': ({ pick, keys }) => {
    const unit = pick('\n\0', '\x12\0', '\x08\x01', '[', '{},', '"a":1,', '1234567890123456,');
    const body = unit.repeat(Math.min(keys, 1_900_000 / unit.length) / pick(1, 10, 20));
    const messages = Buffer.from(unit > ' ' ? `{"success":[${body}{}]}` : body);
    return { method: pick('KV/Txn', 'KV/Put'), path: 'kv/txn', messages };
  },
  'many watches': (chooser) => {
    const length = Math.ceil(chooser.keys / 5);
    const stride = chooser.pick(1, 1, 0);
    return watch(
      chooser,
      Array.from({ length }, (_, at) => ({ key: keyAt(at * stride) })),
    );
  },
  watch: (chooser) =>
    watch(
      chooser,
      chooser.pick([spanOf(chooser)], Array(Math.ceil(chooser.keys / 40)).fill({ key: keyAt(0) })),
    ),
  'keys of a lease': () => call('Lease/LeaseTimeToLive', 'lease/timetolive', { ID: sharedLease, keys: true }),
  leases: () => call('Lease/LeaseLeases', 'lease/leases', {}),
  election: () => call('Election/Leader', 'election/leader', { name: Buffer.from('big') }),
  hash: ({ pick, revision }) =>
    call('Maintenance/HashKV', 'maintenance/hashkv', { revision: pick(0, revision) }),
  snapshot: () => call('Maintenance/Snapshot', 'maintenance/snapshot', {}),
  delete: (chooser) =>
    call('KV/DeleteRange', 'kv/deleterange', { ...spanOf(chooser), prevKv: chooser.pick(true, false) }),
  revoke: () => revocation,
  compact: ({ revision }) => call('KV/Compact', 'kv/compaction', { revision }),
  defragment: () => call('Maintenance/Defragment', 'maintenance/defragment', {}),
};

function call(method: string, path: string, message: object): Request {
  return { method, path, messages: [message] };
}

function watch({ pick, revision }: Chooser, ranges: readonly object[]): Request {
  const options = {
    startRevision: pick(0, revision, 1),
    prevKv: pick(false, true),
    fragment: pick(false, true),
    filters: pick([], [0]),
  };
  const messages = ranges.map((range) => ({ createRequest: { ...range, ...options } }));
  return { method: 'Watch/Watch', path: 'watch', messages };
}

function spanOf({ pick, keys }: Chooser): { readonly key: Buffer; readonly rangeEnd: Buffer } {
  return { key: keyAt(0), rangeEnd: keyAt(Math.ceil(keys / pick(1, 1, 500))) };
}

function rangeOf(chooser: Chooser): Partial<Wire<'RangeRequest'>> {
  const { pick, revision } = chooser;
  return {
    ...spanOf(chooser),
    ...pick({}, { sortOrder: 2, sortTarget: pick(0, 1, 3, 4) }),
    ...pick({}, { keysOnly: true }, { countOnly: true }, { minModRevision: revision }),
    limit: pick(0, 500),
    revision: pick(0, revision - 1),
  };
}

/** Returns nested transactions. For example, lengths `[2, 3]` give 2 inner transactions with 3 leaves each. */
function nested([length = 0, ...rest]: readonly number[], leaf: () => readonly object[]): object {
  const operations = () => (rest.length > 0 ? [{ requestTxn: nested(rest, leaf) }] : leaf());
  return { success: Array.from({ length }, operations).flat() };
}
