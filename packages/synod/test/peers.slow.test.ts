/** Real nodes whose lists of peers name nodes with data. The simulation of deploys covers the orders and the faults. */
import { cleanUp } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { closeAll, type RealNode, Site } from './real-nodes.js';

afterAll(cleanUp);

const patience = { timeout: 60_000 };
const wantedBy = async ({ node }: RealNode) => (await node.status()).wantedVoters;

it('one server grows to two, says whom it waits for, and warns of that number', patience, async (test) => {
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warnings.mockRestore());
  const site = await Site.create('open', 'paxos', test);
  const alone = await site.start('data', 'n2', {});
  await alone.write('alone');
  await closeAll([alone]);
  const peers = site.peers('a', ['n1', 'n2']);
  const old = await site.start('data', 'n2', { peers });
  await expect.poll(() => wantedBy(old), patience).toMatchObject({ state: 'waiting', waitsFor: ['n1'] });
  await old.write('waiting');
  const added = await site.start('data', 'n1', { peers });
  await expect
    .poll(() => wantedBy(added), patience)
    .toEqual({ voters: ['n1', 'n2'], state: 'done', waitsFor: [] });
  expect(await added.read()).toEqual(['alone', 'waiting']);
  expect(warnings.mock.calls.join('\n')).toMatch(/n1 and n2 are the only voters/);
  await old.node.members.remove('n1');
  await expect.poll(() => wantedBy(old), patience).toMatchObject({ state: 'overridden' });
});

it('a member says why the nodes of its new list do not join', patience, async (test) => {
  const site = await Site.create('open', 'raft', test);
  const alone = await site.start('data', 'n1', {});
  await alone.write('alone');
  await closeAll([alone]);
  const peers = site.peers('a');
  const old = await site.start('data', 'n1', { peers });
  await site.start('data', 'n2', { peers, cluster: 'other' });
  await expect
    .poll(async () => (await wantedBy(old))?.reason, patience)
    .toMatch(/n2 has the cluster name other\. n3 does not answer: .*ECONNREFUSED/);
});

it('a follower learns of its removal although the leader is removed with it', patience, async (test) => {
  const site = await Site.create('open', 'raft', test);
  const [leader, ...followers] = await site.startAll('data', { peers: site.peers('a') });
  await leader?.node.transferLeadership('n1');
  const peers = site.peers('a', ['n3']);
  const restarted: RealNode[] = [];
  for (const follower of followers) {
    await follower.read();
    await closeAll([follower]);
    restarted.push(await site.start('data', follower.node.id, { peers }));
  }
  for (const node of restarted)
    await expect.poll(() => wantedBy(node), patience).toMatchObject({ state: 'done' });
});

it('an address that leads into another cluster makes no node a member of it', patience, async (test) => {
  const site = await Site.create('store', 'raft', test);
  const [other] = await site.startAll('other', { peers: site.peers('a') });
  await other?.write('theirs');
  const peers = { ...site.peers('b', ['n4', 'n5']), ...site.peers('a', ['n1']) };
  for (const node of await Promise.all(['n4', 'n5'].map((id) => site.start('data', id, { peers }))))
    await expect
      .poll(() => wantedBy(node), patience)
      .toMatchObject({
        state: 'waiting',
        reason: expect.stringContaining('n1 is in a cluster with the voters'),
      });
  expect(await other?.node.members.list()).toHaveLength(3);
});

it(
  'a removed founder does not return on an empty disk, even if nobody remembers its old one',
  patience,
  async (test) => {
    const site = await Site.create('open', 'raft', test);
    const start = (id: string, ids: string[], folder = 'data') =>
      site.start(folder, id, { peers: site.peers('a', ids) });
    const replace = async (old: RealNode, id: string) => {
      const node = await start(id, [old.node.id, id]);
      await node.read();
      await node.node.members.replace(old.node.id, id);
      return node;
    };
    const first = await start('n1', ['n1']);
    await first.write('kept');
    const second = await replace(first, 'n2');
    await closeAll([first]);
    const third = await replace(second, 'n3');
    await closeAll([second]);
    const wiped = await start('n1', ['n1', 'n3'], 'wiped');
    await expect(wiped.node.failed).rejects.toMatchObject({ code: 'INCARNATION_LOST' });
    expect(await third.read()).toEqual(['kept']);
  },
);
