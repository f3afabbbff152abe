/** A cluster whose time passes only when the test says so. */
import { setImmediate } from 'node:timers/promises';
import type { EngineKind } from '@synod/core';
import { ManualClock, MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import type { MonitoringOptions } from '@synod/etcd-server/http';
import { memoryPlatform } from '@synod/node';
import { onTestFinished } from 'vitest';
import type { Machine } from '../../src/index.js';
import type { ReplicatedMachine } from '../../src/machine/replicated-machine.js';
import { MachineNode } from '../../src/node/machine-node.js';

/** Creates the cluster. Its nodes are stopped when the test ends. */
export function manualCluster(engine: EngineKind, founders: readonly string[], electionTimeoutMs?: number) {
  const clock = new ManualClock();
  const network = new MemoryNetwork();
  const storages = new Map<string, MemoryNodeStorage>();
  const space = { isFull: false, reserveLeft: 1, retry: () => Promise.resolve() };
  const clockErrors = new Map<string, number>();
  return {
    clock,
    /** By how many milliseconds the system clock of each node is ahead. Default 0. */
    clockErrors,
    /** Returns the right time of day. */
    timeOfDay: () => 1e12 + clock.now(),
    network,
    /** State of all disks. */
    space,
    async start<State, Commands, Old>(
      id: string,
      machine: Machine<State, Commands, Old>,
      monitoring?: MonitoringOptions,
    ) {
      const storage =
        storages.get(id)?.reopen() ?? new MemoryNodeStorage(`${storages.size + 1}`.padStart(32, '0'));
      storages.set(id, Object.assign(storage, { space }));
      const node = new MachineNode({
        machine,
        monitoring,
        timeOfDay: () => 1e12 + clock.now() + (clockErrors.get(id) ?? 0),
        node: {
          id,
          founders,
          engine,
          electionTimeoutMs,
          platform: { ...memoryPlatform(id, network, storage), clock },
        },
      });
      const internal = await node.open();
      onTestFinished(() => node.stop());
      return Object.assign(node, { internal, replica: internal.machine as ReplicatedMachine });
    },
    async pass(ms: number) {
      for (let passed = 0; passed < ms; passed += 10) {
        clock.advance(10);
        await setImmediate();
      }
    },
  };
}
