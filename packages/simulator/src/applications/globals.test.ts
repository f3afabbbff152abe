/** A simulated process sees only virtual time and seeded randomness, through every function that the guide names. */
/// <reference lib="esnext.temporal" />
import { AsyncLocalStorage } from 'node:async_hooks';
import crypto from 'node:crypto';
import os from 'node:os';
import timers from 'node:timers/promises';
import util from 'node:util';
import { expect, it } from 'vitest';
import type { Process } from './host.js';
import { runApplications } from './run-applications.js';

/** Runs code in one simulated process, without a store or faults, and returns its result. */
async function simulated<Result>(work: () => Promise<Result>, seed = 1): Promise<Result | undefined> {
  const script = { seed, product: 'store', nodes: 1, clients: 0, ttlMs: 2000, faults: [] } as const;
  let result: Result | undefined;
  const application = async (process: Process) => {
    result = await work();
    await process.stopping;
  };
  const { finding } = await runApplications(script, { engine: 'raft', createApplication: () => application });
  expect(finding).toBeUndefined();
  return result;
}

it('shows one time of day through Date, Temporal and Intl', async () => {
  const format = new Intl.DateTimeFormat('en', { dateStyle: 'full', timeStyle: 'full' });
  const zone = 'Asia/Kathmandu';
  const seen = await simulated(async () => {
    await timers.setTimeout(1234);
    const { Now } = Temporal;
    const times = [Now.zonedDateTimeISO, Now.plainDateTimeISO, Now.plainDateISO, Now.plainTimeISO];
    const texts = [Now.instant(), ...times.map((read) => read(zone)), Date(), format.format()].map(String);
    return { nowMs: Date.now(), texts, parts: format.formatToParts() };
  });
  const nowMs = seen?.nowMs ?? 0;
  const zoned = Temporal.Instant.fromEpochMilliseconds(nowMs).toZonedDateTimeISO(zone);
  const times = [zoned.toInstant(), zoned, zoned.toPlainDateTime(), zoned.toPlainDate(), zoned.toPlainTime()];
  expect(seen?.texts).toEqual([...times, new Date(nowMs), format.format(nowMs)].map(String));
  expect(seen?.parts).toEqual(format.formatToParts(nowMs));
  expect(Math.abs(Temporal.Now.instant().epochMilliseconds - Date.now())).toBeLessThan(60_000);
});

it('gives a date the simulated class as its constructor, until the run ends', async () => {
  expect(await simulated(async () => new Date(0).constructor === Date)).toBe(true);
  expect(new Date(0).constructor).toBe(Date);
});

it('measures virtual time with every monotonic clock', async () => {
  const durationsMs = await simulated(async () => {
    const clocks = [
      () => performance.now(),
      () => 1000 * process.uptime(),
      () => 1000 * os.uptime(),
      () => Number(process.hrtime.bigint()) / 1e6,
      () => performance.mark('now').startTime,
    ];
    const before = clocks.map((read) => read());
    const started = process.hrtime();
    performance.mark('start');
    await timers.setTimeout(5000);
    const [seconds, nanoseconds] = process.hrtime(started);
    return [
      ...clocks.map((read, at) => read() - (before[at] ?? 0)),
      1000 * seconds + nanoseconds / 1e6,
      performance.measure('wait', 'start').duration,
      Date.now() - performance.timeOrigin,
    ];
  });
  expect(durationsMs).toEqual(Array(8).fill(expect.closeTo(5000, -2.3)));
});

it('draws every random value from the seed', async () => {
  const draw = async () => [
    Math.random(),
    crypto.randomUUID(),
    crypto.randomUUIDv7(),
    globalThis.crypto.randomUUID(),
    crypto.randomInt(2 ** 40),
    crypto.randomBytes(8),
    crypto.pseudoRandomBytes(8),
    crypto.randomFillSync(new Uint32Array(2)),
    crypto.getRandomValues(new Uint8Array(8)),
    await new Promise((resolve) => crypto.randomBytes(8, (_, value) => resolve(value))),
    await new Promise((resolve) => crypto.randomInt(1, 2 ** 40, (_, value) => resolve(value))),
    await new Promise((resolve) => crypto.randomFill(Buffer.alloc(8), (_, value) => resolve(value))),
  ];
  const [first = [], again, other] = [await simulated(draw), await simulated(draw), await simulated(draw, 2)];
  expect(again).toEqual(first);
  for (const [at, value] of first.entries()) expect(other?.[at]).not.toEqual(value);
  expect(first[2]).toMatch(/^01a3185c-5\w{3}-7\w{3}-8\w{3}-\w{12}$/);
  const part = await simulated(async () => crypto.randomFillSync(new Uint32Array(3), 1, 1));
  expect(Array.from(part ?? [], Boolean)).toEqual([false, true, false]);
});

it('stops timers as Node.js does', async () => {
  const fired = async () => {
    const names: string[] = [];
    setTimeout(() => names.push('disposed timeout'))[Symbol.dispose]();
    setInterval(() => names.push('disposed interval'))[Symbol.dispose]();
    setImmediate(() => names.push('disposed immediate'))[Symbol.dispose]();
    clearTimeout(Number(setTimeout(() => names.push('cleared by its number'))));
    clearTimeout(0);
    setTimeout(() => names.push('refreshed after its end'))
      .close()
      .refresh();
    const kept = setTimeout(() => names.push('kept')).unref();
    await timers.setTimeout(10);
    return [names, kept.hasRef()];
  };
  expect(await simulated(fired)).toEqual(await fired());
});

it('runs callbacks in the async context that has scheduled them', async () => {
  const tenant = new AsyncLocalStorage<string>();
  const starters: ((run: () => void) => unknown)[] = [
    (run) => setTimeout(run),
    (run) => setInterval(run, 100),
    (run) => setImmediate(run),
    (run) => process.nextTick(run),
    (run) => crypto.randomBytes(1, run),
    (run) => AbortSignal.timeout(1).addEventListener('abort', run),
  ];
  const storeIn = (start: (run: () => void) => unknown) =>
    new Promise((resolve) => tenant.run('ada', start, () => resolve(tenant.getStore())));
  expect(await simulated(() => Promise.all(starters.map(storeIn)))).toEqual(starters.map(() => 'ada'));
});

it.each(['debounce', 'throttle'])('refuses util.%s, whose timers are real', async (name) => {
  const start = async () => Reflect.get(util, name)(() => undefined, 1, 1);
  expect(await simulated(() => start().catch((error) => error.code))).toBe('UNSUPPORTED');
});
