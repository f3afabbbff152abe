/** The alarm for exhausted memory, on a node whose gauge the test controls. */
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { memoryPlatform } from '@synod/node';
import { type MemoryGauge, parseSettings } from '@synod/node/internal';
import { expect, onTestFinished, test } from 'vitest';
import { StoreHost } from '../host/store-host.js';
import { transact } from './kv-service.js';

const patience = { timeout: 20_000 };

test('garbage raises no alarm, live data does, and the alarm ends with the shortage', async () => {
  let held: 'nothing' | 'garbage' | 'data' = 'garbage';
  const memory: MemoryGauge = {
    shortage: () => (held === 'nothing' ? undefined : { isExhausted: true, message: '' }),
    collect: () => {
      if (held === 'garbage') held = 'nothing';
    },
  };
  const network = new MemoryNetwork({ cluster: 'c', defer: setImmediate });
  const platform = { memory, ...memoryPlatform('n1', network, new MemoryNodeStorage('0'.repeat(32))) };
  const { node, machine, server } = await new StoreHost({
    id: 'n1',
    settings: parseSettings({}, 'store'),
  }).open({ platform });
  onTestFinished(() => node.stop());
  const { signal } = new AbortController();
  const call = {
    metadata: () => undefined,
    commonName: undefined,
    timeoutMs: undefined,
    requestBytes: 12,
    signal,
  };
  const put = () =>
    transact(server.backend, call, {
      success: [{ type: 'put', key: Uint8Array.of(1), value: Uint8Array.of(2) }],
    });
  await expect.poll(() => held, patience).toBe('nothing');
  await put();
  expect(machine.alarms).toEqual([]);

  held = 'data';
  await expect.poll(() => machine.alarms, patience).toMatchObject([{ type: 'NOSPACE' }]);
  const { proposals } = node.metrics();
  await expect(put()).rejects.toMatchObject({ code: 'NO_SPACE', effect: 'none' });
  expect(node.metrics().proposals, 'a refused write takes no room in the log').toBe(proposals);

  held = 'garbage';
  await expect.poll(() => machine.alarms, patience).toEqual([]);
  await put();
});
