/**
 * Clock and scheduling for `startEtcd`, which must work while a test uses the fake timers of Vitest, Jest or Sinon. The
 * nodes run on real time, as a separate server would. They normally answer a call before the next fake timer fires, so
 * that advancing the fake time does not make the call time out.
 */
import { performance } from 'node:perf_hooks';
import { scheduler as eventLoop } from 'node:timers/promises';
import type { Clock, Defer } from '@synod/core';
import { timerDelayMs } from '@synod/core/toolkit';
import { type Platform, Scheduler } from '@synod/node';
import { systemScheduler } from '@synod/node/internal';

/**
 * Under fake timers, `now()` returns this value for a whole turn of the event loop. Work then seems to take no time, so
 * a node does not pause because it has used up its time slice.
 */
let turnMs: number | undefined;

/** Real time even under fake timers, which do not replace the `performance` and `eventLoop` imported above. */
export const realClock: Clock = {
  now() {
    if (!areTimersFake()) return performance.now();
    if (turnMs === undefined) void eventLoop.yield().then(() => (turnMs = undefined));
    turnMs ??= performance.now();
    return turnMs;
  },
  after(delayMs, callback) {
    if (!areTimersFake()) {
      const timer = setTimeout(callback, timerDelayMs(delayMs));
      return () => void timer.close();
    }
    const waiting = new AbortController();
    const { signal } = waiting;
    eventLoop.wait(timerDelayMs(delayMs), { signal }).then(
      () => signal.aborted || callback(),
      () => {},
    );
    return () => waiting.abort();
  },
};

/** Number of microtasks after which real timers and sockets get a turn. */
const microtasksMax = 100_000;
let microtasks = 0;

/** Like `setImmediate`, but needs no fake time to pass. */
export const deferInTests: Defer = (callback) => {
  if (!areTimersFake()) return void setImmediate(callback);
  if (microtasks++ === 0) void eventLoop.yield().then(() => (microtasks = 0));
  void (microtasks > microtasksMax ? eventLoop.yield() : Promise.resolve()).then(callback);
};

/** Returns the clock and the scheduling for a node. */
export function timeInTests(): Pick<Platform, 'clock' | 'defer' | 'scheduler'> {
  const scheduler = areTimersFake() ? new Scheduler(realClock, deferInTests) : systemScheduler;
  return { clock: realClock, defer: deferInTests, scheduler };
}

function areTimersFake(): boolean {
  return 'clock' in setTimeout || 'clock' in setImmediate;
}
