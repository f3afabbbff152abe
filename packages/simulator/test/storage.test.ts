/** Simulations with asynchronous storages: one that meets the contract, and some that do not. */
import type { GroupStorage, NodeStorage } from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import {
  drawScript,
  type OpenStorage,
  runScript,
  runScriptOnStorage,
  shrinkOnStorage,
  simulateOnStorage,
} from '../src/index.js';
import { registersOnRaft } from './raft-under-test.js';

const incarnation = '00112233445566778899aabbccddeeff';

/** Returns a new and empty storage at every start. */
const losingData: OpenStorage = async () => new MemoryNodeStorage(incarnation);

/** Refuses to open. */
const refusing: OpenStorage = async () => {
  throw new Error('no');
};

/** Delays every other write until after the next one. */
const unordered: OpenStorage = async ({ fileSystem }) => {
  const storage: NodeStorage = new MemoryNodeStorage(incarnation);
  let count = 0;
  const delayed = (group: GroupStorage): GroupStorage => ({
    group: group.group,
    recover: () => group.recover(),
    beginSnapshot: (meta) => group.beginSnapshot(meta),
    openSnapshot: () => group.openSnapshot(),
    save: async (write) => {
      for (let waits = ++count % 2 === 0 ? 1 : 50; waits > 0; waits--) await fileSystem.list('.');
      await group.save(write);
    },
  });
  return {
    incarnations: storage.incarnations,
    group: (number) => delayed(storage.group(number)),
    close: () => storage.close(),
  };
};

describe('simulation with a storage', () => {
  it('passes and is deterministic with an in-memory storage, as long as no process ends', async () => {
    const script = {
      ...drawScript(3, { ticks: 800, faults: ['loss', 'cut', 'campaign', 'snapshot'] }),
      recovers: false,
    };
    const subject = { ...registersOnRaft, storage: losingData };
    const runs = [await runScriptOnStorage(script, subject), await runScriptOnStorage(script, subject)];
    expect(runs[0]?.finding).toBeUndefined();
    expect(runs[0]?.answered).toBeGreaterThan(10);
    expect(runs[0]?.traceHash).toBe(runs[1]?.traceHash);
  });

  it('detects a storage that loses its data at the first restart, and reduces the script', async () => {
    const subject = { ...registersOnRaft, storage: losingData };
    const found = await simulateOnStorage({ ...subject, seeds: [1, 20], ticks: 100, shrinks: false });
    expect(found.failure?.finding?.invariant).toBe('acknowledged writes recovered');
    expect(found.explanation).toContain('after the restart it recovers');
    if (found.failure === undefined) return;
    const { smallest } = await shrinkOnStorage(found.failure, subject, { runsMax: 12 });
    expect(smallest.finding?.invariant).toBe('acknowledged writes recovered');
    expect(smallest.script.steps.length).toBeLessThan(found.failure.script.steps.length);
  }, 60_000);

  it('detects a storage that refuses an intact disk', async () => {
    const run = await runScriptOnStorage(drawScript(1, { ticks: 20 }), {
      ...registersOnRaft,
      storage: refusing,
    });
    expect(run.finding?.invariant).toBe('storage contract');
    expect(run.finding?.message).toContain('although its disk is intact: no');
  });

  it('detects a storage that acknowledges writes out of order', async () => {
    const options = {
      ...registersOnRaft,
      storage: unordered,
      seeds: [1, 20] as const,
      ticks: 400,
      faults: [],
    };
    const { failure } = await simulateOnStorage({ ...options, shrinks: false });
    expect(failure?.finding?.invariant).toBe('storage contract');
  }, 60_000);

  it('gives the same trace hash as a synchronous run if there is no storage', async () => {
    const script = drawScript(2, { ticks: 100 });
    const run = await runScriptOnStorage(script, registersOnRaft, { drain: async () => undefined });
    expect(run.traceHash).toBe(runScript(script, registersOnRaft).traceHash);
  });

  it('is refused by the synchronous functions', () => {
    const subject = { ...registersOnRaft, storage: losingData };
    expect(() => runScript(drawScript(1), subject)).toThrow(/runScriptOnStorage/);
  });
});
