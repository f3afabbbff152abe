/** Tasks that run only on the leader. */
import type { EngineKind } from '@synod/core';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Leadership, machine } from '../src/index.js';
import { openCluster } from '../src/testing.js';
import { manualCluster } from './support/manual-cluster.js';

const fenced = machine({
  initial: {},
  commands: { isCurrent: (_, token: number, { leaderToken }) => token === leaderToken },
});

describe.each<EngineKind>(['raft', 'paxos'])('with %s', (engine) => {
  it('a leader that is cut off is told, and handlers recognize its token as old', async () => {
    await using cluster = await openCluster(fenced, { engine });
    const runs: (Leadership & { readonly id: string })[] = [];
    for (const node of cluster.nodes) node.whileLeading((run) => runs.push({ ...run, id: node.id }));
    const current = (other?: string) =>
      vi.waitUntil(() => runs.find(({ id, signal }) => id !== other && !signal.aborted), 10_000);
    const old = await current();
    cluster.isolate(old.id);
    const next = await current(old.id);
    expect(next.token).toBeGreaterThan(old.token);
    expect(await cluster.node(next.id).commands.isCurrent(old.token)).toBe(false);
    await vi.waitUntil(() => old.signal.aborted, 10_000);
    cluster.heal();
    expect(await cluster.node(old.id).commands.isCurrent(old.token)).toBe(false);
  });

  it('tasks share a token that grows with a restart, and are aborted as soon as close is called', async () => {
    const { start, pass } = manualCluster(engine, ['n1']);
    const runs: Leadership[] = [];
    const first = await start('n1', fenced);
    first.whileLeading((run) => runs.push(run));
    const stop = first.whileLeading((run) => runs.push(run));
    await pass(3000);
    const token = runs[0]?.token ?? 0;
    expect(runs.map((run) => run.token)).toEqual([token, token]);
    expect(await first.commands.isCurrent(token)).toBe(true);
    stop();
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([false, true]);
    const closed = first.close();
    expect(runs[0]?.signal.aborted).toBe(true);
    await pass(3000);
    await closed;
    const second = await start('n1', fenced);
    second.whileLeading((run) => runs.push(run));
    await pass(3000);
    expect(runs).toHaveLength(3);
    expect(runs[2]?.token).toBeGreaterThan(token);
    expect(await second.commands.isCurrent(token)).toBe(false);
    expect(await second.commands.isCurrent(runs[2]?.token ?? 0)).toBe(true);
  });
});

it('a task that throws is reported, aborted and started again', async () => {
  const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warning.mockRestore());
  const { start, pass } = manualCluster('raft', ['n1']);
  const signals: AbortSignal[] = [];
  (await start('n1', fenced)).whileLeading(async ({ signal }) => {
    if (signals.push(signal) < 3) throw new Error('the mail server is down');
  });
  await pass(5000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
  expect(warning).toHaveBeenCalledWith(expect.stringContaining('the mail server is down'), expect.anything());
});

it('a task that is stopped by a listener of a signal never runs again', async () => {
  await using cluster = await openCluster(fenced);
  const node = cluster.node(cluster.leader ?? '');
  const runs: string[] = [];
  const stops = ['first', 'second'].map((name) =>
    node.whileLeading(({ signal }) => {
      runs.push(name);
      signal.addEventListener('abort', () => stops.map((stop) => stop()));
    }),
  );
  node.whileLeading(() => runs.push('other'));
  await vi.waitUntil(() => runs.length === 3, 10_000);
  await node.transferLeadership();
  await node.transferLeadership(node.id);
  await vi.waitUntil(() => runs.length > 3, 10_000);
  expect(new Set(runs.slice(3))).toEqual(new Set(['other']));
});
