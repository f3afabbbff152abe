import { promises, readdirSync, readFileSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import * as os from 'node:os';
import * as path from 'node:path';
import { createMembership, type EngineStart, logStart } from '@synod/core';
import { readRecording, replayRun } from '@synod/core/recording';
import { parseSettings, timingOf } from '@synod/node/internal';
import { createRaftEngine, raftMessageCodec, restoreRaftEngine } from '@synod/raft';
import { needs } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { NodeRecording, type RecordingEvent } from './node-recording.js';
import { RecordingFiles, recordingExtension } from './recording-files.js';

const start: EngineStart = {
  id: 'n1',
  seed: 1,
  membership: createMembership(['n1']),
  recovered: { discarded: logStart, entries: [] },
};

let directory: string;
let events: RecordingEvent[];

beforeEach(async () => {
  directory = await fs.mkdtemp(path.join(os.tmpdir(), 'synod-recording-'));
  events = [];
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
});

afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  await fs.rm(directory, { recursive: true });
});

/** Records a cluster of one node that by default keeps no applied entries in memory. */
async function record(
  bytesMax = 1_000_000,
  { retainedEntries = 0, timing = timingOf(parseSettings({}, 'node')) } = {},
) {
  const recording = await NodeRecording.open(
    { node: 'n1', incarnation: 'a1' },
    { directory, bytesMax },
    (event) => events.push(event),
  );
  const engine = recording.watch(
    createRaftEngine({ ...start, retainedEntries }),
    {
      cluster: 'test',
      stateHash: () => 'test',
      codec: raftMessageCodec,
      commitIndexOf: (message) => ('entries' in message ? message.commitIndex : 0),
    },
    timing,
  );
  let proposal = 0;
  const wait = async (ms: number) => {
    vi.advanceTimersByTime(ms);
    await recording.newest(1, 0);
  };
  const executeEffects = () => {
    for (let effects = engine.takeEffects(); effects !== undefined; effects = engine.takeEffects()) {
      if (effects.save !== undefined) engine.step({ type: 'saved', receipt: effects.save.receipt });
      for (const { index, term } of effects.committed) {
        engine.step({ type: 'applied', through: index });
        engine.step({ type: 'snapshotSaved', meta: { index, term, membership: start.membership } });
      }
    }
  };
  const write = (bytes = 1_000) => {
    engine.step({ type: 'propose', commands: [{ proposal: ++proposal, data: new Uint8Array(bytes) }] });
    executeEffects();
  };
  engine.step({ type: 'campaign' });
  executeEffects();
  await wait(0);
  /** Closes the recording, and checks that it replays to the engine's final state. */
  const finish = async () => {
    await recording.close('done');
    const report = replay();
    expect(report.runs.flatMap(({ difference }) => difference ?? [])).toEqual([]);
    expect(report.runs.at(-1)?.fingerprint).toBe(engine.fingerprint());
    return report;
  };
  return { recording, engine, write, wait, finish };
}

/** Replays the files, and lists their events and log lines. */
function replay() {
  const lines: string[] = [];
  const runs = readRecording(storedFiles()).map((run) => ({
    ...run,
    ...replayRun(run, {
      codec: raftMessageCodec,
      restore: restoreRaftEngine,
      onRecord: (record, _engine, effects) => {
        if (record.type === 'note') lines.push(`log: ${record.text}`);
        for (const event of effects?.events ?? [])
          lines.push(`${run.node}.${run.run} ${JSON.stringify(event)}`);
      },
    }),
  }));
  return { runs, lines };
}

const storedFiles = () =>
  readdirSync(directory)
    .filter((name) => name.endsWith(recordingExtension))
    .map((name) => readFileSync(path.join(directory, name)));
const storedBytes = () => storedFiles().reduce((sum, { length }) => sum + length, 0);
const pausedOnce = (reason: RegExp) => [
  { type: 'recordingStarted' },
  { type: 'recordingPaused', reason: expect.stringMatching(reason) },
  { type: 'recordingStarted' },
];

describe("a node's recording", () => {
  it('keeps earlier starts, and contains events and log lines', async () => {
    await (await record()).finish();
    const { recording, write, finish } = await record();
    write();
    recording.note('half of an emoji: \ud83d');
    recording.note('the disk is full');
    const { runs, lines } = await finish();
    expect(runs.map(({ run }) => run)).toEqual([1, 2]);
    expect(lines.join('\n')).toMatch(/n1\.2 \{"type":"roleChanged".*"leader".*log: the disk is full/s);
  });

  it(...needs('POSIX', 'is readable only by its owner'), async () => {
    await (await record()).finish();
    expect((await fs.stat(path.join(directory, 'n1.1.1-a1.synodrec'))).mode & 0o077).toBe(0);
  });

  it('stays within its size limit across starts by deleting its own oldest files', async () => {
    await fs.writeFile(path.join(directory, 'n10.7.1-a1.synodrec'), '');
    for (const run of [1, 2]) {
      const { write, wait, finish } = await record(20_000);
      for (let count = 0; count < 30; count++) {
        write();
        await wait(100);
        expect(storedBytes()).toBeLessThanOrEqual(20_000);
      }
      const { runs } = await finish();
      expect(runs).toMatchObject([{ run }]);
      expect(runs[0]?.firstStep).toBeGreaterThan(100);
      expect(storedBytes()).toBeGreaterThan(14_000);
    }
    expect(await fs.readdir(directory)).toContain('n10.7.1-a1.synodrec');
  });

  it.each([
    { bytesMax: 20_000, commands: 1, reason: /--record-bytes-max is 20000/ },
    { bytesMax: 2 ** 30, commands: 70, reason: /too slow/ },
  ])('pauses and resumes after a burst: $reason', async ({ bytesMax, commands, reason }) => {
    const { write, wait, finish } = await record(bytesMax);
    for (let count = 0; count < commands; count++) write(500_000);
    await wait(100);
    await wait(6_000);
    const { runs } = await finish();
    expect(runs).toHaveLength(2);
    expect(runs).toMatchObject([{ run: 1, end: undefined }, { run: 1 }]);
    expect(events).toMatchObject(pausedOnce(reason));
  });

  it('repeats its heading in each file, so that it survives the deletion of the oldest', async () => {
    const { recording, write, wait, finish } = await record(40_000);
    recording.setHeading('a heading');
    for (let count = 0; count < 100; count++) {
      write();
      await wait(100);
    }
    const { runs, lines } = await finish();
    expect(runs[0]?.firstStep).toBeGreaterThan(1);
    expect(lines.join()).toContain('log: a heading');
  });

  it('has no gap if the log is too large for a checkpoint only until the next snapshot', async () => {
    const { write, wait, finish } = await record(1_000_000, { retainedEntries: 1 });
    for (let count = 0; count < 20; count++) {
      // The smaller size is the same share of the limit as the retained log with the default settings.
      write(count % 2 === 0 ? 250_000 : 125_000);
      await wait(100);
      expect(storedBytes()).toBeLessThanOrEqual(1_000_000);
    }
    expect((await finish()).runs).toHaveLength(1);
    expect(events).toMatchObject([{ type: 'recordingStarted' }]);
  });

  it('pauses with advice if the log stays too large for a checkpoint', async () => {
    const { write, wait, finish } = await record(1_000_000, { retainedEntries: 1 });
    for (const bytes of [400_000, 400_000, 400_000, 1_000]) {
      write(bytes);
      await wait(100);
    }
    await finish();
    expect(events).toMatchObject(pausedOnce(/in-memory log.*raise --record-bytes-max/));
  });

  it.each([
    { entries: 1, bytes: 1_000, files: 2 },
    { entries: 1, bytes: 300_000, files: 1 },
    { entries: 600, bytes: 1, files: 1 },
  ])('postpones only checkpoints that could cause an election: %o', async ({ entries, bytes, files }) => {
    const timing = { tickMs: 1, electionTicks: 3, heartbeatTicks: 1 };
    const { write, wait, finish } = await record(2 ** 30, { retainedEntries: entries, timing });
    for (let count = 0; count < entries; count++) write(bytes);
    await wait(301_000);
    await finish();
    expect(storedFiles().length).toBe(files);
  });

  it('writes all blocks of a burst at once', async () => {
    const { write, wait, finish } = await record(2 ** 30);
    const append = vi.spyOn(RecordingFiles.prototype, 'append');
    for (let count = 0; count < 5; count++) write(300_000);
    await wait(0);
    expect(append).toHaveBeenCalledOnce();
    await finish();
  });

  it('keeps the first crash of a crash loop, until a run lasts ten minutes', async () => {
    const crashRepeatedly = async (firstUptimeMs: number) => {
      for (let count = 0; count < 8; count++) {
        const { recording, write, wait } = await record(20_000);
        if (count === 0) await wait(firstUptimeMs);
        // With this size, the recordings of four runs fit.
        write(2_400);
        await recording.close('crash', { hasFailed: true });
        expect(storedBytes()).toBeLessThanOrEqual(20_000);
      }
      return readRecording(storedFiles()).map(({ run }) => run);
    };
    await (await record()).finish();
    expect(await crashRepeatedly(0)).toEqual([2, 7, 8, 9]);
    await (await record()).finish();
    expect(await crashRepeatedly(0)).toEqual([2, 16, 17, 18]);
    expect(await crashRepeatedly(601_000)).toEqual([19, 24, 25, 26]);
  });

  it('leaves the last free space to the write-ahead log', async () => {
    const { wait, finish } = await record();
    vi.spyOn(promises, 'statfs').mockResolvedValueOnce({ ...(await fs.statfs(directory)), bavail: 1 });
    syncBuiltinESMExports();
    for (const ms of [301_000, 6_000]) await wait(ms);
    await finish();
    expect(events).toMatchObject(pausedOnce(/almost full/));
  });

  it('pauses while its directory is unusable, and reports this once', async () => {
    const { write, wait, finish } = await record();
    await fs.rm(directory, { recursive: true });
    await fs.writeFile(directory, '');
    for (const ms of [301_000, 6_000, 6_000]) await wait(ms);
    await expect(record()).rejects.toThrow(/--record must be a writable directory/);
    await fs.rm(directory);
    await wait(6_000);
    write();
    await finish();
    expect(events).toMatchObject(pausedOnce(/EEXIST/));
  });
});
