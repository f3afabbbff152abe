/** A state that has filled the disk by itself, and shrinks again. */
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FileSystem } from '@synod/core';
import { ManualClock, MemoryNetwork } from '@synod/core/memory';
import { nodeFileSystem, openWal } from '@synod/storage-wal';
import { expect, it, onTestFinished } from 'vitest';
import { type Count, Counter } from './counter.js';
import { engineNames, engines } from './engines.js';
import { openTestNode } from './open-node.js';

const diskBytes = 3_000_000;
const valueBytes = 50_000;

/** A long command adds a value, and a short one deletes one. */
class Values extends Counter {
  override apply(_index: number, command: Uint8Array): Count {
    this.total += command.length > 1 ? 1 : -1;
    return { total: this.total, commands: ++this.commands };
  }

  override snapshot(): Iterable<Uint8Array> {
    return [new Uint8Array(this.total * valueBytes)];
  }
}

/** A directory in which the files cannot grow beyond `diskBytes` together. */
function smallDisk(folder: string): FileSystem {
  const real = nodeFileSystem(folder);
  const sizeOf = (name: string) =>
    stat(join(folder, name)).then(
      ({ size }) => size,
      () => 0,
    );
  const freeBytes = async () => {
    const sizes = await Promise.all((await readdir(folder, { recursive: true })).map(sizeOf));
    return sizes.reduce((free, size) => free - size, diskBytes);
  };
  const open = real.open.bind(real);
  real.freeBytes = freeBytes;
  real.open = async (path, mode) => {
    const file = await open(path, mode);
    const write = file.write.bind(file);
    file.write = async (parts, position) => {
      const growth = parts.reduce((end, { length }) => end + length, position) - (await file.size());
      if (growth > (await freeBytes())) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
      await write(parts, position);
    };
    return file;
  };
  return real;
}

it.each(engineNames)('with %s, writes resume after a part of the data was deleted', async (engine) => {
  const folder = await mkdtemp(join(tmpdir(), 'synod-small-disk-'));
  const settings = { incarnation: '1'.repeat(32), reserveBytes: 200_000, preallocateBytes: 0 };
  const storage = await openWal({ fileSystem: smallDisk(folder), ...settings });
  const clock = new ManualClock();
  const transport = new MemoryNetwork().transport('n1');
  const counter = new Values();
  const node = await openTestNode({
    engine: engines[engine](),
    machine: counter,
    id: 'n1',
    founders: ['n1'],
    storage,
    transport,
    clock,
    tickMs: 1000,
  });
  onTestFinished(() => node.stop().then(() => rm(folder, { recursive: true })));
  const tickUntil = (condition: () => boolean) =>
    expect
      .poll(
        () => {
          clock.advance(1000);
          return condition();
        },
        { interval: 5, timeout: 20_000 },
      )
      .toBe(true);
  const fill = async () => {
    while (!storage.space.isFull) await node.propose(new Uint8Array(valueBytes));
  };
  await tickUntil(() => node.isLeader);

  await fill();
  await expect(node.propose(new Uint8Array(valueBytes))).rejects.toMatchObject({ code: 'STORAGE_FULL' });
  // The snapshot still fits, although it is much larger than the reserve, and no entries are retained.
  await tickUntil(() => storage.stats().logBytes < valueBytes);
  await fill();
  expect(counter.total * valueBytes).toBeGreaterThan(diskBytes / 3);

  for (let left = 10; left > 0; left--) await node.propose(Uint8Array.of(0), { freesSpace: true });
  await tickUntil(() => !storage.space.isFull);
  await node.propose(new Uint8Array(valueBytes));
});
