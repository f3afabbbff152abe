/**
 * Injects faults into calls to the real disk, for tests and demonstrations of whole nodes. Unlike a mock of `node:fs`
 * in the main thread, the faults also apply in the worker thread that writes the write-ahead log. Node.js only.
 *
 * @packageDocumentation
 */
import * as fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import threads from 'node:worker_threads';
import { parseFunction } from '@synod/core/toolkit';

/** A call that is about to reach the disk. */
export interface DiskCall {
  /** The operation. `sync` is a full `fsync` of a file or directory, and `statfs` asks for the free space. */
  readonly name: 'write' | 'datasync' | 'sync' | 'statfs';
  /** The file's descriptor; -1 for `statfs`. */
  readonly descriptor: number;
  /** Length of a write; 0 for other calls. */
  readonly bytes: number;
  /** The module `node:fs`. It is passed in because the fault function is copied to other threads without imports. */
  readonly fs: typeof fs;
}

/**
 * Decides what happens to a disk call. The function's source text is copied to other threads, so it must not use outer
 * variables or imports.
 *
 * @returns `undefined` to let the call proceed, a number to delay it by that many milliseconds, `hang` to block it and
 * have this function called again shortly, or an error code such as `EIO` to fail it. For an error code, `statfs` does
 * not fail but reports no free space.
 */
export type DiskFault<Data> = (call: DiskCall, data: Data) => number | 'hang' | `E${string}` | undefined;

const askAgainMs = 20;

/**
 * Applies a fault to the storages that this thread opens from now on, and to the file handles of `node:fs/promises`.
 *
 * @param data - The second argument of `fault`, cloned for each thread. To control the fault later, pass an array on a
 * `SharedArrayBuffer`, or the path of a file that `fault` reads.
 * @returns A function that removes the fault. The worker threads of storages that are already open keep it.
 *
 * @example
 * ```ts
 * const isBroken = new Int32Array(new SharedArrayBuffer(4));
 * const restore = await injectDiskFault(({ name }, [flag]) => (name === 'datasync' && flag ? 'EIO' : undefined), isBroken);
 * ```
 */
export async function injectDiskFault<Data>(fault: DiskFault<Data>, data: Data): Promise<() => void> {
  parseFunction(fault, 'fault');
  // Node.js does not export the class `FileHandle`, so open any file to get its prototype.
  const file = await fs.promises.open(process.execPath);
  const handles: object = Object.getPrototypeOf(file);
  await file.close();
  const inPool = (name: DiskCall['name']): ProxyHandler<() => unknown> => ({
    async apply(original, self, args) {
      const bytes = name === 'write' ? Buffer.byteLength(args[0]) : 0;
      const ask = () => fault({ name, descriptor: self?.fd ?? -1, bytes, fs }, data);
      let fate = ask();
      for (; fate === 'hang'; fate = ask()) await sleep(askAgainMs);
      if (typeof fate === 'number' && fate > 0) await sleep(fate);
      if (typeof fate !== 'string') return await Reflect.apply(original, self, args);
      if (name !== 'statfs') throw Object.assign(new Error(`${fate}: injected, ${name}`), { code: fate });
      return Object.assign(await Reflect.apply(original, self, args), { bfree: 0, bavail: 0 });
    },
  });
  const restorers = [
    ...(['write', 'datasync', 'sync'] as const).map((name) => wrap(handles, name, inPool(name))),
    wrap(fs.promises, 'statfs', inPool('statfs')),
    wrap(threads, 'Worker', {
      construct(original, [source, options]) {
        if (options?.name !== 'synod-log') return Reflect.construct(original, [source, options]);
        const workerData = [...(options.workerData ?? []), data];
        const program = preludeOf(String(fault), workerData.length - 1) + source;
        return Reflect.construct(original, [program, { ...options, workerData }]);
      },
    }),
  ];
  return () => {
    for (const restore of restorers) restore();
  };
}

/** Replaces `owner[name]` with a proxy, and returns a function that restores the original. */
function wrap(owner: object, name: string, handler: ProxyHandler<() => unknown>): () => void {
  const original = Reflect.get(owner, name);
  const set = (value: unknown): void => {
    Reflect.set(owner, name, value);
    syncBuiltinESMExports();
  };
  set(new Proxy(original, handler));
  return () => set(original);
}

/** Returns code that applies `fault` to a worker's synchronous `fs` calls, with `workerData[position]` as its data. */
function preludeOf(fault: string, position: number): string {
  return `{
    const fs = process.getBuiltinModule('node:fs');
    const data = process.getBuiltinModule('node:worker_threads').workerData[${position}];
    const fault = ${fault};
    const sleep = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    const names = { writeSync: 'write', fdatasyncSync: 'datasync', fsyncSync: 'sync', statfsSync: 'statfs' };
    for (const [key, name] of Object.entries(names)) {
      const original = fs[key];
      fs[key] = (...args) => {
        const call = { name, descriptor: name === 'statfs' ? -1 : args[0], bytes: args[3] ?? 0, fs };
        let fate = fault(call, data);
        for (; fate === 'hang'; fate = fault(call, data)) sleep(${askAgainMs});
        if (typeof fate === 'number') sleep(fate);
        if (typeof fate !== 'string') return original(...args);
        if (name !== 'statfs') throw Object.assign(new Error(fate + ': injected, ' + name), { code: fate });
        return Object.assign(original(...args), { bfree: 0, bavail: 0 });
      };
    }
  }`;
}
