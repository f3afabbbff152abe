/** The tasks of successive leaders do not overlap. */
import type { EngineKind } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { manualCluster } from './support/manual-cluster.js';

const empty = machine({ initial: {}, commands: {} });

interface Run {
  readonly id: string;
  readonly beganMs: number;
  endedMs?: number;
}

/** Starts nodes with a task that needs `finishMs` after its signal. With three nodes, the first run is on n1. */
async function startTasks(
  engine: EngineKind,
  finishMs: number,
  ids = ['n1', 'n2', 'n3'],
  electionTimeoutMs = 2000,
) {
  const cluster = manualCluster(engine, ids, electionTimeoutMs);
  const { clock, pass } = cluster;
  const runs: Run[] = [];
  const register = (node: Awaited<ReturnType<typeof cluster.start>>) =>
    node.whileLeading(async ({ signal }) => {
      const run: Run = { id: node.id, beganMs: clock.now() };
      runs.push(run);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await new Promise<void>((resolve) => clock.after(finishMs, resolve));
      run.endedMs = clock.now();
    });
  const first = await cluster.start('n1', empty);
  const nodes = [first];
  for (const id of ids.slice(1)) nodes.push(await cluster.start(id, empty));
  await pass(1000);
  await Promise.all([first.transferLeadership('n1'), pass(500)]);
  nodes.forEach(register);
  await pass(200);
  expect(runs.map(({ id }) => id)).toEqual(['n1']);
  /** Returns the time from the end of the first run to the start of the second. */
  const gapMs = () => (runs[1]?.beganMs ?? Number.NaN) - (runs[0]?.endedMs ?? Number.NaN);
  return { ...cluster, first, nodes, runs, register, gapMs };
}

describe.each<EngineKind>(['raft', 'paxos'])('with %s', (engine) => {
  it('the task of a leader that is cut off ends before the next one starts', async () => {
    const { network, pass, gapMs } = await startTasks(engine, 900);
    network.partition(['n1'], ['n2', 'n3']);
    await pass(12_000);
    expect(gapMs()).toBeGreaterThanOrEqual(0);
  });

  it('after a transfer, the next task starts as soon as the previous one has finished', async () => {
    const { first, pass, gapMs } = await startTasks(engine, 2000);
    await Promise.all([first.transferLeadership('n2'), pass(3000)]);
    expect(gapMs()).toBeGreaterThanOrEqual(0);
    expect(gapMs()).toBeLessThan(200);
  });

  it('a leader that is replaced while it waits does not end the wait of its successor', async () => {
    const { first, pass, runs, gapMs } = await startTasks(engine, 3000);
    await Promise.all([first.transferLeadership('n2'), pass(500)]);
    await Promise.all([first.transferLeadership('n3'), pass(3500)]);
    expect(runs.map(({ id }) => id)).toEqual(['n1', 'n3']);
    expect(gapMs()).toBeGreaterThanOrEqual(0);
  });

  it('close waits for the task, and the next one then starts at once', async () => {
    const { first, pass, runs, gapMs } = await startTasks(engine, 2000);
    const endedAtClose = first.close().then(() => runs[0]?.endedMs);
    await pass(3500);
    expect(await endedAtClose).toBeDefined();
    expect(gapMs()).toBeGreaterThanOrEqual(0);
    expect(gapMs()).toBeLessThan(200);
  });

  it('a task that never ends delays close and its successor only for a while', async () => {
    const { first, pass, runs } = await startTasks(engine, 1e9);
    await Promise.all([first.close(), pass(6000)]);
    expect(runs).toHaveLength(2);
  });

  it('an idle leader keeps its task, also without one follower', async () => {
    const { network, pass, runs } = await startTasks(engine, 0);
    network.partition(['n1', 'n2'], ['n3']);
    await pass(12_000);
    expect(runs).toEqual([{ id: 'n1', beganMs: expect.any(Number) }]);
  });

  it('an idle leader keeps its task under the shortest lease', async () => {
    const { pass, runs } = await startTasks(engine, 0, undefined, 300);
    await pass(6000);
    expect(runs).toEqual([{ id: 'n1', beganMs: expect.any(Number) }]);
  });

  it('a task that was aborted by a long pause starts again', async () => {
    const { clock, nodes, pass, runs, gapMs } = await startTasks(engine, 500);
    // The leader keeps its office, but completes no barrier.
    const internal = nodes[0]?.internal ?? expect.fail();
    Object.defineProperty(internal, 'freshMs', { value: clock.now(), configurable: true });
    await pass(4100);
    Reflect.deleteProperty(internal, 'freshMs');
    await pass(1000);
    expect(runs.map(({ id }) => id)).toEqual(['n1', 'n1']);
    expect(gapMs()).toBeGreaterThanOrEqual(0);
  });

  it('a sole member does not wait after a crash', async () => {
    const { first, start, pass, runs, register } = await startTasks(engine, 0, ['n1']);
    await Promise.all([first.stop(), pass(100)]);
    register(await start('n1', empty));
    await pass(500);
    expect(runs).toHaveLength(2);
  });
});
