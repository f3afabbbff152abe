/** Makes the clocks of JavaScript and Node.js show the virtual time of the simulated process that reads them. */
/// <reference lib="esnext.temporal" />
import os from 'node:os';
import hooks, { type PerformanceMarkOptions, type PerformanceMeasureOptions } from 'node:perf_hooks';
import type { World } from '../world.js';
import type { Globals } from './globals.js';
import { type Process, runningProcess } from './host.js';

/** The time of day at the start of every run: 2027-01-15. */
export const startOfRunMs = 1.8e12;

/** Replaces all clocks for the processes of one run. */
export function replaceClocks(globals: Globals, world: World): void {
  globals.replace(Date, 'now', ({ host }) => Math.floor(startOfRunMs + world.nowMs + host.clockOffsetMs));
  deriveTimeOfDay(globals);
  if ('Temporal' in globalThis) deriveTemporal(globals);
  replaceUptime(globals, world);
  deriveUserTiming(globals);
  // Report that the process uses no CPU time.
  for (const owner of [performance, hooks])
    globals.replace(owner, 'eventLoopUtilization', () => ({ idle: 0, active: 0, utilization: 0 }));
  for (const name of ['cpuUsage', 'threadCpuUsage'])
    globals.replace(process, name, () => ({ user: 0, system: 0 }));
  globals.replace(process, 'resourceUsage', () => ({ userCPUTime: 0, systemCPUTime: 0, majorPageFault: 0 }));
}

/** Makes `Date` and `Intl` take the current time from `Date.now`. */
function deriveTimeOfDay(globals: Globals): void {
  const value = new Proxy(Date, {
    construct: (original, args, target) =>
      Reflect.construct(original, args.length > 0 ? args : [Date.now()], target),
    apply: () => new Date().toString(),
  });
  globals.define(globalThis, 'Date', { value, writable: true });
  globals.define(Date.prototype, 'constructor', { value, writable: true });
  const { prototype } = Intl.DateTimeFormat;
  const original: Intl.DateTimeFormat = Object.create(null, Object.getOwnPropertyDescriptors(prototype));
  globals.define(prototype, 'format', {
    get() {
      const format = Reflect.get(original, 'format', this);
      return (date = Date.now()) => format(date);
    },
  });
  globals.define(prototype, 'formatToParts', {
    value(date = Date.now()) {
      return original.formatToParts.call(this, date);
    },
    writable: true,
  });
}

/** Makes `Temporal.Now` take the current time from `Date.now`. */
function deriveTemporal(globals: Globals): void {
  const { Now, Instant } = Temporal;
  const instant = () => Instant.fromEpochMilliseconds(Date.now());
  const zoned = (_: Process, zone = Now.timeZoneId()) => instant().toZonedDateTimeISO(zone);
  globals.replace(Now, 'instant', instant);
  globals.replace(Now, 'zonedDateTimeISO', zoned);
  globals.replace(Now, 'plainDateTimeISO', (running, zone) => zoned(running, zone).toPlainDateTime());
  globals.replace(Now, 'plainDateISO', (running, zone) => zoned(running, zone).toPlainDate());
  globals.replace(Now, 'plainTimeISO', (running, zone) => zoned(running, zone).toPlainTime());
}

function replaceUptime(globals: Globals, world: World): void {
  const uptimeMs = ({ host, startedMs }: Process) => host.clock.now() * (1 - startedMs / (world.nowMs || 1));
  globals.replace(performance, 'now', uptimeMs);
  globals.replace(process, 'uptime', (running) => uptimeMs(running) / 1000);
  globals.replace(os, 'uptime', ({ host }) => host.clock.now() / 1000);
  globals.replace(process.hrtime, 'bigint', (running) => BigInt(Math.round(1e6 * uptimeMs(running))));
  globals.replace(process, 'hrtime', (running, [seconds, nanoseconds]: [number, number] = [0, 0]) => {
    const elapsed = Math.round(1e6 * uptimeMs(running)) - 1e9 * seconds - nanoseconds;
    return [Math.floor(elapsed / 1e9), elapsed % 1e9];
  });
  const { timeOrigin } = performance;
  globals.define(performance, 'timeOrigin', {
    get() {
      const running = runningProcess(world);
      return running === undefined ? timeOrigin : startOfRunMs + running.startedMs + running.startOffsetMs;
    },
  });
}

/** Makes marks and measures take the current time from `performance.now`. */
function deriveUserTiming(globals: Globals): void {
  const mark = performance.mark.bind(performance);
  const measure = performance.measure.bind(performance);
  globals.replace(performance, 'mark', (_, name: string, options?: PerformanceMarkOptions) =>
    mark(name, { ...options, startTime: options?.startTime ?? performance.now() }),
  );
  globals.replace(
    performance,
    'measure',
    (_, name: string, from?: string | PerformanceMeasureOptions, endMark?: string) => {
      const options = typeof from === 'string' ? { start: from } : { ...from };
      if (options.start !== undefined && options.duration !== undefined) return measure(name, options);
      return measure(name, { ...options, end: endMark ?? options.end ?? performance.now() });
    },
  );
}
