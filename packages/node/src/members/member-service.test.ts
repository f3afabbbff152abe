import { StorageFullError } from '@synod/core';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { expect, it, onTestFinished, vi } from 'vitest';
import { memoryPlatform } from '../contracts/platform.js';
import { openInternalNode } from '../open-node.js';

it('promotes a learner although one voter has no disk space to record it', async () => {
  const founders = ['n1', 'n2', 'n3'];
  const network = new MemoryNetwork();
  const open = async (id: string) => {
    const storage = new MemoryNodeStorage(id.slice(1).repeat(32));
    const machine = { apply() {}, snapshot: () => [], restore: () => ({ write() {}, finish() {} }) };
    const node = await openInternalNode({
      id,
      founders,
      machine,
      platform: memoryPlatform(id, network, storage),
    });
    onTestFinished(() => node.stop());
    return { node, storage };
  };
  const [first, , full] = await Promise.all([open('n1'), open('n2'), open('n3')]);
  await full.node.ready();
  await first.node.members.transferLeadership('n1');
  vi.spyOn(full.storage.incarnations, 'record').mockRejectedValue(new StorageFullError('a record'));
  await open('n4');
  await first.node.members.add('n4');
  expect(await first.node.members.promote('n4')).toContainEqual({ id: 'n4', role: 'voter' });
});
