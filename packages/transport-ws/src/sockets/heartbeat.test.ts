import type { Clock } from '@synod/core';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { startHeartbeat } from './heartbeat.js';

/** A clock with one timer at a time, which the test runs manually. */
class OneTimer implements Clock {
  callback: (() => void) | undefined;

  now(): number {
    return 0;
  }

  after(_delayMs: number, callback: () => void): () => void {
    this.callback = callback;
    return () => {
      this.callback = undefined;
    };
  }

  pass(): void {
    const callback = this.callback;
    this.callback = undefined;
    callback?.();
  }
}

function watch() {
  const clock = new OneTimer();
  const seen = { bytes: 0, beats: 0, silences: 0 };
  const heartbeat = startHeartbeat(clock, 1000, 1000, {
    bytesReceived: () => seen.bytes,
    beat: () => seen.beats++,
    onSilence: () => seen.silences++,
  });
  return { clock, seen, heartbeat };
}

describe('Heartbeat', () => {
  it('sends a heartbeat in every period while bytes are received', () => {
    const { clock, seen } = watch();
    for (let period = 0; period < 50; period++) {
      seen.bytes += 2;
      clock.pass();
    }
    expect(seen).toEqual({ bytes: 100, beats: 50, silences: 0 });
  });

  it('reports silence once, after three consecutive periods without a byte', () => {
    const { clock, seen } = watch();
    clock.pass();
    clock.pass();
    seen.bytes = 1;
    clock.pass();
    clock.pass();
    clock.pass();
    expect(seen.silences).toBe(0);
    clock.pass();
    expect(seen.silences).toBe(1);
    clock.pass();
    expect(seen.silences).toBe(1);
    expect(clock.callback).toBeUndefined();
  });

  it('counts a long pause of the process as one period', () => {
    const { clock, seen } = watch();
    // A late timer runs only once. The bytes that have arrived meanwhile are read before it runs again.
    clock.pass();
    seen.bytes = 10;
    clock.pass();
    clock.pass();
    expect(seen.silences).toBe(0);
  });

  it('needs no timer while frames flow both ways, and notices silence although it still sends', () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const seen = { bytes: 0, timers: 0, silences: 0 };
    const after = (delayMs: number, callback: () => void) => {
      const timer = setTimeout(() => {
        seen.timers++;
        callback();
      }, delayMs);
      return () => clearTimeout(timer);
    };
    const heartbeat = startHeartbeat({ now: () => Date.now(), after }, 1000, 1000, {
      bytesReceived: () => seen.bytes,
      beat: () => {},
      onSilence: () => seen.silences++,
    });
    const sendAfter = (delayMs: number) => {
      vi.advanceTimersByTime(delayMs);
      heartbeat.sent();
    };
    for (const delayMs of [900, 1002, 998, 250, 250]) {
      seen.bytes++;
      sendAfter(delayMs);
    }
    expect(seen.timers).toBe(0);
    for (let frame = 0; frame < 12; frame++) sendAfter(250);
    expect(seen.silences).toBe(0);
    sendAfter(250);
    expect(seen.silences).toBe(1);
  });

  it('does nothing once it is stopped', () => {
    const { clock, seen, heartbeat } = watch();
    heartbeat.stop();
    clock.pass();
    expect(seen).toEqual({ bytes: 0, beats: 0, silences: 0 });
  });
});
