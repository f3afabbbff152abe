/** Opens the store for locks, leaders and configuration. Its code is loaded at the first call. */
import type { EmbeddedStore, EmbedOptions } from '@synod/etcd-server';

/**
 * Opens one node of a durable store in this process, with a client for keys, locks, leader election and service
 * discovery. Without `peers` or `join`, it is a cluster of one. The node becomes active as soon as it has connected to
 * enough peers; calls wait until then. {@link connect} returns the same client for a separate store or for etcd.
 *
 * @throws InvalidArgumentError when an option is wrong, and a SynodError with one of these codes: `UNPROTECTED` when other
 * machines could connect without credentials, `LISTEN_FAILED`, `STORAGE_LOCKED` when another process uses the directory,
 * `IDENTITY_MISMATCH` when it belongs to another node or cluster, and `JOIN_FAILED`.
 *
 * @example A job that runs on one of three servers.
 * ```ts
 * const peers = { n1: 'ws://10.0.0.1:7000', n2: 'ws://10.0.0.2:7000', n3: 'ws://10.0.0.3:7000' };
 * await using store = await embed({ id: 'n1', directory: 'data', peers, token: process.env.SYNOD_TOKEN });
 * await store.client.lead('scheduler', ({ signal, token }) => runJobs(signal, token));
 * ```
 */
export async function embed(options: EmbedOptions): Promise<EmbeddedStore> {
  const { openEmbeddedStore } = await import('@synod/etcd-server/internal/embed');
  return await openEmbeddedStore(options);
}
