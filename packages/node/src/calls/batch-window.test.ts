import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemClock, systemDefer } from '../tasks/system-clock.js';
import { BatchWindow } from './batch-window.js';

let window: BatchWindow;
/** Functions that end the started requests with their position in this list. */
let started: (() => void)[];

beforeEach(() => {
  vi.useFakeTimers();
  window = new BatchWindow({ clock: systemClock, defer: systemDefer });
  started = [];
});
afterEach(() => void vi.useRealTimers());

/** Submits requests in one event-loop iteration. */
async function submit(count: number): Promise<{ results: Promise<number>[] }> {
  const start = () => new Promise<number>((resolve) => started.push(resolve.bind(undefined, started.length)));
  const results = Array.from({ length: count }, () => window.run(start));
  await vi.advanceTimersByTimeAsync(0);
  return { results };
}

it('does not delay requests while few are in flight', async () => {
  for (const count of [1, 2, 10]) await submit(count);
  expect(started).toHaveLength(13);
});

it('starts the next batch in order when the previous one has ended', async () => {
  await submit(10);
  const { results } = await submit(5);
  expect(started).toHaveLength(10);
  for (const end of started.splice(0)) end();
  await vi.advanceTimersByTimeAsync(0);
  for (const end of started) end();
  expect(await Promise.all(results)).toEqual([0, 1, 2, 3, 4]);
});

it('does not wait for slow requests, and passes on errors', async () => {
  await submit(10);
  const failure = window.run(() => Promise.reject(new Error('refused'))).catch(String);
  await vi.advanceTimersByTimeAsync(4);
  expect(await failure).toBe('Error: refused');
});
