/** Queries that show operators the clients' locks, schedules and shares (work divided among processes). */
import type { Steps } from '@synod/core';
import { JobOverview, type JobsDocument } from '@synod/etcd-client/internal';
import { isStepFull } from '@synod/node/internal/tasks';
import { type KeyRange, type KeyValue, type KvStateMachine, keysWith, keyText } from '../kv/index.js';

/** A query stops after reading `bytes`. Each key and each lease is charged an overhead of `perKey` bytes. */
const budget = { bytes: 8 << 20, perKey: 256 };
const keysPerLeaseMax = 10;

/** Reads the response to `GET /v1/jobs`. */
export function* readJobs(machine: KvStateMachine): Steps<JobsDocument> {
  const overview = new JobOverview(machine.revision);
  let bytes = 0;
  for (const keys of [keysIn(machine, keysWith(Buffer.from('synod/'))), lockKeys(machine)])
    for (const kv of keys) {
      bytes += costOf(kv);
      if (bytes > budget.bytes) return overview.document(true);
      if (kv !== undefined) overview.add(kv);
      if (isStepFull(costOf(kv))) yield;
    }
  return overview.document(false);
}

/** Reads the keys of a range in small pages. */
export function* keysIn(machine: KvStateMachine, range: KeyRange<Uint8Array>, keysOnly = false) {
  for (let { key } = range; ;) {
    const { kvs, more } = machine.range({ ...range, key, keysOnly, limit: 16 });
    const last = kvs.at(-1);
    yield* kvs;
    if (!more || last === undefined) return;
    key = Buffer.concat([last.key, Uint8Array.of(0)]);
  }
}

/**
 * Yields the keys of locks, which it finds by checking up to `keysPerLeaseMax` keys of each lease. Also yields
 * `undefined` once per lease, so that the caller can pause even if no lock is found.
 */
function* lockKeys(machine: KvStateMachine): Generator<KeyValue | undefined> {
  for (const { id } of machine.leases()) {
    yield undefined;
    for (const key of machine.leaseKeys(id, keysPerLeaseMax))
      if (keyText(key).endsWith(`/${id.toString(16)}`) && !keyText(key).startsWith('synod/'))
        yield* machine.range({ key }).kvs;
  }
}

function costOf(kv: KeyValue | undefined): number {
  return budget.perKey + (kv ? kv.key.length + kv.value.length : 0);
}
