import { timerDelayMsMax } from '@synod/core/toolkit';
import { expect, it, onTestFinished, vi } from 'vitest';
import { waitAtMost } from './cancellation.js';

it('a wait without a limit outlasts the longest timer, and still ends with its signal', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const stop = new AbortController();
  const onEnd = vi.fn();
  const waiting = waitAtMost(Number.POSITIVE_INFINITY, stop.signal).then(onEnd);
  vi.advanceTimersByTime(3 * timerDelayMsMax);
  await new Promise(setImmediate);
  expect(onEnd).not.toHaveBeenCalled();
  stop.abort();
  await waiting;
});
