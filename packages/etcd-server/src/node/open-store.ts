/** Assembles the store on a node. `embed`, `startEtcd` and the program `synod` all do so with this file. */

import { type ClusterNode, type NodeOptions, openNode, pickSettings, type StoreSettings } from '@synod/node';
import { EtcdServer, type EtcdServerOptions } from '../etcd-server.js';
import { type KvResult, KvStateMachine } from '../kv/index.js';
import { sizeLimits } from '../settings.js';

/** A running node with its store and etcd's services. */
export interface OpenStore {
  readonly node: ClusterNode<KvResult>;
  readonly machine: KvStateMachine;
  readonly server: EtcdServer;
}

/**
 * Opens a node with the key-value store, and starts etcd's services on it. The services end with the node.
 *
 * @param options - Options of the node. Its transport needs the limits from `sizeLimits`.
 * @param serverOptions - Options of the services, and the store if the caller has created it already.
 * @throws The errors of `openNode`.
 */
export async function openStore(
  options: Omit<NodeOptions<KvResult>, 'machine' | 'limits'>,
  serverOptions: Partial<Omit<EtcdServerOptions, 'node'>> & { readonly settings: StoreSettings },
): Promise<OpenStore> {
  const { machine = new KvStateMachine(), settings } = serverOptions;
  const { commandBytesMax } = sizeLimits(settings.requestBytesMax);
  // One read barrier settles all pending reads in one step.
  const limits = { commandBytesMax, pendingReadsMax: 32_768 };
  const node = await openNode({ ...pickSettings(settings, 'node'), ...options, machine, limits });
  try {
    const server = new EtcdServer({ ...serverOptions, node, machine });
    if (node.ended.aborted) server.close();
    else node.ended.addEventListener('abort', () => server.close());
    return { node, machine, server };
  } catch (error) {
    await node.stop();
    throw error;
  }
}
