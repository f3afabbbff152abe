/** Lists of peers that are deployed after a change: to undo it, or to bring the options up to date. */
import { cleanUp } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';
import { closeAll, first, founders, type RealNode, Site } from './real-nodes.js';

afterAll(cleanUp);

const patience = { timeout: 60_000 };
const stateAt = async ({ node }: RealNode) => (await node.status()).wantedVoters?.state;

it.concurrent('three servers become one only when two of them run with that list', patience, async (test) => {
  const site = await Site.create('open', 'paxos', test);
  const nodes = await site.startAll('data', { peers: site.peers('a') });
  await first(nodes).write('three');
  for (const node of nodes) await node.read();
  await closeAll(nodes);
  const peers = site.peers('a', ['n1']);
  const n1 = await site.start('data', 'n1', { peers });
  await expect(n1.read(200)).rejects.toMatchObject({ code: 'TIMED_OUT' });
  const n2 = await site.start('data', 'n2', { peers });
  await test.expect.poll(() => stateAt(n1), patience).toBe('done');
  await closeAll([n2]);
  await n1.write('one');
  expect(await n1.read()).toEqual(['one', 'three']);
  // A release that sets no peers can follow now.
  await closeAll([n1]);
  const alone = await site.start('data', 'n1', {});
  expect(await alone.read()).toEqual(['one', 'three']);
});

it.concurrent(
  'a list is done on a late node, also if the leader has restarted from a snapshot',
  patience,
  async (test) => {
    const site = await Site.create('open', 'raft', test);
    const nodes = await site.startAll('data', { peers: site.peers('a', [...founders, 'n4']) });
    for (const node of nodes) await node.read();
    await first(nodes).node.members.remove('n4');
    await closeAll(nodes);
    const start = (id: string) => site.start('data', id, { peers: site.peers('a') });
    const [early, n2] = await Promise.all([start('n1'), start('n2')]);
    await test.expect.poll(() => stateAt(early), patience).toBe('done');
    await early.write('later');
    await closeAll([early]);
    await start('n1');
    await n2.node.transferLeadership('n1');
    const late = await start('n3');
    await test.expect.poll(() => stateAt(late), patience).toBe('done');
  },
);
