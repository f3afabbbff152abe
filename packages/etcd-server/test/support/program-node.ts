/** A node with the client port of `synod node`, on a network and a storage in memory. */
import type { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { onTestFinished } from 'vitest';
import { ClientPort, type ClientPortOptions } from '../../src/host/client-port.js';
import { StoreHost } from '../../src/host/store-host.js';
import { StoreObserver } from '../../src/observing/store-observer.js';

export type Engine = 'raft' | 'paxos';
export type ProgramNode = Awaited<ReturnType<typeof startProgramNode>>;

/** Starts a node that is closed at the end of the test. By default, n1 is the only founder. */
export async function startProgramNode(
  id: string,
  engine: Engine,
  network: MemoryNetwork,
  storage: MemoryNodeStorage,
  {
    founders = ['n1'],
    ...options
  }: Partial<ClientPortOptions> & { readonly founders?: readonly string[] } = {},
) {
  const settings = parseSettings({ engine, bcryptCost: 4 }, 'store');
  const observer = new StoreObserver({ id, cluster: 'test', program: 'node' });
  const addresses = [{ host: '127.0.0.1', port: 0 }] as const;
  const port = new ClientPort(id, settings, { addresses, security: {}, ...options }, observer);
  const host = new StoreHost({ id, settings, observer, port });
  onTestFinished(() => host.close());
  await port.listen();
  const store = await host.open({ platform: memoryPlatform(id, network, storage), founders });
  const [endpoint = ''] = port.urls;
  const statusOf = async (path: string, login: Record<string, string> = {}) => {
    const response = await fetch(endpoint + path, { headers: { 'synod-timeout-ms': '20', ...login } });
    await response.body?.cancel();
    return response.status;
  };
  return { ...store, id, host, observer, storage, endpoint, statusOf };
}
