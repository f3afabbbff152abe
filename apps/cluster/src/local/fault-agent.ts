/**
 * Applies faults inside a node's process. `synod demo` preloads this file with `node --import` and sends
 * the faults over the IPC channel. This file wraps the sockets, files and clock of Node.js, so the node itself needs no
 * code and no route for fault injection.
 */

import { fstatSync, promises, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { wrapSockets } from './faulty-sockets.js';
import type { NodeFaults } from './node-faults.js';

const SystemDate = Date;
let faults: NodeFaults;

// Worker threads preload this file too, but have no IPC channel.
if (process.send !== undefined) {
  // Delay the node's startup until the first list of faults has arrived, because injected faults must stay in effect
  // across a restart.
  await new Promise<void>((resolve) => {
    process.on('message', (message: NodeFaults) => {
      faults = message;
      globalThis.Date = faults.clockOffsetMs === 0 ? SystemDate : shiftedDate(faults.clockOffsetMs);
      resolve();
    });
  });
  wrapSockets((port) => faults.links.find((link) => link.port === port));
  await wrapDisk(() => faults);
}

function shiftedDate(offsetMs: number): DateConstructor {
  const now = (): number => SystemDate.now() + offsetMs;
  return new Proxy(SystemDate, {
    get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
    construct: (target, args) => Reflect.construct(target, args.length === 0 ? [now()] : args),
  });
}

/**
 * Applies disk faults to the writes, syncs and `statfs` of `node:fs/promises`. A full disk behaves like a copy-on-write
 * file system that another program has filled, so even an overwrite needs free space. Space becomes free only when the
 * write-ahead log shrinks its `reserve` file.
 *
 * @param faults - Returns the current faults.
 */
async function wrapDisk(faults: () => NodeFaults): Promise<void> {
  // The class of file handles is not exported.
  const file = await promises.open(new URL(import.meta.url));
  const handles: promises.FileHandle = Object.getPrototypeOf(file);
  await file.close();
  for (const name of ['sync', 'datasync'] as const) {
    const sync = handles[name];
    handles[name] = function () {
      const { syncDelayMs } = faults();
      return syncDelayMs === 0 ? sync.call(this) : setTimeout(syncDelayMs).then(() => sync.call(this));
    };
  }
  wrapWrite(handles, faults);
  promises.statfs = new Proxy(promises.statfs, {
    apply: async (statfs, self, args) =>
      Object.assign(await Reflect.apply(statfs, self, args), faults().isDiskFull && { bfree: 0, bavail: 0 }),
  });
  syncBuiltinESMExports();
}

function wrapWrite(handles: promises.FileHandle, faults: () => NodeFaults): void {
  /** Size of the reserve plus the free space, while the disk is full. */
  let spareBytes: number | undefined;
  const allocate = (file: promises.FileHandle, bytes: number): boolean => {
    const reserve = statSync(join(faults().data, 'reserve'), { throwIfNoEntry: false });
    const reservedBytes = reserve?.size ?? 0;
    spareBytes ??= reservedBytes;
    if (bytes > spareBytes - reservedBytes) return false;
    if (fstatSync(file.fd).ino !== reserve?.ino) spareBytes -= bytes;
    return true;
  };
  handles.write = new Proxy(handles.write, {
    apply: (write, file, args) => {
      if (!faults().isDiskFull) spareBytes = undefined;
      else if (!allocate(file, Buffer.byteLength(args[0])))
        return Promise.reject(
          Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' }),
        );
      return Reflect.apply(write, file, args);
    },
  });
}
