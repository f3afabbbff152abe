/**
 * Applies faults inside a node's process. `synod up --allow-faults` preloads this file with `node --import` and sends
 * the faults over the IPC channel. This file wraps the sockets, files and clock of Node.js, so the node itself needs no
 * code and no route for fault injection.
 */
import { wrapDisk } from './faulty-disk.js';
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
