/**
 * Replaces functions of Node.js during a simulated run, and forbids real I/O. A replacement acts for the simulated
 * process whose event is running. For all other code, it calls the original function.
 *
 * A call from a promise callback is also attributed to the right process. This works because the scheduler (`World`)
 * runs all promise callbacks of an event before the next event, and because processes share no promise.
 */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { format } from 'node:util';
import { SynodError } from '@synod/core';
import type { World } from '../world.js';
import { type Process, runningProcess } from './host.js';

type Callback = (...args: unknown[]) => void;
type Simulated = (process: Process, ...args: never[]) => unknown;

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
