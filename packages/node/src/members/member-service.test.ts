import { type Clock, StorageFullError } from '@synod/core';
import { ManualClock, MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { expect, it, onTestFinished, vi } from 'vitest';
import { memoryPlatform } from '../contracts/platform.js';
import { openInternalNode } from '../open-node.js';
import { systemClock } from '../tasks/system-clock.js';

/** Returns a function that opens the nodes of one cluster. */
function clusterOf(founders: readonly string[], clock: Clock = systemClock) {
  const network = new MemoryNetwork();
  return async (id: string) => {
    const storage = new MemoryNodeStorage(id.slice(1).repeat(32));
    const machine = {
      keptState: null,
      apply() {},
      snapshot: () => [],
      restore: () => ({ write() {}, finish() {} }),
    };
    const node = await openInternalNode({
      id,
      founders,
      machine,
      platform: { ...memoryPlatform(id, network, storage), clock },
    });
    onTestFinished(() => node.stop());
    return { node, storage };
  };
}

/** Returns a clock that advances in small steps, so that a pause of the process causes no timeout. */
function steadyClock(): Clock {
  const clock = new ManualClock();
  const timer = setInterval(() => clock.advance(10), 0);
  onTestFinished(() => clearInterval(timer));
  return clock;
}

it('promotes a learner although one voter has no disk space to record it', async () => {
  const open = clusterOf(['n1', 'n2', 'n3']);
  const [first, , full] = await Promise.all([open('n1'), open('n2'), open('n3')]);
  await full.node.ready();
  await first.node.members.transferLeadership('n1');
  vi.spyOn(full.storage.incarnations, 'record').mockRejectedValue(new StorageFullError('a record'));
  await open('n4');
  await first.node.members.add('n4');
  expect(await first.node.members.promote('n4')).toContainEqual({ id: 'n4', role: 'voter' });
});

it.each(['promote', 'execute'])(
  '%s reports an unknown effect after a stop between two steps',
  async (method) => {
    const { node } = await clusterOf(['n1'], steadyClock())('n1');
    const change = () =>
      method === 'promote'
        ? node.members.promote('n2')
        : node.members.execute({ type: 'set', id: 'n2', role: 'voter' }, 30_000);
    const outcome = change().catch((error: unknown) => error);
    await expect.poll(() => node.members.list()).toContainEqual({ id: 'n2', role: 'learner' });
    // The list shows the learner once it is committed, but the first step ends only when it is applied.
    await node.read(() => undefined);
    await node.stop();
    expect(await outcome).toMatchObject({ code: 'CLOSED', effect: 'unknown' });
    await expect(change()).rejects.toMatchObject({ code: 'CLOSED', effect: 'none' });
  },
);

it.each([
  ['the leader', 0],
  ['a follower', 1],
] as const)("%s says what a promotion waits for, well before the caller's time limit", async (_, asked) => {
  const clock = steadyClock();
  const open = clusterOf(['n1', 'n2'], clock);
  const nodes = await Promise.all([open('n1'), open('n2')]);
  const { members } = nodes[asked].node;
  await members.transferLeadership('n1');
  await members.add('n3');
  const startMs = clock.now();
  const { waitsFor } = await members.execute({ type: 'set', id: 'n3', role: 'voter' }, 2000);
  expect(waitsFor).toContain('n3');
  expect(clock.now() - startMs).toBeLessThan(1800);
});
