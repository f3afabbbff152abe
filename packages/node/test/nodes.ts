/** Nodes with either engine, in memory and with a manual clock, and with new options at each start. */

import { isSynodError, type NodeId, type NodeStorage, type Transport } from '@synod/core';
import { ManualClock, MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { Counter } from './counter.js';
import { type EngineLimits, type engineNames, engines, type TestEngine } from './engines.js';
import { openTestNode, type TestSettings } from './open-node.js';
import { settled } from './scripted-engine.js';

/** The default node ids. */
export const ids: readonly NodeId[] = ['n1', 'n2', 'n3'];

/** The settings and parts of one start. */
export interface StartOptions extends TestSettings {
  readonly transport?: Transport;
  /** Replaces the engine of the cluster. */
  readonly engine?: TestEngine;
  readonly engineLimits?: EngineLimits;
  readonly counter?: Counter;
  readonly storage?: NodeStorage;
  /** Changes the reopened storage before the node reads it. The next start gets a healthy storage again. */
  readonly breakStorage?: (storage: MemoryNodeStorage) => void;
  readonly onCloseError?: (error: Error) => void;
}

/** Nodes in memory with one manual clock, each started with the given options. */
export class Nodes {
  readonly clock = new ManualClock();
  readonly network = new MemoryNetwork();
  readonly storages = new Map<NodeId, MemoryNodeStorage>();
  readonly #engine: (typeof engineNames)[number];

  constructor(engine: (typeof engineNames)[number]) {
    this.#engine = engine;
  }

  async start(id: NodeId, options: StartOptions = {}) {
    const position = this.storages.size + 1;
    const storage = this.storages.get(id)?.reopen() ?? new MemoryNodeStorage(`${position}`.repeat(32));
    this.storages.set(id, storage);
    const {
      engineLimits,
      counter = new Counter(),
      transport = this.network.transport(id),
      breakStorage,
      ...settings
    } = options;
    breakStorage?.(storage);
    const engine = engines[this.#engine](engineLimits);
    const parts = { id, storage, transport, engine, clock: this.clock, machine: counter };
    return { id, counter, node: await openTestNode({ ...parts, founders: ids, tickMs: 10, ...settings }) };
  }

  /** Advances the time in steps shorter than a tick. */
  async pass(ms: number, stepMs = 5): Promise<void> {
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.clock.advance(stepMs);
      await settled(2);
    }
  }

  /** Repeats a call while the time advances, until it succeeds or cannot succeed any more. */
  async eventually<Value>(ask: () => Promise<Value>): Promise<Value> {
    for (;;) {
      try {
        return await this.ended(ask());
      } catch (error) {
        if (!isSynodError(error) || !error.retryable) throw error;
        await this.pass(20);
      }
    }
  }

  /** Advances the time until a promise settles. */
  async ended<Value>(promise: Promise<Value>): Promise<Value> {
    let isPending = true;
    const ended = promise.finally(() => {
      isPending = false;
    });
    ended.catch(() => undefined);
    while (isPending) await this.pass(10);
    return ended;
  }
}

/** Returns a running node. */
export type Started = Awaited<ReturnType<Nodes['start']>>;

/** Stands for an operation of a disk that hangs. */
export function hang(): Promise<never> {
  return new Promise(() => {});
}

/** Stops nodes. */
export async function stop(nodes: readonly Started[]): Promise<void> {
  await Promise.all(nodes.map(({ node }) => node.stop()));
}
