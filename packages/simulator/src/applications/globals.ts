/**
 * Replaces the clocks, timers, randomness and I/O of Node.js during a simulated run. A replacement acts for the
 * simulated process whose event is running. For all other code, it calls the original function.
 *
 * A call from a promise callback is also attributed to the right process. This works because the scheduler (`World`)
 * runs all promise callbacks of an event before the next event, and because processes share no promise.
 */
import childProcess from 'node:child_process';
import crypto from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import timers from 'node:timers';
import promises from 'node:timers/promises';
import { format } from 'node:util';
import { SynodError } from '@synod/core';
import type { World } from '../world.js';
import { type Host, type Process, runningProcess } from './host.js';

type Callback = (...args: unknown[]) => void;
type Simulated = (process: Process, ...args: never[]) => unknown;

/** The time of day at the start of every run: 2027-01-15. */
export const startOfRunMs = 1.8e12;
const simulatedPid = 10_000;

/** The replacements of one run. */
export class Globals {
  readonly #world: World;
  readonly #undos: (() => void)[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  /**
   * Installs the replacements that this file defines. Call it after any other calls of `replace`, such as those for
   * sockets, because its last step makes all replacements visible to ESM imports.
   */
  install(): void {
    replaceTimers(this);
    replaceClocks(this, this.#world);
    replaceRandomness(this);
    // Use a fixed pid. It is part of the status that nodes exchange, so the real pid would make message sizes vary.
    const { pid } = process;
    this.define(process, 'pid', { get: () => (runningProcess(this.#world) ? simulatedPid : pid) });
    replaceOutput(this, this.#world);
    forbidIo(this);
    syncBuiltinESMExports();
  }

  /** Puts the originals back. */
  restore(): void {
    for (const undo of this.#undos.splice(0).reverse()) undo();
    syncBuiltinESMExports();
  }

  /** Replaces a function for simulated processes. */
  replace(owner: object, name: string, simulated: Simulated): void {
    const world = this.#world;
    const original: Callback = Reflect.get(owner, name);
    function replacement(this: unknown, ...args: never[]): unknown {
      const process = runningProcess(world);
      return process === undefined ? original.apply(this, args) : simulated(process, ...args);
    }
    // Make the original function the prototype, so that the replacement inherits its properties.
    this.define(owner, name, { value: Object.setPrototypeOf(replacement, original), writable: true });
  }

  /** Defines a property until the run ends. */
  define(owner: object, name: PropertyKey, property: PropertyDescriptor): void {
    const original = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, { configurable: true, ...property });
    this.#undos.push(() => {
      if (original === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, original);
    });
  }
}

/** Returns the error for an attempt to do real I/O in a simulated process. */
export function realIoError(what: string): SynodError {
  const message = `${what} is real I/O, which a simulation cannot repeat: replace it by a fake that lives in memory`;
  return new SynodError({ code: 'UNSUPPORTED', message });
}

/** Takes the place of `Timeout` and `Immediate`. */
class Timer {
  readonly #start: () => () => void;
  #cancel: () => void;

  /** @param start - Schedules the callback, and returns a function that cancels it. */
  constructor(start: () => () => void) {
    this.#start = start;
    this.#cancel = start();
  }

  refresh(): this {
    this.#cancel();
    this.#cancel = this.#start();
    return this;
  }

  close(): void {
    this.#cancel();
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

function startTimer({ clock }: Host, delayMs: number, run: () => void): Timer {
  return new Timer(() => clock.after(delayMs >= 1 && delayMs < 2 ** 31 ? delayMs : 1, run));
}

function replaceTimers(globals: Globals): void {
  for (const owner of [globalThis, timers]) {
    globals.replace(owner, 'setTimeout', ({ host }, run: Callback, delayMs: number, ...args: unknown[]) =>
      startTimer(host, delayMs, () => run(...args)),
    );
    globals.replace(owner, 'setInterval', ({ host }, run: Callback, delayMs: number, ...args: unknown[]) => {
      const timer: Timer = startTimer(host, delayMs, () => {
        timer.refresh();
        run(...args);
      });
      return timer;
    });
    globals.replace(
      owner,
      'setImmediate',
      ({ host }, run: Callback, ...args: unknown[]) => new Timer(() => host.later(50, () => run(...args))),
    );
    // Like Node.js, ignore a value that is not a timer, such as 0.
    for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'])
      globals.replace(owner, name, (_, timer: Partial<Timer> | undefined) => timer?.close?.());
  }
  globals.replace(promises, 'setTimeout', sleep);
  globals.replace(promises, 'setImmediate', (process, value: unknown) => sleep(process, 0, value));
  globals.replace(promises, 'setInterval', async function* (process, delayMs: number, value, options) {
    for (;;) yield await sleep(process, delayMs, value, options);
  });
  globals.replace(promises.scheduler, 'wait', (process, delayMs, options) =>
    sleep(process, delayMs, undefined, options),
  );
  globals.replace(promises.scheduler, 'yield', (process) => sleep(process, 0));
  globals.replace(AbortSignal, 'timeout', ({ host }, delayMs: number) => {
    const controller = new AbortController();
    const reason = () => new DOMException('The operation was aborted due to timeout', 'TimeoutError');
    startTimer(host, delayMs, () => controller.abort(reason()));
    return controller.signal;
  });
  // Make `nextTick` a simulated event. A real tick could run too late, after `World` has started its next event.
  globals.replace(process, 'nextTick', ({ host }, run: Callback, ...args: unknown[]) => {
    host.later(0, () => run(...args));
  });
}

function sleep(
  { host }: Process,
  delayMs: number,
  value?: unknown,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const timer = startTimer(host, delayMs, () => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    });
    const abort = () => {
      timer.close();
      const error = new Error('The operation was aborted', { cause: signal?.reason });
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }));
    };
    if (signal?.aborted) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

function replaceClocks(globals: Globals, world: World): void {
  const uptimeMs = ({ host, startedMs }: Process) => host.clock.now() * (1 - startedMs / (world.nowMs || 1));
  globals.replace(performance, 'now', uptimeMs);
  globals.replace(process, 'uptime', (running) => uptimeMs(running) / 1000);
  globals.replace(process.hrtime, 'bigint', (running) => BigInt(Math.round(1e6 * uptimeMs(running))));
  globals.replace(Date, 'now', ({ host }) => Math.floor(startOfRunMs + world.nowMs + host.clockOffsetMs));
  const value = new Proxy(Date, {
    construct: (original, args, target) =>
      Reflect.construct(original, args.length > 0 ? args : [Date.now()], target),
  });
  globals.define(globalThis, 'Date', { value, writable: true });
  // Report that the process uses no CPU time.
  globals.replace(performance, 'eventLoopUtilization', () => ({ active: 0 }));
  globals.replace(process, 'threadCpuUsage', () => ({ user: 0, system: 0 }));
  globals.replace(process, 'resourceUsage', () => ({ userCPUTime: 0, systemCPUTime: 0, majorPageFault: 0 }));
}

function replaceRandomness(globals: Globals): void {
  const bytes = ({ random }: Process, length: number) =>
    Buffer.from(Array.from({ length }, () => random.integer(0, 256)));
  const uuid = (process: Process) =>
    bytes(process, 15)
      .toString('hex')
      .replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');
  globals.replace(Math, 'random', ({ random }) => random.float());
  globals.replace(crypto, 'randomBytes', bytes);
  globals.replace(crypto, 'randomInt', ({ random }, first: number, second?: number) =>
    second === undefined ? random.integer(0, first) : random.integer(first, second),
  );
  for (const owner of [crypto, crypto.webcrypto]) globals.replace(owner, 'randomUUID', uuid);
  globals.replace(crypto.webcrypto, 'getRandomValues', (process, array: Uint8Array) => {
    new Uint8Array(array.buffer, array.byteOffset).set(bytes(process, array.byteLength));
    return array;
  });
}

function replaceOutput(globals: Globals, world: World): void {
  globals.replace(process, 'emitWarning', (running, warning: string | Error) =>
    running.warn(typeof warning === 'string' ? warning : warning.message),
  );
  for (const name of ['log', 'info', 'warn', 'error', 'debug'])
    globals.replace(console, name, ({ host }, ...args: unknown[]) =>
      world.log(host.id, () => format(...args)),
    );
}

function forbidIo(globals: Globals): void {
  // A node's diagnosis reads `/proc` and `/sys` periodically. These reads fail with ENOENT, as on systems
  // other than Linux, and the diagnosis then works without them.
  const noCounters = Object.assign(new Error('no such file'), { code: 'ENOENT' });
  const errorOf = (name: string, path: unknown) =>
    /^\/(proc|sys)\//.test(String(path)) ? noCounters : realIoError(`${name}()`);
  const files = /^(read|write|append|open|mk|rm|rename|unlink|l?stat|access|copy|create)/;
  for (const [owner, names] of [
    [fs, files],
    [childProcess, /^(exec|spawn|fork)/],
    [net.Socket.prototype, /^connect$/],
    [net.Server.prototype, /^listen$/],
  ] as const)
    for (const name of Object.keys(owner).filter((each) => names.test(each)))
      globals.replace(owner, name, (_, path: unknown) => {
        throw errorOf(name, path);
      });
  for (const name of Object.keys(fs.promises).filter((each) => files.test(each)))
    globals.replace(fs.promises, name, (_, path: unknown) => Promise.reject(errorOf(name, path)));
  globals.replace(globalThis, 'fetch', () => Promise.reject(realIoError('fetch()')));
}
