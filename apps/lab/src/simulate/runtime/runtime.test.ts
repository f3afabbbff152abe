/** Runs the real runtime, write-ahead log and key-value store in virtual time with faults. */

import { SynodError } from '@synod/core';
import { openInternalNode } from '@synod/node/internal';
import {
  drawRuntimeScript,
  misconfigurationKinds,
  type RuntimeRunOptions,
  type RuntimeScript,
  runRuntime,
} from '@synod/simulator';
import { describe, expect, it } from 'vitest';
import { engineNames } from '../simulation.js';
import { allRuntimeFaults, subjectFor } from './runtime-simulation.js';

function runRuntimeOn(script: RuntimeScript, engine: 'raft' | 'paxos', options: RuntimeRunOptions = {}) {
  return runRuntime(script, subjectFor({ engine }), options);
}

/** The node loses power while it catches up, when its writes are long enough to be torn. */
const repeatedPowerLosses = Array.from(
  { length: 400 },
  (_, seed) => ({ kind: 'powerLoss', atMs: 1000 + 10 * seed, durationMs: 20, node: 0, seed }) as const,
);

describe('the real runtime in virtual time', () => {
  it.each(engineNames)(
    'violates no rule under faults with %s',
    async (engine) => {
      for (let seed = 1001; seed <= 1006; seed++) {
        const report = await runRuntimeOn(drawRuntimeScript(seed, { durationMs: 8000 }), engine);
        expect(report.finding, `seed ${seed}`).toBeUndefined();
        expect(report.answered).toBeGreaterThan(0);
      }
    },
    120_000,
  );

  it.each(engineNames)(
    'violates no rule when disks fail, fill up, tear writes and corrupt data (%s)',
    async (engine) => {
      const faults = ['powerLoss', 'diskError', 'fullDisk', 'slowDisk', 'snapshot', 'cut'] as const;
      const missing = new Set([
        'log tornTailCut',
        'log failed',
        'log full',
        'log spaceAvailable',
        'log segmentRemoved',
        'storageFull',
        'damaged storage refused',
      ]);
      for (let seed = 1; seed <= 500 && missing.size > 0; seed++) {
        // A write is rarely torn among the other faults.
        const lacksOnlyTears = missing.size === 1 && missing.has('log tornTailCut');
        const drawn = drawRuntimeScript(seed, { durationMs: 5000, nodes: 3, faults });
        const script = lacksOnlyTears ? { ...drawn, startsAlone: false, faults: repeatedPowerLosses } : drawn;
        const { finding, coverage } = await runRuntimeOn(script, engine);
        expect(finding, `seed ${seed}`).toBeUndefined();
        for (const situation of Object.keys(coverage)) missing.delete(situation);
      }
      expect([...missing]).toEqual([]);
    },
  );

  it.each(engineNames)(
    'refuses wrong options with %s',
    async (engine) => {
      const refused: Record<string, number> = {};
      for (let seed = 1; seed <= 6; seed++) {
        const script = drawRuntimeScript(seed, { durationMs: 8000, faults: misconfigurationKinds });
        const { finding, coverage } = await runRuntimeOn(script, engine);
        expect(finding, `seed ${seed}`).toBeUndefined();
        for (const [name, count] of Object.entries(coverage)) refused[name] = (refused[name] ?? 0) + count;
      }
      expect(refused['wrong options refused']).toBeGreaterThan(10);
    },
    120_000,
  );

  it.each(engineNames)(
    'violates no rule with the real transport and %s, reproducibly',
    async (engine) => {
      const run = () =>
        runRuntime(drawRuntimeScript(1001, { durationMs: 5000 }), subjectFor({ engine, transport: true }));
      const report = await run();
      expect(report.finding).toBeUndefined();
      expect(report.answered).toBeGreaterThan(0);
      expect(await run()).toEqual(report);
    },
    60_000,
  );

  // A seed can lose its effect when the random choices change.
  it.each([
    ['paxos', 156, 'a receiver abandons a snapshot transfer, and its sender continues'],
    ['raft', 963, 'a failed sync loses the truncation of a segment'],
    ['raft', 2332, 'a command is made to throw after it was applied'],
    ['raft', 2750, 'a follower requests a snapshot in an idle group'],
    ['raft', 217, 'the only founder is started alone'],
    ['paxos', 257, 'a failing disk is moved to another node'],
    ['raft', 500_101, 'a node is still starting when all are closed'],
  ] as const)('violates no rule with %s and seed %i, which once failed: %s', async (engine, seed, _) => {
    // These seeds were found without these kinds of faults.
    const later: readonly string[] = ['brokenSnapshot', 'lostData', 'rot', 'otherEpoch'];
    const faults = allRuntimeFaults.filter((kind) => !later.includes(kind));
    const script = drawRuntimeScript(seed, { faults });
    expect((await runRuntimeOn(script, engine)).finding).toBeUndefined();
  });

  it('completes a snapshot transfer that has lost many chunks, once the loss ends', async () => {
    const script = drawRuntimeScript(102_424, { faults: allRuntimeFaults });
    expect((await runRuntimeOn(script, 'paxos')).finding).toBeUndefined();
  });

  it.each([
    ['a new member first meets a node that runs on an empty disk', 104_308],
    ['a full disk fails while its log is compacted', 101_108],
  ])('recovers if %s', async (_, seed) => {
    const script = drawRuntimeScript(seed, { faults: allRuntimeFaults });
    expect((await runRuntimeOn(script, 'raft')).finding).toBeUndefined();
  });

  it.each(['none', 'unknown'] as const)('fails if all writes fail with the effect %s', async (effect) => {
    const refusal = new SynodError({ code: 'OVERLOADED', message: 'an injected refusal', effect });
    const openNode: typeof openInternalNode = async (options) =>
      Object.assign(await openInternalNode(options), { propose: () => Promise.reject(refusal) });
    const script = drawRuntimeScript(1, { durationMs: 1000, nodes: 1, faults: [] });
    const { finding } = await runRuntime(script, subjectFor({ engine: 'raft' }, { openNode }));
    expect(finding?.rule).toBe('calls settle');
  });

  it('gives the same run for the same seed, whatever ran before it', async () => {
    const script = drawRuntimeScript(7, { durationMs: 3000 });
    const first = await runRuntimeOn(script, 'raft');
    await runRuntimeOn(drawRuntimeScript(8, { durationMs: 1000 }), 'paxos');
    expect(await runRuntimeOn(script, 'raft')).toEqual(first);
  }, 60_000);
});

it('reports a close that hangs outside the phase with faults', async () => {
  const hang = () => new Promise<void>(() => {});
  const openNode: typeof openInternalNode = async (options) =>
    Object.assign(await openInternalNode(options), { close: hang, stop: hang });
  const script = { seed: 1, nodes: 2, durationMs: 100, startsAlone: true, faults: [] };
  const { finding } = await runRuntime(script, subjectFor({ engine: 'raft' }, { openNode }));
  expect(finding).toMatchObject({ rule: 'closes end', message: expect.stringContaining('is still closing') });
});
