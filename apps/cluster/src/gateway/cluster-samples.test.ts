import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ClusterSamples } from './cluster-samples.js';
import type { KnownNode } from './node-directory.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function start() {
  const engine = { role: 'leader', commitIndex: 10, peers: [{ id: 'n2', matchIndex: 10 }] };
  const refusal = {
    kind: 'OVERLOADED',
    count: 100,
    ageMs: 0,
    firstAgeMs: 0,
    seriesAgeMs: 0,
    recurs: false,
    detail: '',
  };
  const traffic = { periodMs: 5_000, refused: 0, requests: 0, clients: [], loads: [], refusals: [refusal] };
  const nodes = [
    { id: 'n1', status: { engine, signals: { disk: {}, traffic } } },
    { id: 'n2' },
  ] as unknown as KnownNode[];
  const samples = new ClusterSamples({ nodes: () => nodes, leader: () => nodes[0] }, () => traffic);
  const request = (kind: 'read' | 'write', status: number, ms: number) =>
    samples.record(kind, ms, { status, node: 'n2' });
  return { engine, refusal, samples, request };
}

it('samples rates, latency, reads and lag each second, for five minutes', async () => {
  const { engine, samples, request } = start();
  await vi.advanceTimersByTimeAsync(1_000);
  engine.commitIndex = 15;
  request('read', 404, 4);
  request('write', 503, 20);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(samples.since(samples.since(0)[0]?.timeMs ?? 0)).toMatchObject([
    {
      commitsPerSecond: 5,
      failuresPerSecond: 1,
      writeMs: expect.closeTo(20, 0),
      nodes: [
        { reads: 0, lagEntries: 0 },
        { reads: 1, lagEntries: 5 },
      ],
    },
    { commitsPerSecond: 0, failuresPerSecond: 0, writeMs: undefined },
  ]);
  vi.advanceTimersByTime(400_000);
  expect(samples.since(0)).toHaveLength(300);
});

it('counts only new refusals, also after a counter was reset', () => {
  const { refusal, samples } = start();
  for (const count of [100, 130, 0, 2]) {
    refusal.count = count;
    vi.advanceTimersByTime(1_000);
  }
  expect(samples.since(0)).toMatchObject(
    [0, 30, 0, 2].map((refusalsPerSecond) => ({
      refusalsPerSecond,
      nodes: [{ refusalsPerSecond }, { refusalsPerSecond: 0 }],
    })),
  );
});
