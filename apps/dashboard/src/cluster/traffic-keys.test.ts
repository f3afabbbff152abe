import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { KeyValueRequest, KeyValueResult, RequestProblem } from '../gateway/gateway-requests.js';
import { TrafficKeys } from './traffic-keys.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Discards two keys during a minute in which every request fails. Returns the keys that are deleted afterwards. */
async function deletedAfter(
  problem: Pick<RequestProblem, 'effect' | 'retryable'>,
): Promise<readonly string[]> {
  const deleted: string[] = [];
  let isFailing = true;
  const keys = new TrafficKeys(async ({ operation, key }: KeyValueRequest): Promise<KeyValueResult> => {
    if (isFailing) return { type: 'problem', code: '', message: '', latencyMs: 0, ...problem };
    deleted.push(key);
    return { type: 'done', operation, key, latencyMs: 0 };
  });
  for (const key of ['demo/a', 'demo/b']) {
    keys.add(key);
    keys.discard(key);
  }
  await vi.advanceTimersByTimeAsync(60_000);
  isFailing = false;
  await vi.runAllTimersAsync();
  return deleted;
}

it.each([{ effect: 'unknown' }, { effect: 'none', retryable: true }] as const)(
  'deletes the keys when the cluster is back from an outage: %o',
  async (problem) => {
    expect(await deletedAfter(problem)).toEqual(['demo/a', 'demo/b']);
  },
);

it('does not repeat a deletion that the user may not make', async () => {
  expect(await deletedAfter({ effect: 'none', retryable: false })).toEqual([]);
});
