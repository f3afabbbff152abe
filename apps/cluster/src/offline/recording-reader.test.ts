import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { createMembership, logStart } from '@synod/core';
import { parseSettings, timingOf } from '@synod/node/internal';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { NodeRecording } from '@synod/telemetry/internal';
import { beforeEach, expect, it } from 'vitest';
import { describeRun, loadRecordings, replayRecordings } from './recording-reader.js';

let directory: string;

beforeEach(async () => {
  directory = await fs.mkdtemp(path.join(os.tmpdir(), 'synod-recording-'));
  return () => fs.rm(directory, { recursive: true });
});

/** Starts to record a cluster of one node. */
async function record(cluster = 'test') {
  const policy = { directory, bytesMax: 1_000_000 };
  const recording = await NodeRecording.open({ node: 'n1', incarnation: 'a1' }, policy, () => {});
  const recovered = { discarded: logStart, entries: [] };
  const engine = recording.watch(
    createRaftEngine({ id: 'n1', seed: 1, membership: createMembership(['n1']), recovered }),
    {
      cluster,
      stateHash: () => cluster,
      codec: raftMessageCodec,
      commitIndexOf: (message) => ('entries' in message ? message.commitIndex : 0),
    },
    timingOf(parseSettings({}, 'node')),
  );
  engine.step({ type: 'campaign' });
  await recording.newest(1, 0);
  return { recording, engine };
}

/** Records a run with one applied entry, and replays all recordings. */
async function run(cluster: string, reason = 'done') {
  const { recording, engine } = await record(cluster);
  for (let effects = engine.takeEffects(); effects !== undefined; effects = engine.takeEffects()) {
    if (effects.save !== undefined) engine.step({ type: 'saved', receipt: effects.save.receipt });
    for (const { index } of effects.committed) engine.step({ type: 'applied', through: index });
  }
  recording.note('the disk is full');
  await recording.close(reason);
  return replayRecordings(loadRecordings([directory]).values(), { includes: () => true });
}

it('lists events and log lines, and compares only the recordings of one cluster', async () => {
  await run('old');
  const report = await run('new');
  expect(report).toMatchObject({ divergence: undefined, comparedIndexes: 0 });
  expect(report.lines.join('\n')).toMatch(/n1\.2 step \d+ {2}roleChanged .*"leader".*log: the disk is full/s);
  expect((await run('new')).comparedIndexes).toBeGreaterThan(0);
});

it('describes the end of a run, and a gap as such', async () => {
  const [only = expect.unreachable()] = (await run('test', 'a b')).runs;
  expect(describeRun(only, [only])).toMatch(/ended: a b$/);
  const paused = { ...only, end: undefined };
  expect(describeRun(paused, [paused, only])).toMatch(/a gap follows$/);
});
