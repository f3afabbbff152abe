/** Three nodes whose states outlive their processes, on the real write-ahead log and in virtual time. */
import type { KeptState, NodeId } from '@synod/core';
import { openWal } from '@synod/storage-wal/portable';
import { SimulatedDrive } from '@synod/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { add, Counter } from './counter.js';
import { engineNames } from './engines.js';
import { ids, Nodes, type Started, stop } from './nodes.js';

const segment = 'wal/00000001.log';

/** A counter that stands for a file, so every start of its node gets the same one. */
class KeptCounter extends Counter {
  override readonly keptState: KeptState = {
    isEmpty: () => this.commands === 0,
    clear: () => void Object.assign(this, { total: 0, commands: 0 }),
  };
}

async function startCluster(engine: (typeof engineNames)[number], snapshotEntries: number) {
  const nodes = new Nodes(engine);
  const drives = new Map(ids.map((id) => [id, new SimulatedDrive()]));
  const files = new Map(ids.map((id) => [id, new KeptCounter()]));
  const started = new Map<NodeId, Started>();
  const drive = (id: NodeId) => drives.get(id) ?? expect.unreachable();
  const file = (id: NodeId) => files.get(id) ?? expect.unreachable();
  const node = (id: NodeId) => started.get(id)?.node ?? expect.unreachable();
  const start = async (id: NodeId) => {
    const sizes = { preallocateBytes: 0, reserveBytes: 0 };
    const storage = await openWal({
      fileSystem: drive(id).boot(),
      incarnation: id.slice(1).repeat(32),
      ...sizes,
    });
    const engineLimits = { retainedEntries: 0 };
    started.set(id, await nodes.start(id, { storage, snapshotEntries, engineLimits, counter: file(id) }));
  };
  const kill = async (id: NodeId) => {
    const left = drive(id).copy();
    await node(id).stop();
    drives.set(id, left);
  };
  const total = (id: NodeId) => nodes.eventually(() => node(id).read(() => file(id).total));
  const addTen = async () => {
    for (let count = 0; count < 10; count++) await nodes.eventually(() => node('n1').submit(add(1)));
    await nodes.pass(200);
  };
  onTestFinished(() => stop([...started.values()]));
  for (const id of ids) await start(id);
  await addTen();
  return { nodes, drives, drive, files, file, node, start, kill, total, addTen };
}

describe.each(engineNames.flatMap((engine) => [[engine, 1000] as const, [engine, 7] as const]))(
  'with %s and a snapshot every %i entries',
  (engine, snapshotEntries) => {
    it('a state is neither changed nor read until its node has a leader', async () => {
      const { nodes, file, node, start, kill, total } = await startCluster(engine, snapshotEntries);
      for (const id of ids) await kill(id);
      await start('n1');
      await nodes.pass(500);
      expect(file('n1')).toMatchObject({ total: 10, commands: 10 });
      const anyAge = { stalenessMsMax: Number.POSITIVE_INFINITY, timeoutMs: 100 };
      await expect(nodes.ended(node('n1').readBounded(() => 0, anyAge))).rejects.toThrow();
      await start('n2');
      expect([await total('n1'), await total('n2')]).toEqual([10, 10]);
    });

    it('an outdated copy of a directory does not replace the newer state', async () => {
      const { nodes, drives, drive, file, node, start, kill, addTen } = await startCluster(
        engine,
        snapshotEntries,
      );
      const copy = drive('n3').copy();
      await addTen();
      await nodes.ended(node('n3').close());
      await kill('n3');
      for (const id of ['n1', 'n2']) await nodes.ended(node(id).close());
      drives.set('n3', copy);
      await start('n3');
      await nodes.pass(500);
      await start('n1');
      await expect(nodes.ended(node('n3').failed)).rejects.toMatchObject({ code: 'DATA_LOST' });
      expect(file('n3').total).toBe(20);
    });

    it('a damaged log refuses the state, and is repaired once the file is moved away', async () => {
      const { nodes, drive, files, file, node, start, kill, total } = await startCluster(
        engine,
        snapshotEntries,
      );
      await kill('n2');
      const bytes = drive('n2').bytesOf(segment);
      drive('n2').damage(segment, bytes.subarray(0, bytes.length / 2));
      // The first start cuts the log, so the second one finds an intact but shorter log.
      for (const _ of [1, 2])
        await expect(start('n2')).rejects.toThrow(
          /not empty, but the log .* was damaged.*Move its files away/,
        );
      expect(file('n2').total).toBe(10);
      files.set('n2', new KeptCounter());
      await start('n2');
      expect(await total('n2')).toBe(10);
      await nodes.pass(100);
      expect(node('n2').status().damage).toBeUndefined();
      await kill('n2');
      await start('n2');
      expect(await total('n2')).toBe(10);
    });

    it('a node that has missed commands and crashes while it catches up is never refused', async () => {
      const { nodes, start, kill, total, addTen } = await startCluster(engine, snapshotEntries);
      await kill('n3');
      await addTen();
      for (let ms = 0; ms <= 60; ms += 5) {
        await start('n3');
        await nodes.pass(ms);
        await kill('n3');
      }
      await start('n3');
      expect(await total('n3')).toBe(20);
    });
  },
);
