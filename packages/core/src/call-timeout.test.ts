import { expect, it } from 'vitest';
import { afterCallTimeout } from './call-timeout.js';
import { ManualClock } from './memory/scheduling.js';

/** Starts a timeout of 100 ms. `block` lets time pass in which no timer fires. */
function start() {
  const timers = new ManualClock();
  let blockedMs = 0;
  const clock = { now: () => timers.now() + blockedMs, after: timers.after.bind(timers) };
  const call = {
    hasTimedOut: false,
    pass: timers.advance.bind(timers),
    block: (ms: number) => (blockedMs += ms),
  };
  return Object.assign(call, { cancel: afterCallTimeout(clock, 100, () => (call.hasTimedOut = true)) });
}

it.each([
  [0, 100],
  [30, 130],
  [12_000, 600],
])('after a block of %i ms, a call times out when the event loop has run for %i ms', (blockedMs, runMs) => {
  const call = start();
  call.block(blockedMs);
  call.pass(runMs - 1);
  expect(call.hasTimedOut).toBe(false);
  call.pass(1);
  expect(call.hasTimedOut).toBe(true);
});

it('an answer cancels the extension', () => {
  const call = start();
  call.block(1000);
  call.pass(100);
  call.cancel();
  call.pass(10_000);
  expect(call.hasTimedOut).toBe(false);
});

it('a call times out although the event loop is blocked again and again', () => {
  const call = start();
  const outcomes = [100, 500, 500, 500].map((ms) => {
    call.block(1000);
    call.pass(ms);
    return call.hasTimedOut;
  });
  expect(outcomes).toEqual([false, false, false, true]);
});
