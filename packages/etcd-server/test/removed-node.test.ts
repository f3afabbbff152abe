/** What the client of an embedded node does after the node's removal, in virtual time. */
import { once } from 'node:events';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { createClient } from '@synod/etcd-client/internal';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { directChannel } from '../src/host/direct-channel.js';
import { deferInTests, timeInTests } from '../src/host/fake-timers.js';
import { ProcessLeases } from '../src/host/process-leases.js';
import { StoreHost } from '../src/host/store-host.js';

const pass = (seconds: number) => vi.advanceTimersByTimeAsync(1000 * seconds);

/** Opens a node of the cluster of n1 and n2, with a client like that of `embed`. */
async function start(id: string, network: MemoryNetwork, storage: MemoryNodeStorage) {
  const host = new StoreHost({ id, settings: parseSettings({}, 'store') });
  const platform = { ...memoryPlatform(id, network, storage), ...timeInTests() };
  const store = await host.open({ platform, founders: ['n1', 'n2'] });
  const direct = { ...store, leases: new ProcessLeases(store.server.backend.kv) };
  const onWarning = vi.fn();
  const client = createClient([directChannel(id, () => direct, {}, deferInTests)], { onWarning });
  const close = async () => void (await Promise.all([client.close({ timeoutMs: 0 }), host.close(), pass(2)]));
  onTestFinished(close);
  return { node: store.node, client, onWarning, close };
}

it('a removal rejects lead, but after a restart jobs wait until the node is added again', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const network = new MemoryNetwork();
  const storage = new MemoryNodeStorage('2'.repeat(32));
  const { node } = await start('n1', network, new MemoryNodeStorage('1'.repeat(32)));
  const removed = await start('n2', network, storage);
  const rejected = vi.fn();
  removed.client.lead('old', ({ signal }) => once(signal, 'abort')).catch(rejected);
  await pass(5);
  await Promise.all([node.members.remove('n2'), pass(2)]);
  // A real transport disconnects from a node that is not a member.
  network.partition(['n1'], ['n2']);
  await pass(20);
  expect(rejected.mock.calls.join()).toContain('it was removed');
  // The snapshot tells the next start that the removal is committed.
  await Promise.all([removed.node.takeSnapshot(), pass(1)]);
  await removed.close();

  const { client, onWarning } = await start('n2', network, storage.reopen());
  const started = new Set<string>();
  const failed = vi.fn();
  client.schedule('job', '* * * * * *', () => started.add('schedule')).catch(failed);
  client.lead('new', () => started.add('lead')).catch(failed);
  client.share('parts', ['a'], () => started.add('share')).catch(failed);
  const refusal = { effect: 'none', message: expect.stringContaining('it was removed') };
  await Promise.all([expect(client.keys('').put('a', 1)).rejects.toMatchObject(refusal), pass(15)]);
  expect(failed).not.toHaveBeenCalled();
  expect(onWarning.mock.calls.join()).toContain('it was removed');

  network.heal();
  await Promise.all([node.members.add('n2', 'ws://n2:1'), pass(20)]);
  expect([...started].sort()).toEqual(['lead', 'schedule', 'share']);
});
