import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { KeyValueRequest, KeyValueResult } from '../gateway/gateway-requests.js';
import { SteadyTraffic, type TrafficReport } from './clients-panel.js';
import { TrafficKeys } from './traffic-keys.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Runs the clients against a store that treats every fifth value as the arguments say. */
async function run(isApplied: boolean, effect: 'none' | 'unknown' | 'success') {
  const values = new Map<string, string | undefined>();
  const request = async ({ operation, key, value }: KeyValueRequest): Promise<KeyValueResult> => {
    const isSpecial = Number(value) % 5 === 0;
    if (operation === 'put' && (isApplied || !isSpecial)) values.set(key, value);
    if (operation === 'delete') values.delete(key);
    const result = { operation, key, value: value ?? values.get(key), node: 'n1', latencyMs: 0 };
    // Slow writes overlap with other requests. After a quick one, a read can show that it was lost.
    const isSlow = operation === 'put' && Number(value) % 2 === 1;
    await new Promise((resolve) => setTimeout(resolve, isSlow ? 170 : 10));
    if (isSpecial && effect !== 'success')
      return { type: 'problem', effect, code: '', message: '', latencyMs: 0 };
    return result.value === undefined
      ? { type: 'missing', ...result }
      : { type: 'done', revision: 0, modRevision: 0, deleted: 0, ...result };
  };
  const reports: TrafficReport[] = [];
  const stopping = new AbortController();
  setTimeout(() => stopping.abort(), 6_000);
  const traffic = new SteadyTraffic({
    consistency: 'linearizable',
    request,
    keys: new TrafficKeys(request),
    onReport: (report) => reports.push(report),
  });
  await Promise.all([traffic.run(stopping.signal), vi.runAllTimersAsync()]);
  return { verdict: reports.at(-1)?.verdict, keysLeft: values.size };
}

it.each([
  [true, 'success', 'linearizable'],
  [true, 'unknown', 'linearizable'],
  [false, 'unknown', 'linearizable'],
  [false, 'none', 'linearizable'],
  [false, 'success', 'not linearizable'],
  [true, 'none', 'not linearizable'],
] as const)('writes applied: %s, reported as %s: the history is %s', async (isApplied, effect, verdict) => {
  expect(await run(isApplied, effect)).toEqual({ verdict, keysLeft: 0 });
});
