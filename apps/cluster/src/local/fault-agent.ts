/**
 * Applies faults inside a node's process. `synod demo` preloads this file with `node --import` and sends
 * the faults over the IPC channel. This file wraps the sockets, files and clock of Node.js, so the node itself needs no
 * code and no route for fault injection.
 */

import { join } from 'node:path';
import { type DiskCall, injectDiskFault } from '@synod/testing/disk-faults';
import { wrapSockets } from './faulty-sockets.js';
import type { NodeFaults } from './node-faults.js';

/** The disk faults. Each array has one element, in memory that is shared with the write-ahead log's thread. */
interface DiskState {
  readonly reservePath: string;
  readonly syncDelayMs: Int32Array;
  /** 1 while the disk is full. */
  readonly isFull: Int32Array;
  /**
   * Space that the node has left on the full disk: the simulated free space plus the size of the reserve file. The
   * write-ahead log keeps that file (`reservePath`) to set disk space aside. The value is -1 until the first write to
   * the full disk.
   */
  readonly spareBytes: Int32Array;
}

const SystemDate = Date;
const shared = () => new Int32Array(new SharedArrayBuffer(4));
const disk = { syncDelayMs: shared(), isFull: shared(), spareBytes: shared().fill(-1) };
let faults: NodeFaults;

// Run only on the main thread. Worker threads preload this file too, but have no IPC channel.
if (process.send !== undefined) {
  // Delay the node's startup until the first list of faults has arrived, because injected faults must stay in effect
  // across a restart.
  const { data } = await new Promise<NodeFaults>((resolve) => {
    process.on('message', (message: NodeFaults) => {
      faults = message;
      globalThis.Date = faults.clockOffsetMs === 0 ? SystemDate : shiftedDate(faults.clockOffsetMs);
      disk.syncDelayMs[0] = faults.syncDelayMs;
      disk.isFull[0] = Number(faults.isDiskFull);
      if (!faults.isDiskFull) disk.spareBytes[0] = -1;
      resolve(faults);
    });
  });
  wrapSockets((port) => faults.links.find((link) => link.port === port));
  await injectDiskFault(diskFault, { reservePath: join(data, 'reserve'), ...disk });
}

function shiftedDate(offsetMs: number): DateConstructor {
  const now = (): number => SystemDate.now() + offsetMs;
  return new Proxy(SystemDate, {
    get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
    construct: (target, args) => Reflect.construct(target, args.length === 0 ? [now()] : args),
  });
}

/**
 * Returns the fault for one disk call: a delay in milliseconds, `ENOSPC`, or `undefined` for none. It runs on the
 * thread that makes the call. A full disk behaves like a copy-on-write file system that another program has filled, so
 * even an overwrite needs free space. Space becomes free only when the write-ahead log shrinks its `reserve` file.
 */
function diskFault(
  { name, descriptor, bytes, fs }: DiskCall,
  state: DiskState,
): number | 'ENOSPC' | undefined {
  if (name === 'sync' || name === 'datasync') return state.syncDelayMs[0];
  if (state.isFull[0] === 0) return undefined;
  if (name === 'statfs') return 'ENOSPC';
  const reserve = fs.statSync(state.reservePath, { throwIfNoEntry: false });
  const reservedBytes = reserve?.size ?? 0;
  Atomics.compareExchange(state.spareBytes, 0, -1, reservedBytes);
  if (bytes > Atomics.load(state.spareBytes, 0) - reservedBytes) return 'ENOSPC';
  if (fs.fstatSync(descriptor).ino !== reserve?.ino) Atomics.sub(state.spareBytes, 0, bytes);
  return undefined;
}
