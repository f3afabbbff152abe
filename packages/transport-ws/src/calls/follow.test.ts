import { expect, it, onTestFinished, vi } from 'vitest';
import { follow } from './follow.js';

it('a method that always ends after its snapshot is called less and less often', async () => {
  vi.useFakeTimers();
  vi.spyOn(Math, 'random').mockReturnValue(0.5);
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  const openedMs: number[] = [];
  async function* open(cursor: () => string) {
    expect(cursor()).toBe('');
    openedMs.push(performance.now());
    yield { type: 'snapshot', state: 0 };
  }
  const reading = (async () => {
    for await (const _ of follow(
      { running: undefined, outage: () => undefined, id: () => 'ada', open },
      'view',
    ))
      if (openedMs.length === 8) break;
  })();
  await vi.advanceTimersByTimeAsync(60_000);
  await reading;
  const delays = openedMs.slice(1).map((ms, at) => ms - (openedMs[at] ?? 0));
  expect(delays).toEqual([125, 250, 500, 1000, 2000, 2500, 2500]);
});
