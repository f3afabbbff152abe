import { describe, expect, it } from 'vitest';
import { Scheduler, WorkQueue } from './scheduler.js';

/** An event loop in virtual time, on which every step of work takes `stepMs`. */
function eventLoop(stepMs: number) {
  let nowMs = 0;
  let steps: Record<string, number> = {};
  const deferred: (() => void)[] = [];
  const defer = (task: () => void) => void deferred.push(task);
  const scheduler = new Scheduler({ now: () => nowMs, after: () => () => undefined }, defer);
  const step = (kind: string) => {
    nowMs += stepMs;
    steps[kind] = (steps[kind] ?? 0) + 1;
  };
  return {
    scheduler,
    step,
    /** Starts the endless input of a client. */
    flood(kind: string) {
      const receive = () => {
        while (scheduler.hasTime()) step(kind);
        scheduler.later(receive);
      };
      defer(receive);
    },
    /** Starts the endless backlog of a node. */
    apply(kind: string) {
      const apply = () => {
        const hasTime = scheduler.reserve();
        do step(kind);
        while (hasTime());
        defer(apply);
      };
      defer(apply);
    },
    /** Runs turns, and returns the steps of each by kind. */
    async run(count: number) {
      const turns: Record<string, number>[] = [];
      while (turns.length < count) {
        steps = {};
        for (const task of deferred.splice(0)) await Promise.resolve(task());
        turns.push(steps);
      }
      return turns;
    },
  };
}

const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);

describe.each([
  { clock: 'advances', stepMs: 0.05, stepsMax: 15 / 0.05 },
  { clock: 'does not advance', stepMs: 0, stepsMax: 15 / 0.004 },
])('with a clock that $clock', ({ stepMs, stepsMax }) => {
  it('bounds the sum of all work in a turn, and starves no kind of it', async () => {
    const loop = eventLoop(stepMs);
    const clients = Array.from({ length: 30 }, (_, at) => `client ${at}`);
    const nodes = ['n1', 'n2', 'n3'];
    for (const client of clients) loop.flood(client);
    for (const node of nodes) loop.apply(node);
    await loop.run(1);
    for (const kind of ['reads', 'retries']) {
      const queue = new WorkQueue(loop.scheduler);
      for (let count = 0; count < 10_000; count++) queue.run(() => loop.step(kind));
    }
    const writeSnapshot = (): void =>
      void loop.scheduler.nextTurn().then(() => {
        loop.step('snapshot');
        writeSnapshot();
      });
    writeSnapshot();

    const turns = await loop.run(40);
    for (const turn of turns) {
      // Each node and the snapshot may end a step after the budget, and so may the last client.
      expect(sum(Object.values(turn))).toBeLessThanOrEqual(stepsMax + nodes.length + 2);
      for (const kind of [...nodes, 'snapshot']) expect(turn[kind], kind).toBeGreaterThan(0);
    }
    for (const kind of [...clients, 'reads', 'retries'])
      expect(sum(turns.map((turn) => turn[kind] ?? 0)), kind).toBeGreaterThan(20);
    for (const node of nodes)
      expect(sum(turns.map((turn) => turn[node] ?? 0)) / turns.length, node).toBeGreaterThan(stepsMax / 20);
  });
});

it('serves clients although every command takes longer than a turn', async () => {
  const loop = eventLoop(20);
  loop.apply('n1');
  loop.flood('client');
  expect(await loop.run(5)).toEqual(Array.from({ length: 5 }, () => ({ n1: 1, client: 1 })));
});

it('runs waiting tasks once and in order, also after one has thrown', async () => {
  const { scheduler, run } = eventLoop(0);
  const order: number[] = [];
  const first = () => void order.push(1);
  for (const task of [first, () => void order.push(2), first]) scheduler.later(task);
  scheduler.later(() => expect.fail('thrown'));
  await expect(run(1)).rejects.toThrow('thrown');
  scheduler.later(first);
  await run(2);
  expect(order).toEqual([1, 2, 1]);
});
