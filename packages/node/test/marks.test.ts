/** What a node finds out about its own disk or state survives restarts and changes of leader, and can be repaired. */
import type { NodeId } from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readIdentityMessage, writeIdentityMessage } from '../src/identity/identity-messages.js';
import { add } from './counter.js';
import { engineNames } from './engines.js';
import { ids, Nodes, type Started, stop } from './nodes.js';
import type { TestSettings } from './open-node.js';
import { HeldTransport } from './scripted-engine.js';
import { openSolo, type Solo } from './single-node.js';

const incarnationOf = ({ node }: Started) => node.platform.storage.incarnations.own;

async function startCluster(engine: (typeof engineNames)[number], settings: TestSettings = {}) {
  const nodes = new Nodes(engine);
  const running = new Map<NodeId, Started>();
  onTestFinished(() => stop([...running.values()]));
  const member = (id: NodeId) => running.get(id) ?? expect.unreachable();
  const restart = async (id: NodeId, changed: TestSettings = {}) => {
    await running.get(id)?.node.stop();
    running.set(id, await nodes.start(id, { tickMs: 100, ...settings, ...changed }));
  };
  const pass = (seconds: number) => nodes.pass(seconds * 1000, 100);
  const leader = () =>
    [...running.values()].find(({ node }) => node.isLeader && node.status().state === 'running') ??
    expect.unreachable();
  const write = () => nodes.ended(leader().node.propose(add(1)));
  const read = (id: NodeId) =>
    nodes.ended(member(id).node.read(() => member(id).counter.total)).catch((error) => error.code);
  const diverged = () => ids.filter((id) => member(id).node.divergence !== undefined);
  for (const id of ids) await restart(id);
  await pass(4);
  await write();
  await pass(0.5);
  const [follower = '', other = ''] = ids.filter((id) => id !== leader().id);
  return { nodes, member, restart, pass, leader, write, read, diverged, follower, other };
}

describe.each(engineNames)('with %s', (engine) => {
  it('a replica with a wrong snapshot still refuses calls after a restart', async () => {
    const { nodes, member, restart, pass, write, read, follower } = await startCluster(engine, {
      snapshotEntries: 1,
    });
    member(follower).counter.total = 77;
    await write();
    await pass(11);
    await restart(follower);
    for (let step = 0; step < 10; step++) {
      expect(await read(follower)).toBe('STATE_DIVERGED');
      await pass(0.3);
    }
    expect(member(follower).node.divergence?.message).toContain(`synod member replace ${follower}`);
    if (engine === 'paxos') return;
    await nodes.ended(member(follower).node.requestSnapshot());
    await pass(2);
    await restart(follower);
    expect(member(follower).node.divergence).toBeUndefined();
    await pass(1);
    expect(await read(follower)).toBe(2);
  });

  it('a replica that rebuilds the right state answers again as soon as it was compared', async () => {
    const { nodes, member, restart, pass, read, follower } = await startCluster(engine);
    member(follower).counter.total = 77;
    await pass(11);
    await restart(follower);
    expect(await read(follower)).toBe('STATE_DIVERGED');
    await pass(1.5);
    expect(await read(follower)).toBe(1);
    expect(nodes.storages.get(follower)?.incarnations.marks.has('diverged')).toBe(false);
  });

  it('the chosen replica stays in service when no two states are equal, whichever is elected', async () => {
    const cluster = await startCluster(engine, { snapshotEntries: 1 });
    const { nodes, member, restart, pass, leader, write, diverged, follower, other } = cluster;
    const { id } = leader();
    member(follower).counter.total = 77;
    member(other).counter.total = 88;
    await write();
    await pass(11);
    expect(diverged()).toEqual(ids);
    await nodes.eventually(() => member(id).node.keepState());
    await pass(1);
    for (const each of [follower, other]) await restart(each);
    await member(id).node.stop();
    await pass(15);
    await restart(id);
    await pass(25);
    expect([diverged(), leader().id]).toEqual([[follower, other], id]);
    expect((await write()).result.total).toBe(3);
  });

  it('no voter returns to service when all have diverged, until one is chosen', async () => {
    const { nodes, member, restart, pass, write, diverged } = await startCluster(engine, {
      snapshotEntries: 1,
    });
    for (const [position, id] of ids.entries()) member(id).counter.total = 10 * position;
    await write();
    await pass(0.5);
    for (const id of ids) await nodes.storages.get(id)?.incarnations.mark('diverged', '1');
    for (const id of ids) await restart(id);
    await pass(15);
    expect(diverged()).toEqual(ids);
    await nodes.eventually(() => member('n1').node.keepState());
    await pass(15);
    expect(diverged()).toEqual(['n2', 'n3']);
    expect((await write()).result.total).toBe(2);
  });

  it('a node that has lost acknowledged entries stops, and does not start again', async () => {
    const { nodes, member, restart, pass, follower } = await startCluster(engine);
    await member(follower).node.stop();
    const older = new MemoryNodeStorage(incarnationOf(member(follower)));
    await older.incarnations.admit({ id: follower, founders: ids });
    nodes.storages.set(follower, older);
    await restart(follower);
    await pass(2);
    const lost = { code: 'DATA_LOST', message: expect.stringContaining('synod member replace') };
    await expect(member(follower).node.failed).rejects.toMatchObject(lost);
    await expect(restart(follower)).rejects.toMatchObject(lost);
  });

  it.each(['kept running', 'crashed', 'crashed with it'])(
    'an older copy never answers peers that have %s under a new leader',
    async (how) => {
      const { nodes, member, restart, pass, leader, write, follower, other } = await startCluster(engine);
      const { id } = leader();
      const incarnation = incarnationOf(member(follower));
      await write();
      await pass(1.5);
      // Peers also save the counts when a connection ends, unless they have crashed by then.
      if (how === 'crashed with it') for (const each of ids) nodes.storages.get(each)?.fail('crash');
      await member(follower).node.stop();
      if (how === 'kept running') await nodes.ended(leader().node.transferLeadership(other));
      else {
        for (const each of [id, other]) nodes.storages.get(each)?.fail('crash');
        for (const each of [id, other]) await restart(each);
        await pass(5);
      }
      const older = new MemoryNodeStorage(incarnation);
      await older.incarnations.admit({ id: follower, founders: ids });
      nodes.storages.set(follower, older);
      await restart(follower);
      await pass(1);
      expect(member(follower).node.metrics().messagesReceived).toBe(0);
      const lost = { code: 'DATA_LOST', message: expect.stringContaining('older copy') };
      await expect(member(follower).node.failed).rejects.toMatchObject(lost);
      await expect(restart(follower)).rejects.toMatchObject(lost);
      expect((await write()).result.total).toBe(3);
    },
  );

  it('a founder that is refused during its delay has taken no command, and does not start again', async () => {
    const nodes = new Nodes(engine);
    const transport = new HeldTransport('n1');
    const options = { founders: ['n1'], probedWithinMs: 100 };
    const { node } = await nodes.start('n1', { ...options, transport });
    node.campaign();
    await nodes.pass(90);
    await expect(node.propose(add(1))).rejects.toMatchObject({ code: 'NOT_ADMITTED' });
    transport.handler.onRefused('n2', { code: 'INCARNATION_LOST', reason: 'it has another incarnation' });
    await expect(node.failed).rejects.toMatchObject({ code: 'INCARNATION_LOST' });
    await expect(nodes.start('n1', options)).rejects.toMatchObject({ code: 'INCARNATION_LOST' });
    const fresh = await nodes.start('n2', { ...options, founders: ['n2'] });
    await nodes.eventually(() => fresh.node.propose(add(1)));
    await stop([fresh]);
  });
});

it('the only voter keeps running when a peer refuses its incarnation', async () => {
  const { node, transport, storage, tick } = await openSolo();
  transport.handler.onRefused('n2', { code: 'INCARNATION_LOST', reason: 'it has another incarnation' });
  await tick();
  expect(node.state).toBe('running');
  expect(storage.incarnations.marks.has('wiped')).toBe(false);
});

it('a node is not retired by the writes of a copy that was started while it ran, but refuses their witness', async () => {
  const reconnect = ({ transport }: Solo) => {
    transport.handler.onPeerUp('n2');
    const own = readIdentityMessage(transport.sent.at(-1)?.payload ?? new Uint8Array());
    if (own.type !== 'introduction') expect.unreachable();
    const theirs = { ...own, disowned: [], seen: { processId: 77, writes: 1000 } };
    transport.handler.onPayload('n2', writeIdentityMessage(theirs));
  };
  const expectRefusal = async ({ node, tick }: Solo) => {
    await tick();
    expect(node.status()).toMatchObject({
      state: 'running',
      mismatches: [{ peer: 'n2', refusal: { reason: expect.stringContaining('another copy') } }],
    });
  };
  const original = await openSolo();
  reconnect(original);
  await expectRefusal(original);
  await original.node.stop();
  const restarted = await openSolo({ storage: original.storage.reopen(), isConnected: false });
  reconnect(restarted);
  await expectRefusal(restarted);
});

it('an older copy stops even if it has made as many writes as it lacks before a peer connects', async () => {
  const { node, storage, transport, tick } = await openSolo({ isConnected: false });
  await node.propose(add(1));
  transport.handler.onPeerUp('n2');
  const own = readIdentityMessage(transport.sent.at(-1)?.payload ?? new Uint8Array());
  if (own.type !== 'introduction') expect.unreachable();
  const seen = { processId: 77, writes: storage.writeCount };
  transport.handler.onPayload('n2', writeIdentityMessage({ ...own, seen }));
  await tick();
  expect(storage.incarnations.marks.get('lost')).toEqual(expect.stringContaining('older copy'));
  await expect(node.failed).rejects.toMatchObject({ code: 'DATA_LOST' });
});
