import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { FaultyPath } from './faulty-path.js';
import type { PathFaults } from './node-faults.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function pathWith(initial: Partial<PathFaults>, random: number[] = []) {
  const faults = { isCut: false, delayMs: 0, loss: 0, ...initial };
  const path = new FaultyPath(
    () => faults,
    () => random.shift() ?? 0.99,
  );
  const arrived: string[] = [];
  const send = (name: string, bytes = 1) =>
    path.send(bytes, (done) => {
      arrived.push(`${name} at ${performance.now()}`);
      done();
    });
  return { faults, path, arrived, send };
}

it('delays each packet once, and keeps the order when the delay ends', async () => {
  const { faults, path, arrived, send } = pathWith({ delayMs: 100 });
  send('a');
  await vi.advanceTimersByTimeAsync(10);
  send('b');
  faults.delayMs = 0;
  expect(path.isClear).toBe(false);
  send('c');
  await vi.runAllTimersAsync();
  expect(arrived).toEqual(['a at 100', 'b at 110', 'c at 110']);
  expect(path.isClear).toBe(true);
});

it('sends a lost packet again after a doubling timeout, together with those behind it', async () => {
  const { arrived, send } = pathWith({ loss: 0.5 }, [0, 0, 0.9, 0]);
  send('a');
  send('b');
  await vi.runAllTimersAsync();
  expect(arrived).toEqual(['a at 600', 'b at 600']);
});

it('delivers nothing while it is cut, and stops the sender', async () => {
  const { faults, path, arrived, send } = pathWith({ isCut: true });
  send('a', 1 << 20);
  await vi.advanceTimersByTimeAsync(900);
  expect([arrived, path.isFull]).toEqual([[], true]);
  faults.isCut = false;
  await vi.runAllTimersAsync();
  expect([arrived, path.isFull]).toEqual([['a at 1000'], false]);
});
