import type { KvStateMachine, SimulatePort } from '@synod/etcd-server/internal';
import { type Platform, Scheduler } from '@synod/node';
import { simulatedParts } from '@synod/node/internal';
import type { SystemPlatformOptions } from '@synod/node/system';
import { openWal } from '@synod/storage-wal/portable';
import type { ClusterRecorder } from '@synod/testing/simulation';
import { SimulatedPort } from './client-port.js';
import type { Deployment } from './deployment.js';
import type { Globals } from './globals.js';
import { type Process, runningProcess } from './host.js';

/**
 * Makes nodes use a simulated platform (disk, network, clock) and client port, and lets the simulation observe their
 * stores. The nodes find these hooks in a global property.
 */
export function replaceSystem(globals: Globals, deployment: Deployment, recording?: ClusterRecorder): void {
  const partsOf = (process: Process) => ({
    openPlatform: (options: SystemPlatformOptions) => openPlatform(deployment, process, options, recording),
    openClientPort: (protocols: Parameters<SimulatePort>[0]) => {
      process.port = new SimulatedPort(process.host, process.atExit, protocols);
      return process.port;
    },
    watchStore: (machine: KvStateMachine) => deployment.history.watch(machine),
  });
  const get = () => {
    const process = runningProcess(deployment.world);
    return process && partsOf(process);
  };
  globals.define(globalThis, simulatedParts, { get });
}

async function openPlatform(
  { network, addresses }: Deployment,
  process: Process,
  { address = 'ws://127.0.0.1:0' }: SystemPlatformOptions,
  recording: ClusterRecorder | undefined,
): Promise<Platform> {
  const { host, random, clock } = process;
  const { defer } = host;
  let listener: Parameters<NonNullable<Platform['onEvent']>>[0] | undefined;
  const storage = await openWal({
    fileSystem: host.drive.boot(),
    incarnation: Array.from({ length: 4 }, () => random.uint32().toString(16).padStart(8, '0')).join(''),
    segmentBytesMax: 65_536,
    preallocateBytes: 4096,
    reserveBytes: 8192,
    onEvent: (event) => listener?.(event),
  });
  process.peerAddress = address;
  const identity = String(process.startedMs);
  return {
    storage,
    clock,
    defer,
    transport: network.transport(host),
    network: addresses.listen(host, address),
    scheduler: new Scheduler(clock, defer),
    random: random.fork('node'),
    processes: { own: () => identity, hasEnded: (other) => other !== identity },
    ...(recording && { watchEngine: recording.watch.bind(recording) }),
    onEvent: (given) => {
      listener = given;
    },
  };
}
