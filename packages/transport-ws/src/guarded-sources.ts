/**
 * Guards the user's clock and random source: their exceptions and invalid return values cannot stop or speed
 * up the transport.
 */
import {
  type Clock,
  describeValue,
  InvalidArgumentError,
  parseFunctions,
  type Random,
  timerDelayMs,
} from '@synod/core';
import type { Callbacks } from './callbacks.js';

/** Monotonic time in milliseconds, and timers of the platform. */
export const platformClock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, timerDelayMs(delayMs));
    return () => clearTimeout(timer);
  },
};

/**
 * Guards the user's clock. If `now` goes backwards or does not return a finite number, its last valid result is used
 * instead. If a timer cannot be set, it is set on the platform's clock.
 *
 * @param clock - The user's clock.
 * @param callbacks - Receives the failures.
 * @throws InvalidArgumentError when the clock lacks a function.
 */
export function guardClock(clock: Clock, { guard }: Callbacks): Clock {
  parseFunctions(clock, 'clock', ['now', 'after']);
  let latestMs = 0;
  return {
    now() {
      const reading = guard.run('clock.now', () => clock.now());
      if (!Number.isFinite(reading)) guard.report('clock.now', wrongAnswer('clock.now', reading, 'a number'));
      else if (reading !== undefined && reading > latestMs) latestMs = reading;
      return latestMs;
    },
    after(delayMs, callback) {
      const delay = timerDelayMs(delayMs);
      const cancel: unknown = guard.run('clock.after', () => clock.after(delay, callback));
      if (typeof cancel === 'function') return () => void guard.run('clock.after', () => cancel());
      guard.report('clock.after', wrongAnswer('clock.after', cancel, 'a function that cancels the timer'));
      return platformClock.after(delay, callback);
    },
  };
}

/**
 * Creates the jitter source for one purpose.
 *
 * @param random - The random source of the transport.
 * @param label - Name of the purpose. Different names give different numbers.
 * @param callbacks - Receives the failures.
 * @returns A function that returns a number from 0 (included) to 1 (excluded). Uses `Math.random` if the source fails.
 */
export function jitterOf(random: Random, label: string, { guard }: Callbacks): () => number {
  const source = guard.run('random.fork', () => random.fork(label));
  return () => {
    const draw: unknown = source && guard.run('random.float', () => source.float());
    if (typeof draw === 'number' && draw >= 0 && draw < 1) return draw;
    guard.report('random.float', wrongAnswer('random.float', draw, 'a number from 0 to below 1'));
    return Math.random();
  };
}

function wrongAnswer(callback: string, answer: unknown, allowed: string): InvalidArgumentError {
  return new InvalidArgumentError(`${callback} returned ${describeValue(answer)}: it must return ${allowed}`);
}
