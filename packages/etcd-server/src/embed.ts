/** A durable store inside the application's own processes. */
import type { EmbeddedStore, EmbedOptions } from './embed-types.js';

/**
 * Opens one node of a durable store in this process. Without `peers` or `join`, it is a cluster of one. The node becomes
 * active as soon as it has connected to enough peers; calls wait until then.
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
  // Loaded here, so that `startEtcd` does not pay for the telemetry.
  const { openEmbeddedStore } = await import('./host/embedded-store.js');
  return await openEmbeddedStore(options);
}
