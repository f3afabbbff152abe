/** Copies data from and to a running etcd. */
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { InvalidArgumentError } from '@synod/core';
import type { KeyValue, KvStateMachine } from '@synod/kv';
import { RpcError, status } from '../wire/rpc.js';
import { type EtcdConnection, type EtcdEndpoint, withEtcd } from './etcd-connection.js';
import { readEtcdSnapshot } from './etcd-snapshot.js';

const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** Maximum size of a batch, chosen to stay within etcd's default limits for a transaction. */
const batchMax = { keys: 128, bytes: 1024 * 1024 };

/**
 * Loads the data of a running etcd into a new store, through a snapshot in the temporary directory. The store contains
 * every write that was acknowledged before the call.
 *
 * @param endpoint - The etcd.
 * @throws SynodError `ETCD_CALL_FAILED` when etcd is unreachable or refuses.
 */
export async function copyFromEtcd(endpoint: EtcdEndpoint): Promise<KvStateMachine> {
  const directory = await fs.mkdtemp(path.join(tmpdir(), 'synod-import-'));
  try {
    const file = path.join(directory, 'snapshot.db');
    await withEtcd(endpoint, (etcd) => fs.writeFile(file, download(etcd)));
    return await readEtcdSnapshot(file);
  } finally {
    await fs.rm(directory, { recursive: true, force: true });
  }
}

async function* download(etcd: EtcdConnection): AsyncGenerator<Uint8Array> {
  // A snapshot contains only what this member has applied. A linearizable read waits for it to catch up.
  await etcd.call('Range', { key: allKeys.key, countOnly: true });
  for await (const { blob } of etcd.stream('Snapshot', {})) yield blob;
}

/**
 * Writes the current keys and the leases of a store to a running etcd that has no keys. The keys get new revisions.
 * History, users and roles are not copied. After a failure, etcd keeps what it has received.
 *
 * @param machine - The store. It must not change meanwhile.
 * @param endpoint - The etcd.
 * @throws InvalidArgumentError when etcd has keys.
 * @throws SynodError `ETCD_CALL_FAILED` when etcd is unreachable or refuses.
 */
export function copyToEtcd(machine: KvStateMachine, endpoint: EtcdEndpoint): Promise<void> {
  return withEtcd(endpoint, async (etcd) => {
    const { count } = await etcd.call('Range', { ...allKeys, countOnly: true });
    if (count > 0)
      throw new InvalidArgumentError(
        `${endpoint.url} already has keys (${count}): use an empty etcd, so that no data is overwritten`,
      );
    for (const batch of batchesWithoutLease(machine)) await put(etcd, batch);
    // Leases are copied last, because their TTL starts when they are granted.
    await copyLeases(machine, etcd);
  });
}

function* batchesWithoutLease(machine: KvStateMachine): Generator<KeyValue[]> {
  let batch: KeyValue[] = [];
  let bytes = 0;
  for (const kv of machine.versions()) {
    if (kv.version === 0 || kv.lease !== 0n || machine.get(kv.key)?.modRevision !== kv.modRevision) continue;
    const size = kv.key.length + kv.value.length;
    if (batch.length === batchMax.keys || bytes + size > batchMax.bytes) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(kv);
    bytes += size;
  }
  yield batch;
}

/** Locks and elections rank their keys by create revision, so each key gets its own revision, in the original order. */
async function copyLeases(machine: KvStateMachine, etcd: EtcdConnection): Promise<void> {
  const ungranted = new Set(machine.leaseIds());
  const keys = [...ungranted].flatMap((id) => machine.leaseKeys(id)).flatMap((key) => machine.get(key) ?? []);
  // The lease may already exist, left over from an earlier copy that failed.
  const grant = (ID: bigint) =>
    etcd
      .call('LeaseGrant', { ID, TTL: machine.leaseTtl(ID) ?? 0 })
      .catch(ignoring(status.failedPrecondition));
  for (const kv of keys.sort((left, right) => left.createRevision - right.createRevision)) {
    if (ungranted.delete(kv.lease)) await grant(kv.lease);
    // Skip the key if its lease has expired meanwhile, because the expiry would have deleted the key anyway.
    await put(etcd, [kv]).catch(ignoring(status.notFound));
  }
  for (const id of ungranted) await grant(id);
}

function put(etcd: EtcdConnection, kvs: readonly KeyValue[]): Promise<unknown> {
  const success = kvs.map(({ key, value, lease }) => ({
    requestPut: { key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false },
  }));
  return etcd.call('Txn', { success });
}

function ignoring(code: number): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof RpcError) || error.code !== code) throw error;
  };
}
