import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { expect, it, onTestFinished } from 'vitest';
import { ClientPort } from '../host/client-port.js';
import { StoreHost } from '../host/store-host.js';
import { StoreObserver } from '../host/store-observer.js';

const founders = ['n1', 'n2'];

async function openHost(id: string, network: MemoryNetwork): Promise<StoreHost> {
  const settings = parseSettings({ electionTimeoutMs: 200 }, 'store');
  const observer = new StoreObserver({ id, cluster: 'test', program: 'node' });
  const addresses = [{ host: '127.0.0.1', port: 0 }] as const;
  const port = new ClientPort(id, settings, { addresses, security: {} }, observer);
  const host = new StoreHost({ id, settings, observer, port });
  onTestFinished(() => host.close());
  await port.listen();
  const storage = new MemoryNodeStorage(id.slice(1).repeat(32));
  await host.open({ platform: memoryPlatform(id, network, storage), founders });
  await host.publish(id, []);
  return host;
}

it('a read needs a majority, unless it asks for a stale value', async () => {
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const [host] = await Promise.all(founders.map((id) => openHost(id, network)));
  const urlOf = (target: string) => `${host?.port?.urls[0]}/v1/${target}`;
  const statusOf = async (target: string, init?: RequestInit) => (await fetch(urlOf(target), init)).status;
  await expect.poll(() => statusOf('kv/a', { method: 'PUT', body: '1' })).toBe(200);

  network.partition(['n1'], ['n2']);
  const check = async (target: string) => {
    const linearizable = await statusOf(target, { headers: { 'synod-timeout-ms': '50' } });
    expect(linearizable, target).toBeOneOf([503, 504]);
    expect(await statusOf(`${target}&consistency=stale`), target).toBe(200);
  };
  await Promise.all(['kv/a?', 'kv?prefix=a', 'history?key=a', 'changes?prefix=a', 'leases?'].map(check));
  network.heal();
});
