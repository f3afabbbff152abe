import { type ConsensusEngine, DecodeError, type EngineMessage } from '@synod/core';
import { readRecording, replayRun } from '@synod/core/recording';
import { restoreMultiPaxosEngine } from '@synod/paxos';
import { restoreRaftEngine } from '@synod/raft';
import { drawScript, recordScript, runScript } from '@synod/testing/simulation';
import { describe, expect, it, vi } from 'vitest';
import { run as simulateCommand, traceHashes } from './command.js';
import { paxosSubject, raftSubject, type SimulationSubject } from './engine-subjects.js';
import { engineNames } from './simulation.js';

type Engine = ConsensusEngine<EngineMessage>;

const engines: readonly [string, () => SimulationSubject, (checkpoint: Uint8Array) => Engine][] = [
  ['raft', raftSubject, restoreRaftEngine],
  ['paxos', paxosSubject, restoreMultiPaxosEngine],
];
const seeds = Array.from({ length: process.env.SYNOD_LONG === undefined ? 3 : 60 }, (_, at) => at + 5);
const scriptOf = (seed: number) => ({ ...drawScript(seed, { ticks: 200 }), recovers: false });

describe.each(engines)('a recorded simulation of %s', (_, subject, restore) => {
  const { codec } = subject().engine;

  function record(seed: number) {
    const blocks: Uint8Array[] = [];
    const { traceHash } = recordScript(scriptOf(seed), subject(), { write: (block) => blocks.push(block) });
    return { traceHash, runs: readRecording([Buffer.concat(blocks)]) };
  }

  /** Returns an engine that is replaced by its own checkpoint after every 23rd input. */
  function restoreRepeatedly(checkpoint: Uint8Array): Engine {
    let engine = restore(checkpoint);
    let inputs = 0;
    return Object.assign(restore(checkpoint), {
      step: (input) => {
        engine.step(input);
        if (++inputs % 23 > 0) return;
        const status = engine.status();
        engine = restore(engine.checkpoint?.() ?? expect.unreachable());
        expect(engine.status()).toEqual(status);
      },
      takeEffects: () => engine.takeEffects(),
      fingerprint: () => engine.fingerprint(),
    } satisfies Partial<Engine>);
  }

  it.each(seeds)('continues identically from checkpoints, seed %i', (seed) => {
    const { runs } = record(seed);
    expect(runs.length).toBeGreaterThanOrEqual(3);
    for (const run of runs)
      expect(replayRun(run, { codec, restore: restoreRepeatedly }).difference).toBeUndefined();
  });

  it('reveals the first step at which a faulty build drops messages', () => {
    const { runs, traceHash } = record(5);
    expect(traceHash).toBe(runScript(scriptOf(5), subject()).traceHash);
    const plantedSteps = runs.flatMap((run) => {
      let replayed = 0;
      let planted: number | undefined;
      const engine = restore(run.checkpoint);
      const takeEffects = engine.takeEffects.bind(engine);
      engine.takeEffects = () => {
        const effects = takeEffects();
        if (replayed < 100 || effects === undefined || effects.send.length === 0) return effects;
        planted ??= replayed + 1;
        return { ...effects, send: [] };
      };
      const { difference } = replayRun(run, {
        codec,
        restore: () => engine,
        onRecord: ({ step }) => (replayed = step),
      });
      expect(difference?.step).toBe(planted);
      return planted ?? [];
    });
    expect(plantedSteps.length).toBeGreaterThan(0);
  });

  it('has checkpoints that are rejected when cut off or given to the other engine', () => {
    const { checkpoint } = record(5).runs[0] ?? expect.unreachable();
    for (let length = 0; length < checkpoint.length; length += 7)
      expect(() => restore(checkpoint.subarray(0, length))).toThrow(DecodeError);
    for (const [, , other] of engines)
      if (other !== restore) expect(() => other(checkpoint)).toThrow(/a different engine/);
  });
});

it('runs both engines unless one is named', async () => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const hashes = async (...flags: string[]) => {
    log.mockClear();
    await simulateCommand(['--hashes', '--seeds', '1', '--ticks', '10', ...flags]);
    return log.mock.calls.flat().filter((line) => line.startsWith('seed'));
  };
  expect(await hashes()).toEqual([
    ...(await hashes('--engine', 'raft')),
    ...(await hashes('--engine', 'paxos')),
  ]);
});

/**
 * All machines and versions of Node.js compare their results with the same file. It changes when the engine or the
 * random draws change. Find the reason first, then update it with `vitest -u`. If only the hashes change, a field of
 * the engine's state may have a new name, and then earlier recordings no longer replay.
 */
it('a seed gives the same run on every machine', async () => {
  const lines: string[] = [];
  for (const engine of engineNames)
    for await (const line of traceHashes(1, 4, { engine, ticks: 150 })) lines.push(`${engine} ${line}`);
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('../../trace-hashes.txt');
}, 60_000);
