/** Follows the advice for a node that has stopped because of its directory, while other nodes lag and restart. */
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '@synod/testing/internal/processes';
import { afterAll, describe, expect, it } from 'vitest';
import { restore } from '../src/index.js';
import { closeAll, first, founders, type RealNode, Site, timeoutMs, untilFinding } from './real-nodes.js';

afterAll(cleanUp);

const start = (site: Site, id: string, folder = 'data') => site.start(folder, id, { peers: site.peers('a') });

/** Returns n1 after a write that only n1 and n3 have stored. The folder `older` has a copy of n3 without that write. */
async function writeWithoutN2(site: Site): Promise<RealNode> {
  const nodes = await site.startAll('data', { peers: site.peers('a') });
  await first(nodes).write('all');
  for (const node of nodes) await node.read();
  await closeAll(nodes);
  await site.copy('data', 'older', 'n3');
  const [n1, n3] = await Promise.all([start(site, 'n1'), start(site, 'n3')]);
  await n1.write('without n2');
  await closeAll([n3]);
  return n1;
}

async function expectToStop(starting: Promise<RealNode>, code: string): Promise<void> {
  const failed = starting.then(({ node }) => node.failed.finally(() => node.close()));
  await expect(failed).rejects.toMatchObject({ code });
}

/** Each fault leaves n3 stopped, and n1 running. `write` adds a text that must not be lost. */
const faults = {
  'an empty disk': (site) => expectToStop(start(site, 'n3', 'empty'), 'INCARNATION_LOST'),
  'an older copy': (site) => expectToStop(start(site, 'n3', 'older'), 'DATA_LOST'),
  async 'a damaged identity'(site) {
    await writeFile(join(site.root, 'data', 'n3', 'identity'), 'damaged');
    await expectToStop(start(site, 'n3'), 'STORAGE_CORRUPT');
  },
  async 'a backup that was restored only there'(site, n1) {
    const file = join(site.root, 'backup');
    const n3 = await start(site, 'n3');
    await n1.node.backup(file, { timeoutMs });
    await closeAll([n3]);
    await restore({ file, directory: join(site.root, 'restored'), ids: founders, cluster: 'synod' });
    const restored = await start(site, 'n3', 'restored');
    await untilFinding(restored, 'OTHER_EPOCH');
    await closeAll([restored]);
  },
  async 'a second process on a copy'(site, _, write) {
    await site.copy('data', 'copy', 'n3');
    const options = { address: site.address('b', 'n3'), join: site.address('a', 'n1') };
    const copy = await site.start('copy', 'n3', options);
    await write('written with the copy');
    await closeAll([copy, await start(site, 'n3')]);
  },
} satisfies Record<
  string,
  (site: Site, n1: RealNode, write: (text: string) => Promise<unknown>) => Promise<void>
>;

describe.concurrent('a node', { timeout: 180_000 }, () => {
  it.for([
    ['an empty disk', 'raft'],
    ['an older copy', 'paxos'],
    ['a damaged identity', 'paxos'],
    ['a backup that was restored only there', 'raft'],
    ['a second process on a copy', 'raft'],
  ] as const)('with %s is replaced without a loss (%s)', async ([fault, engine], test) => {
    const site = await Site.create('open', engine, test);
    const before = await writeWithoutN2(site);
    const texts = ['all', 'without n2'];
    await faults[fault](site, before, async (text) => {
      await before.write(text);
      texts.push(text);
    });
    await closeAll([before]);
    const [n1, n2] = await Promise.all([start(site, 'n1'), start(site, 'n2')]);
    const n4 = await site.start('data', 'n4', {
      address: site.address('a', 'n4'),
      join: site.address('a', 'n1'),
    });
    // The second call stands for a repetition after a lost answer.
    for (const { node } of [n1, n2]) await node.members.replace('n3', 'n4', { timeoutMs });
    await closeAll([n1]);
    expect(await n4.read()).toEqual(texts);
  });

  it.for([
    ['an empty disk', 'paxos'],
    ['an older copy', 'raft'],
  ] as const)('that was started on %s continues on its own directory (%s)', async ([fault, engine], test) => {
    const site = await Site.create('open', engine, test);
    const n1 = await writeWithoutN2(site);
    await faults[fault](site);
    await closeAll([n1]);
    const [n2] = await Promise.all([start(site, 'n2'), start(site, 'n3')]);
    expect(await n2.read()).toEqual(['all', 'without n2']);
  });

  it('whose directory was renamed during writes has them all after it is renamed back', async (test) => {
    const site = await Site.create('open', 'raft', test);
    const [directory, renamed] = [join(site.root, 'data', 'n1'), join(site.root, 'renamed')];
    const before = await site.start('data', 'n1', {});
    const acknowledged: string[] = [];
    const writeUntilFailure = async (writer: string) => {
      for (let count = 0; ; count++) {
        await before.write(`${writer}${count}`);
        acknowledged.push(`${writer}${count}`);
      }
    };
    const writers = Promise.allSettled(['a', 'b', 'c'].map(writeUntilFailure));
    await test.expect.poll(() => acknowledged.length, { timeout: timeoutMs }).toBeGreaterThan(20);
    await rename(directory, renamed);
    await expect(before.node.failed).rejects.toThrow('was changed while the node was running');
    await writers;
    await closeAll([before]);
    await rename(renamed, directory);
    const after = await site.start('data', 'n1', {});
    expect(await after.read()).toEqual(expect.arrayContaining(acknowledged));
  });
});
