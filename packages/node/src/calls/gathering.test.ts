/** Runs kinds of traffic through a window in virtual time, and compares their latencies with and without gathering. */
import { Random } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { expect, it } from 'vitest';
import { BatchWindow } from './batch-window.js';
import { Gathering } from './gathering.js';

const stepsPerMs = 4;

/** Schedules the writes of one kind of traffic. */
type Traffic = (
  write: (onAnswer?: () => void) => void,
  after: (ms: number, task: () => void) => void,
) => void;

/** Runs traffic against a disk that writes one round at a time. Returns the latency of each write, and each round's size. */
async function run(traffic: Traffic, roundMs: number, totalMs: number, gathering?: Gathering) {
  const clock = new ManualClock();
  const latencies: number[] = [];
  const sizes: number[] = [];
  const queued: (() => void)[] = [];
  let isSaving = false;
  const save = () => {
    if (isSaving || queued.length === 0) return;
    const answers = queued.splice(0);
    isSaving = true;
    sizes.push(answers.length);
    clock.after(roundMs, () => {
      isSaving = false;
      for (const answer of answers) answer();
      save();
    });
  };
  const start = (answers: readonly (() => void)[], onEnd: () => void) => {
    for (const answer of answers)
      queued.push(() => {
        onEnd();
        answer();
      });
    save();
  };
  const window = new BatchWindow(
    { clock, defer: (task) => void clock.after(0, task) },
    start,
    () => gathering,
  );
  const write = (onAnswer?: () => void) => {
    const startMs = clock.now();
    window.add(() => {
      latencies.push(clock.now() - startMs);
      onAnswer?.();
    });
  };
  traffic(write, (ms, task) => void clock.after(ms, task));
  while (clock.now() < totalMs) {
    clock.advance(1 / stepsPerMs);
    await undefined;
  }
  return { latencies, sizes };
}

async function compare(traffic: Traffic, roundMs: number, totalMs = 1000) {
  return {
    without: await run(traffic, roundMs, totalMs),
    gathered: await run(traffic, roundMs, totalMs, new Gathering()),
  };
}

/** Callers that each write again shortly after their answer. They begin one after another. */
function callers(count: number): Traffic {
  return (write, after) => {
    const next = (): void => write(() => after(0.5, next));
    for (let caller = 0; caller < count; caller++) after(Math.floor(caller / 4) / stepsPerMs, next);
  };
}

/** Writes that ignore the answers. */
function arrivals(gapMs: () => number): Traffic {
  return (write, after) => {
    const next = () => {
      write();
      after(gapMs(), next);
    };
    next();
  };
}

const mean = (values: readonly number[]) => values.reduce((sum, each) => sum + each, 0) / values.length;

it.each([2, 3.5])(
  'joins the groups of callers that wait for answers, with rounds of %d ms',
  async (roundMs) => {
    const { without, gathered } = await compare(callers(40), roundMs);
    expect(Math.max(...without.sizes)).toBeLessThan(40);
    expect(gathered.sizes.slice(-20)).toEqual(Array(20).fill(40));
    expect(gathered.latencies.length).toBeGreaterThan(1.3 * without.latencies.length);
  },
);

it.each([1, 2, 3])('never delays %d callers', async (count) => {
  const { without, gathered } = await compare(callers(count), 2, 200);
  expect(gathered).toEqual(without);
});

it('never delays a lone write that follows each burst', async () => {
  const traffic: Traffic = (write, after) => {
    const burst = () => {
      for (let count = 1; count < 10; count++) write();
      write(() => after(0.5, () => write(() => after(0.5, burst))));
    };
    burst();
  };
  const { without, gathered } = await compare(traffic, 2, 200);
  expect(gathered).toEqual(without);
});

it('never delays steady traffic', async () => {
  for (const gapMs of [0.25, 0.5, 1, 2, 5])
    for (const roundMs of [1, 2, 3, 10]) {
      const { without, gathered } = await compare(
        arrivals(() => gapMs),
        roundMs,
        300,
      );
      expect(gathered).toEqual(without);
    }
});

it.each([0.25, 0.5, 1, 2])('hardly delays random traffic with a mean gap of %d ms', async (gapMs) => {
  const traffic: Traffic = (...given) => {
    const random = new Random('arrivals');
    arrivals(() => -gapMs * Math.log(1 - random.float()))(...given);
  };
  const { without, gathered } = await compare(traffic, 2, 10_000);
  expect(mean(gathered.latencies)).toBeLessThan(1.02 * mean(without.latencies));
});

it.each([
  [2, 6],
  [1000, 50],
])('waits for callers that have left after a round of %d ms for at most %d ms', (roundMs, waitMs) => {
  const gathering = new Gathering();
  let nowMs = 0;
  for (let round = 0; round < 5; round++) {
    gathering.arrived(10, nowMs);
    expect(gathering.waitMs(nowMs)).toBe(0);
    gathering.answered({ size: 10, startMs: nowMs }, 0, nowMs + roundMs);
    nowMs += roundMs;
  }
  expect([0, waitMs].map((laterMs) => gathering.waitMs(nowMs + laterMs))).toEqual([waitMs, 0]);
});

it('does not wait when many writes are waiting already', () => {
  const gathering = new Gathering();
  for (let nowMs = 0; nowMs < 10; nowMs += 2) {
    gathering.arrived(100, nowMs);
    gathering.answered({ size: 100, startMs: nowMs }, 100, nowMs + 2);
  }
  expect(gathering.waitMs(10)).toBe(0);
});
