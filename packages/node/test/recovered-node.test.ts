/** A recovered node and the majority that it has replaced do not both serve. */
import type { NodeId } from '@synod/core';
import { createMembership } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { AddressedNodes, addressOf } from './addressed-nodes.js';
import { Counter } from './counter.js';
import { engineNames } from './engines.js';

const three = ['a', 'b', 'c'];

/** Stops a node, and stores what `recoverQuorum` stores. `backup.slow.test.ts` tests that function. */
async function recover(
  nodes: AddressedNodes,
  id: NodeId,
  { damagedMark = '', newEpoch = '1-0123456789abcdef' } = {},
): Promise<void> {
  const { epoch, members } = nodes.node(id);
  const former = members.known().members;
  const storage = await nodes.copyOfIdentity(id);
  nodes.wipe(id);
  await storage.incarnations.mark('former-epochs', JSON.stringify([epoch]));
  await storage.incarnations.mark('former-members', JSON.stringify(former));
  if (damagedMark !== '') await storage.incarnations.mark(damagedMark, 'the mark is damaged');
  await storage.incarnations.admit({ id, founders: three, epoch: newEpoch });
  const position = { index: 100, term: 1 };
  const writer = await storage.beginSnapshot({ ...position, membership: createMembership([id]) });
  for (const piece of new Counter().snapshot()) await writer.write(piece);
  await writer.commit();
  await storage.save({ receipt: { sequence: 1 }, discardThrough: position, entries: [] });
  nodes.storages.set(id, storage);
}

describe.each(engineNames)('with %s', (engine) => {
  async function found(): Promise<AddressedNodes> {
    const nodes = new AddressedNodes(engine);
    await nodes.found(three);
    await nodes.pass(200);
    return nodes;
  }

  async function expectServing(nodes: AddressedNodes, ids: readonly NodeId[]): Promise<void> {
    await nodes.pass(4000);
    expect(ids.filter((id) => nodes.failures.has(id))).toEqual([]);
    for (const id of ids) await nodes.write(id);
  }

  it('a recovered node does not start beside its majority, also after a restart out of reach', async () => {
    const nodes = await found();
    await recover(nodes, 'a');
    nodes.launch('a', 'none', []);
    await expectServing(nodes, ['b', 'c']);
    expect(nodes.failures.get('a')).toBe('RECOVERY_REFUSED');
    nodes.reaches = (_, to) => to !== 'a';
    nodes.launch('a', 'none', []);
    await nodes.pass(100);
    expect(nodes.failures.get('a')).toBe('RECOVERY_REFUSED');
  });

  it('a recovered node does not start beside a majority that cannot reach it yet', async () => {
    const nodes = await found();
    await recover(nodes, 'a');
    nodes.reaches = (_, to) => to !== 'a';
    nodes.launch('a', 'none', []);
    await nodes.pass(5000);
    nodes.reaches = () => true;
    await expectServing(nodes, ['b', 'c']);
    expect(nodes.failures.get('a')).toBe('RECOVERY_REFUSED');
  });

  it.each([
    ['former-epochs', 'RECOVERY_REFUSED'],
    ['former-members', 'STORAGE_CORRUPT'],
  ])('a damaged mark %s does not let a recovered node serve beside its majority', async (mark, code) => {
    const nodes = await found();
    await recover(nodes, 'a', { damagedMark: mark });
    nodes.reaches = (_, to) => to !== 'a';
    nodes.launch('a', 'none', []);
    await expectServing(nodes, ['b', 'c']);
    expect(nodes.failures.get('a')).toBe(code);
  });

  it.each([
    ['as many', '1-aaaaaaaaaaaaaaaa', 'probes'],
    ['more', '2-aaaaaaaaaaaaaaaa', 'probes'],
    ['as many', '1-aaaaaaaaaaaaaaaa', 'answers'],
  ])(
    'a recovered copy does not start beside a cluster with %s recoveries (%s) that %s it',
    async (_, newEpoch, contact) => {
      const nodes = await found();
      await recover(nodes, 'a', { newEpoch });
      for (const id of ['b', 'c']) nodes.crash(id);
      nodes.launch('a', 'join', ['d']);
      await nodes.write('a');
      for (const id of ['d', 'e']) await nodes.join(id, 'a', 'voter');
      await nodes.write('d');
      await recover(nodes, 'a');
      if (contact === 'probes') await nodes.storages.get('a')?.incarnations.mark('former-members', '[]');
      else nodes.reaches = (_, to) => to !== 'a';
      nodes.launch('a', 'none', []);
      await expectServing(nodes, ['d', 'e']);
      expect(nodes.failures.get('a')).toBe('RECOVERY_REFUSED');
    },
  );

  /** Recovers `a` while `b` and `c` run, but cannot elect a leader. */
  async function recoverWithoutLeader(): Promise<AddressedNodes> {
    const nodes = await found();
    await recover(nodes, 'a');
    nodes.isMute = (id) => id !== 'a';
    await nodes.pass(2000);
    nodes.launch('a', 'none', []);
    await nodes.pass(8000);
    expect(nodes.failures.size).toBe(0);
    expect(nodes.node('a').status().reason).toContain('former cluster has answered (b, c)');
    return nodes;
  }

  it('a recovered node waits for a majority without a leader, which then continues', async () => {
    const nodes = await recoverWithoutLeader();
    nodes.isMute = () => false;
    await expectServing(nodes, ['b', 'c']);
    expect(nodes.failures.get('a')).toBe('RECOVERY_REFUSED');
  });

  it('a recovered node serves once such a majority is stopped', async () => {
    const nodes = await recoverWithoutLeader();
    nodes.crash('c');
    await expectServing(nodes, ['a']);
  });

  it('a learner whose voters are lost does not prevent the recovery', async () => {
    const nodes = await found();
    await nodes.join('d', 'a', 'learner');
    await nodes.write('d');
    await recover(nodes, 'a');
    for (const id of ['b', 'c']) nodes.crash(id);
    await nodes.pass(2000);
    nodes.launch('a', 'none', []);
    await expectServing(nodes, ['a']);
  });

  it('old nodes that return stop for good, and do not stop the recovered node at its restart', async () => {
    const nodes = await found();
    await recover(nodes, 'a');
    for (const id of ['b', 'c']) nodes.crash(id);
    nodes.launch('a', 'none', []);
    await nodes.write('a');
    nodes.crash('a');
    for (const id of ['b', 'c']) nodes.launch(id, 'new', three);
    await nodes.ready('b');
    nodes.launch('a', 'none', []);
    await expectServing(nodes, ['a']);
    nodes.crash('a');
    nodes.launch('b', 'new', three);
    await nodes.pass(100);
    expect(Object.fromEntries(nodes.failures)).toEqual({ b: 'EPOCH_ENDED', c: 'EPOCH_ENDED' });
  });

  it('an old node without a leader does not prevent the recovery', async () => {
    const nodes = await found();
    await recover(nodes, 'a');
    nodes.crash('c');
    await nodes.pass(2000);
    nodes.launch('a', 'none', []);
    await expectServing(nodes, ['a']);
  });

  it('a recovered copy that has served elsewhere stops nobody, even at the address of the original', async () => {
    const nodes = await found();
    await recover(nodes, 'a');
    nodes.reaches = (_, to) => to !== 'a';
    nodes.launch('a', 'none', [], { addresses: { a: { peer: addressOf('drill') } } });
    await expectServing(nodes, three);
    nodes.crash('a');
    nodes.reaches = () => true;
    nodes.launch('a', 'none', [], { addresses: { a: { peer: addressOf('a') } } });
    await expectServing(nodes, ['b', 'c']);
    expect(nodes.failures.get('a')).toBe('RECOVERY_REFUSED');
  });

  it('a copy that a move has left behind stops nobody, although their peers have its address', async () => {
    const nodes = new AddressedNodes(engine);
    const moved = 'ws://a:7001';
    for (const id of three) nodes.launch(id, 'peers', three);
    await nodes.write('a');
    nodes.crash('a');
    nodes.launch('a', 'join', ['b'], { addresses: { a: { peer: moved } } });
    await nodes.write('a');
    await nodes.pass(3000);
    await recover(nodes, 'a');
    nodes.reaches = (_, to) => to !== 'a';
    nodes.launch('a', 'none', []);
    await nodes.write('a');
    nodes.closedAddresses.add(moved);
    nodes.reaches = () => true;
    await expectServing(nodes, ['b', 'c']);
  });

  it('a removed node that is recovered stops nobody, although the peers of the others list it', async () => {
    const nodes = await found();
    await nodes.ended(nodes.node('b').members.remove('a'));
    await recover(nodes, 'a');
    nodes.reaches = (_, to) => to !== 'a';
    nodes.launch('a', 'none', []);
    await nodes.write('a');
    nodes.reaches = () => true;
    for (const id of ['b', 'c']) nodes.crash(id);
    for (const id of ['b', 'c']) nodes.launch(id, 'peers', three);
    await expectServing(nodes, ['b', 'c']);
  });
});
