/** Voters that differ without a majority serve no state, and no other node can cause that. */
import type { NodeId } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { type Standing, verdictOf } from '../src/applying/verdict.js';
import { AddressedNodes } from './addressed-nodes.js';
import { add, Counter } from './counter.js';
import { engineNames } from './engines.js';

const three = ['a', 'b', 'c'];

/** Returns a cluster whose nodes store a snapshot after each command, so that a restart repairs no state. */
async function startCluster(engine: (typeof engineNames)[number], voters = three, snapshotEntries = 1) {
  const nodes = new AddressedNodes(engine);
  const counters = new Map<NodeId, Counter>();
  const counter = (id: NodeId) => counters.get(id) ?? expect.unreachable();
  const restart = (id: NodeId, peers?: readonly NodeId[], total = 0) => {
    nodes.crash(id);
    counters.set(id, Object.assign(new Counter(), { total }));
    const options = { counter: counter(id), snapshotEntries };
    if (peers !== undefined) nodes.launch(id, 'peers', peers, options);
    else if (voters.includes(id)) nodes.launch(id, 'new', voters, options);
    else nodes.launch(id, 'join', ['a'], options);
  };
  const read = (id: NodeId) =>
    nodes.ended(nodes.node(id).read(() => counter(id).total)).catch((error) => error.code);
  /** Adds 1 on all nodes, and 50 more on one. Then waits for the next comparison. */
  const spoil = async (id: NodeId) => {
    counter(id).total += 50;
    await nodes.eventually(() => nodes.node('a').submit(add(1)));
    await nodes.pass(11_000);
  };
  for (const id of voters) restart(id);
  await nodes.write('a');
  await nodes.pass(200);
  return { nodes, counter, restart, read, spoil };
}

describe.each(engineNames)('with %s', (engine) => {
  it('two voters that differ refuse calls, also after a restart, until the third decides', async () => {
    const { nodes, restart, read, spoil } = await startCluster(engine);
    nodes.crash('c');
    await spoil('a');
    expect([await read('a'), await read('b')]).toEqual(['STATE_DISPUTED', 'STATE_DISPUTED']);
    nodes.crash('b');
    restart('a');
    await nodes.pass(1000);
    expect(await read('a')).toBe('STATE_DISPUTED');
    for (const id of ['b', 'c']) restart(id);
    await nodes.ready('b');
    await nodes.pass(1000);
    expect([await read('a'), await read('b')]).toEqual(['STATE_DIVERGED', 2]);
    await expect(nodes.ended(nodes.node('a').keepState())).rejects.toThrow('a majority of the voters agrees');
  });

  it.each([
    ['a', 'b'],
    ['b', 'a'],
  ])('the choice of %s outlasts restarts', async (kept, other) => {
    const { nodes, restart, read, spoil } = await startCluster(engine);
    nodes.crash('c');
    await spoil(other);
    await nodes.ended(nodes.node(kept).keepState());
    await nodes.pass(100);
    for (const id of [kept, other]) restart(id);
    await nodes.pass(12_000);
    expect([await read(kept), await read(other)]).toEqual([2, 'STATE_DIVERGED']);
  });

  it('an outvoted voter does not stop the last correct one', async () => {
    const { nodes, read, spoil } = await startCluster(engine);
    await spoil('b');
    nodes.crash('c');
    await nodes.pass(12_000);
    expect([await read('a'), await read('b')]).toEqual([2, 'STATE_DIVERGED']);
  });

  it('the last unmarked voter is neither removed nor demoted, until another state is kept', async () => {
    const { nodes, read, spoil } = await startCluster(engine);
    const { members } = nodes.node('c');
    await spoil('c');
    await nodes.ended(members.remove('a'));
    const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('synod resync --keep') };
    await expect(nodes.ended(members.remove('b'))).rejects.toMatchObject(refusal);
    const demotion = members.execute({ type: 'set', id: 'b', role: 'learner' }, 3000);
    await expect(nodes.ended(demotion)).rejects.toMatchObject(refusal);
    await nodes.eventually(() => nodes.node('c').keepState());
    await nodes.ended(members.remove('b'));
    expect(await read('c')).toBe(52);
  });

  it('diverged voters that become a majority confirm their state only on request', async () => {
    const { nodes, counter, restart, read, spoil } = await startCluster(engine, [...three, 'd', 'e']);
    counter('d').total += 50;
    await spoil('e');
    for (const id of ['a', 'b']) await nodes.ended(nodes.node('c').members.remove(id));
    restart('d');
    await nodes.pass(12_000);
    expect([await read('c'), await read('d'), await read('e')]).toEqual([
      2,
      'STATE_DIVERGED',
      'STATE_DIVERGED',
    ]);
    expect(nodes.node('d').divergence?.message).toContain('synod resync --keep');
    await nodes.eventually(() => nodes.node('d').keepState());
    await nodes.pass(12_000);
    expect([await read('c'), await read('d'), await read('e')]).toEqual(['STATE_DIVERGED', 52, 52]);
  });

  it.each(['replace', 'peers'])('a new voter with the same fault confirms no state (%s)', async (way) => {
    const { nodes, restart, read, spoil } = await startCluster(engine, three, 1000);
    await spoil('b');
    nodes.crash('c');
    const peers = way === 'peers' ? ['a', 'b', 'd'] : undefined;
    if (peers !== undefined) {
      restart('a', peers);
      restart('b', peers, 50);
    }
    await nodes.pass(2000);
    restart('d', peers, 50);
    await nodes.until(() => nodes.isAdmitted('d'));
    if (peers === undefined) await nodes.ended(nodes.node('a').members.replace('c', 'd'));
    await nodes.pass(12_000);
    expect(await nodes.ended(nodes.node('a').members.list())).toMatchObject(
      ['a', 'b', 'd'].map((id) => ({ id, role: 'voter' })),
    );
    expect([await read('a'), await read('b'), await read('d')]).toEqual([
      2,
      'STATE_DIVERGED',
      'STATE_DIVERGED',
    ]);
  });

  it('a learner that restarts with another state replaces the only voter only on request', async () => {
    const { nodes, restart, read } = await startCluster(engine, ['a'], 1000);
    const { members } = nodes.node('a');
    restart('d');
    await nodes.ready('d');
    restart('d', undefined, 50);
    await nodes.ready('d');
    await expect(nodes.ended(members.replace('a', 'd'))).rejects.toThrow('a must remain a voter');
    expect([await read('a'), await read('d')]).toEqual([1, 'STATE_DIVERGED']);
    await nodes.ended(members.promote('d'));
    await nodes.eventually(() => nodes.node('d').keepState());
    await nodes.ended(nodes.node('d').members.remove('a'));
    expect(await nodes.write('d')).toBe(52);
  });

  it('a new node answers no read that contradicts the voters, and does not stop them', async () => {
    const { nodes, counter, restart, read } = await startCluster(engine, ['a'], 1000);
    counter('a').total = 77;
    restart('d');
    await nodes.until(() => nodes.isAdmitted('d'));
    await nodes.pass(100);
    expect([await read('d'), await read('a')]).toEqual(['STATE_DIVERGED', 77]);
  });

  it('an older copy of a voter with another state causes no dispute', async () => {
    const { nodes, counter, restart, read } = await startCluster(engine);
    const older = nodes.copyOfIdentity('b');
    nodes.crash('c');
    nodes.crash('b');
    nodes.storages.set('b', await older);
    restart('b');
    counter('b').total = 77;
    await nodes.pass(11_000);
    expect(nodes.failures.get('b')).toBe('DATA_LOST');
    expect(nodes.node('a').divergence).toBeUndefined();
    restart('c');
    await nodes.ready('a');
    expect(await read('a')).toBe(1);
  });
});

it.each<[string, Record<NodeId, string>, Record<NodeId, Standing>, string]>([
  ['two voters', { a: 'x', b: 'y' }, {}, 'disputed'],
  ['a learner or a removed node', { a: 'x', d: 'y' }, {}, 'unconfirmed'],
  ['an outvoted voter', { a: 'x', b: 'y' }, { b: 'diverged' }, 'unconfirmed'],
  ['only outvoted voters', { b: 'y', c: 'y' }, { b: 'diverged', c: 'diverged' }, 'unconfirmed'],
  ['an outvoted voter that another confirms', { a: 'x', b: 'y', c: 'y' }, { b: 'diverged' }, 'majority'],
  ['a choice', { a: 'x', b: 'y' }, { b: 'chosen' }, 'chosen'],
  ['two choices', { a: 'x', b: 'y' }, { a: 'chosen', b: 'chosen' }, 'disputed'],
  ['a choice against a majority', { a: 'x', b: 'y', c: 'x' }, { b: 'chosen' }, 'majority'],
  ['the choice of a removed node', { a: 'x', d: 'y' }, { d: 'chosen' }, 'unconfirmed'],
])('the verdict on different states with %s', (_, digests, marked, type) => {
  const standings = new Map(Object.keys(digests).map((id) => [id, marked[id] ?? 'unmarked']));
  expect(verdictOf({ digests: new Map(Object.entries(digests)), standings }, three).type).toBe(type);
});
