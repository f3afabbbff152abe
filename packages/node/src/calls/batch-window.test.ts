import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemClock, systemDefer } from '../tasks/system-clock.js';
import { BatchWindow } from './batch-window.js';

let window: BatchWindow<number>;
let batches: (readonly number[])[];
/** A function for each request in flight, which ends it. */
let ends: (() => void)[];
let last: number;

beforeEach(() => {
  vi.useFakeTimers();
  window = new BatchWindow({ clock: systemClock, defer: systemDefer }, (requests, onEnd) => {
    batches.push(requests);
    ends.push(...requests.map(() => onEnd));
  });
  batches = [];
  ends = [];
  last = 0;
});
afterEach(() => void vi.useRealTimers());

/** Adds requests in one event-loop iteration. */
async function submit(count: number): Promise<void> {
  for (let left = count; left > 0; left--) window.add(++last);
  await vi.advanceTimersByTimeAsync(0);
}

it('does not delay requests while few are in flight', async () => {
  for (const count of [1, 2, 10]) await submit(count);
  expect(batches.map(({ length }) => length)).toEqual([1, 2, 10]);
});

it('starts the next batch in order when the previous one has ended', async () => {
  for (const count of [10, 2, 3]) await submit(count);
  expect(batches).toHaveLength(1);
  for (const end of ends.splice(0)) end();
  await vi.advanceTimersByTimeAsync(0);
  expect(batches[1]).toEqual([11, 12, 13, 14, 15]);
});

it('does not wait for slow requests', async () => {
  for (const count of [10, 1]) await submit(count);
  await vi.advanceTimersByTimeAsync(4);
  expect(batches[1]).toEqual([11]);
});
