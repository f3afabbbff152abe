/** The recovery of a quorum for `embed` and `open`, on the real disk and network. */
import { join } from 'node:path';
import { cleanUp, reserveAddress, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, describe, expect, it } from 'vitest';
import { embed, machine, open, recoverQuorum } from '../src/index.js';

afterAll(cleanUp);

const notes = machine({
  initial: { notes: [] as string[] },
  commands: { add: (state, text: string, { index }) => state.notes.push(text) && index },
});

describe.each(['raft', 'paxos'] as const)('on %s', (engine) => {
  /** Returns the options of three founders, and of a node that joins later. */
  async function cluster() {
    const folder = await temporaryDirectory('recovery');
    const address = async () => `ws://${await reserveAddress()}`;
    const peers = { n1: await address(), n2: await address(), n3: await address() };
    const shared = (id: string) => ({ id, engine, directory: join(folder, id), electionTimeoutMs: 300 });
    const late = { ...shared('n4'), address: await address(), join: peers.n1 };
    return { founder: (id: string) => ({ ...shared(id), peers }), late };
  }

  it('a store keeps its keys, cancels old watches and continues above the tokens that it has missed', async () => {
    const { founder, late } = await cluster();
    const [n1, n2, n3] = await Promise.all([
      embed(founder('n1')),
      embed(founder('n2')),
      embed(founder('n3')),
    ]);
    await n1.client.keys('').put('kept', 1);
    await n1.close();
    const lost = await n2.client.lock('job');
    await lost.release();
    await Promise.all([n2.close(), n3.close()]);

    await recoverQuorum({ directory: founder('n1').directory });
    await using alone = await embed(founder('n1'));
    await using lock = await alone.client.lock('job');
    expect(lock.token).toBeGreaterThan(lost.token);
    const watch = alone.client.keys('').watch({ from: lost.token + 1 });
    await expect(watch[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'COMPACTED' });
    await using joined = await embed(late);
    expect(await joined.client.keys('').get('kept')).toMatchObject({ value: 1 });
  });

  it('a machine keeps its state, and continues above the indexes that it has missed', async () => {
    const { founder, late } = await cluster();
    const start = (id: string) => open({ machine: notes, ...founder(id) });
    const [n1, n2, n3] = await Promise.all([start('n1'), start('n2'), start('n3')]);
    await n1.commands.add('kept');
    await n1.close();
    const lost = await n2.commands.add('lost');
    await Promise.all([n2.close(), n3.close()]);

    await recoverQuorum({ directory: founder('n1').directory });
    await using alone = await start('n1');
    expect(await alone.commands.add('new')).toBeGreaterThan(lost);
    await using joined = await open({ machine: notes, ...late });
    expect(await joined.read((state) => [...state.notes])).toEqual(['kept', 'new']);
    await alone.close();
    await using again = await start('n1');
    expect(await again.members.list()).toMatchObject([{ id: 'n1' }, { id: 'n4' }]);
  });
});
