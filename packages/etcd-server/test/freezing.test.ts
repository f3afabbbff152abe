/** A frozen store. The whole move to etcd is tested with the program `synod`. */
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { expect, it, onTestFinished } from 'vitest';
import { StoreHost } from '../src/host/store-host.js';

it('refuses a write that was admitted before the store was frozen, until it is thawed', async () => {
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const platform = memoryPlatform('n1', network, new MemoryNodeStorage('0'.repeat(32)));
  const { node, machine, server } = await new StoreHost({
    id: 'n1',
    settings: parseSettings({}, 'store'),
  }).open({ platform });
  onTestFinished(() => node.stop());
  const call = {
    metadata: () => undefined,
    commonName: undefined,
    timeoutMs: undefined,
    requestBytes: 1,
    signal: node.ended,
  };
  const request = {
    key: Uint8Array.of(1),
    value: Uint8Array.of(1),
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
  const put = async () => await server.services.KV.Put(request, call);
  await server.ready();
  await expect.poll(() => machine.metadata.has('leader')).toBe(true);

  const frozen = server.backend.kv.setFrozen(true);
  await expect(put()).rejects.toThrow(/the store is frozen.*: etcd may lack keys until/);
  await frozen;
  expect(machine.stats().keys).toBe(0);
  await server.backend.kv.setFrozen(false);
  await put();
  expect(machine.stats().keys).toBe(1);
});
