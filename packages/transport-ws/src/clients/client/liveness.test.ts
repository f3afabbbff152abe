import { ManualClock } from '@synod/core/memory';
import { expect, it, vi } from 'vitest';
import { advanceWallClock } from '../../../test/test-server.js';
import { Liveness } from './liveness.js';

/** Watches a connection whose server has a period of 15 s. */
function watch() {
  const clock = new ManualClock();
  const [push, onSilence] = [vi.fn(), vi.fn()];
  const liveness = new Liveness({ push }, clock, 15_000, onSilence);
  return { clock, push, onSilence, liveness };
}

it('three periods without a byte are a silence', () => {
  const { clock, onSilence } = watch();
  clock.advance(44_999);
  expect(onSilence).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onSilence).toHaveBeenCalledOnce();
});

it.each([
  { what: 'a download', bytes: 1000, beats: 20 },
  { what: 'heartbeats', bytes: 4, beats: 0 },
])('during $what the server is not silent, and gets $beats beats in ten periods', ({ bytes, beats }) => {
  const { clock, push, onSilence, liveness } = watch();
  for (let step = 0; step < 300; step++) {
    clock.advance(500);
    liveness.onBytes(bytes);
  }
  expect([onSilence.mock.calls.length, push.mock.calls.length]).toEqual([0, beats]);
  liveness.stop();
  expect(clock.timers).toBe(0);
});

it.each([true, false])('after a sleep, the server has three seconds to answer a probe: %s', (isAnswered) => {
  const { clock, push, onSilence, liveness } = watch();
  advanceWallClock(60_000);
  clock.advance(1000);
  expect(push).toHaveBeenCalledWith({ type: 'beat' }, 'forced');
  clock.advance(2999);
  expect(onSilence).not.toHaveBeenCalled();
  if (isAnswered) liveness.onBytes(4);
  clock.advance(1);
  expect(onSilence).toHaveBeenCalledTimes(isAnswered ? 0 : 1);
});
