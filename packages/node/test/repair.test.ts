/** Nodes on the real write-ahead log whose disks are damaged, in virtual time. */
import type { NodeId } from '@synod/core';
import { openWal } from '@synod/storage-wal/portable';
import { SimulatedDrive } from '@synod/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { add } from './counter.js';
import { engineNames } from './engines.js';
import { ids, Nodes, type Started, stop } from './nodes.js';
import { openSolo } from './single-node.js';

const segment = 'wal/00000001.log';

/** Starts three nodes, and lets n3 miss ten commands. */
async function startCluster(engine: (typeof engineNames)[number], snapshotEntries = 1000) {
  const nodes = new Nodes(engine);
  const drives = new Map(ids.map((id) => [id, new SimulatedDrive()]));
  const started = new Map<NodeId, Started>();
  const drive = (id: NodeId) => drives.get(id) ?? expect.unreachable();
  const member = (id: NodeId) => started.get(id) ?? expect.unreachable();
  const start = async (id: NodeId) => {
    const incarnation = id.slice(1).repeat(32);
    const storage = await openWal({
      fileSystem: drive(id).boot(),
      incarnation,
      preallocateBytes: 0,
      reserveBytes: 0,
    });
    const engineLimits = { retainedEntries: 0 };
    started.set(id, await nodes.start(id, { storage, snapshotEntries, engineLimits }));
  };
  const kill = async (id: NodeId) => {
    const left = drive(id).copy();
    await member(id).node.stop();
    drives.set(id, left);
  };
  const read = (id: NodeId, mode: 'index' | 'quorum' = 'index') =>
    member(id).node.read(() => member(id).counter.total, { mode, timeoutMs: 500 });
  const total = (id: NodeId) => nodes.eventually(() => read(id));
  const snapshotOf = (id: NodeId) =>
    drive(id)
      .files()
      .find((file) => file.endsWith('.snapshot')) ?? expect.unreachable();
  onTestFinished(() => stop([...started.values()]));
  for (const id of ids) await start(id);
  await total('n3');
  await kill('n3');
  for (let count = 0; count < 10; count++) await nodes.eventually(() => member('n1').node.submit(add(1)));
  await nodes.pass(100);
  return { nodes, drive, member, start, kill, read, total, snapshotOf };
}

describe.each(engineNames)('with %s', (engine) => {
  it('a node with a truncated log elects no node that lacks its entries, and votes again once repaired', async () => {
    const { nodes, drive, member, start, kill, read, total } = await startCluster(engine);
    await Promise.all([kill('n1'), kill('n2')]);
    const bytes = drive('n2').bytesOf(segment);
    drive('n2').damage(segment, bytes.subarray(0, bytes.length / 2));
    for (const id of ['n2', 'n3', 'n2']) {
      await member(id).node.stop();
      await start(id);
      await nodes.pass(1000, 10);
    }
    for (const id of ['n2', 'n3']) {
      expect(member(id).node.leader).toBeUndefined();
      await expect(nodes.ended(read(id, 'quorum'))).rejects.toMatchObject({ retryable: true });
    }
    expect(member('n2').node.status().reason).toMatch(/does not vote until .*00000001.log is damaged/);
    await start('n1');
    expect(await total('n2')).toBe(10);
    await nodes.pass(20);
    expect(member('n2').node.status().damage).toBeUndefined();
    await Promise.all([kill('n1'), kill('n2')]);
    await start('n2');
    expect(await total('n3')).toBe(10);
  });

  it('a node starts above its previous term each time that its log is lost', async () => {
    const { nodes, drive, member, start, kill } = await startCluster(engine);
    await kill('n1');
    for (let losses = 0; losses < 2; losses++) {
      const { term } = member('n2').node.status().engine;
      await kill('n2');
      for (const file of drive('n2').files()) if (file.endsWith('.log')) drive('n2').lose(file);
      await start('n2');
      await nodes.pass(20);
      expect(member('n2').node.status().engine.term).toBeGreaterThan(term);
    }
  });

  it('a node that has lost its snapshot fetches one from a leader that keeps running', async () => {
    const { drive, member, start, kill, total, snapshotOf } = await startCluster(engine, 3);
    await start('n3');
    await total('n3');
    const id = member('n1').node.isLeader ? 'n2' : 'n1';
    await kill(id);
    drive(id).lose(snapshotOf(id));
    await start(id);
    expect(await total(id)).toBe(10);
    expect(member(id).node.metrics().snapshotsReceived).toBe(1);
  });

  it('running nodes take their rotten snapshots again, so that a lagging node gets one', async () => {
    const { nodes, drive, member, start, kill, total, snapshotOf } = await startCluster(engine, 3);
    for (const id of ['n1', 'n2']) {
      await member(id).node.takeSnapshot();
      drive(id).damage(snapshotOf(id), drive(id).bytesOf(snapshotOf(id)).fill(0xff, -30, -20));
    }
    await start('n3');
    expect(await total('n3')).toBe(10);
    await nodes.pass(1200, 10);
    for (const id of ['n1', 'n2']) {
      await kill(id);
      await start(id);
      expect(member(id).node.status().damage).toBeUndefined();
    }
  });
});

it('a new term is recorded with its first save, not with a later one', async () => {
  const { node, engine, storage, tick } = await openSolo();
  onTestFinished(() => node.stop());
  await node.propose(add(1));
  const save = vi.spyOn(storage, 'save');
  engine.emit({ save: engine.write(), events: [{ type: 'termChanged', from: 0, to: 1, reason: 'a vote' }] });
  await tick(2);
  expect(save.mock.lastCall?.[0].repairRecord).toBeDefined();
});
