/** Nodes with either engine, in memory and with a manual clock, and with new options at each start. */

import { isSynodError, type NodeId } from '@synod/core';
import { ManualClock, MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { type HostOptions, openReplicaHost } from '../src/replica/index.js';
import type { Counter } from './counter.js';
import { type EngineLimits, type engineNames, engines, type GroupSettings } from './engines.js';
import { settled } from './scripted-engine.js';

/** The default node ids. */
export const ids: readonly NodeId[] = ['n1', 'n2', 'n3'];

/** Nodes in memory with one manual clock, each started with the given options. */
export class Nodes {
  readonly clock = new ManualClock();
  readonly network = new MemoryNetwork();
  readonly storages = new Map<NodeId, MemoryNodeStorage>();
  readonly #engine: (typeof engineNames)[number];

  constructor(engine: (typeof engineNames)[number]) {
    this.#engine = engine;
  }

  async start(
    id: NodeId,
    options: Partial<HostOptions> & {
      readonly limits?: EngineLimits;
      readonly counter?: Counter;
      readonly group?: GroupSettings;
    } = {},
  ) {
    const position = this.storages.size + 1;
    const storage = this.storages.get(id)?.reopen() ?? new MemoryNodeStorage(`${position}`.repeat(32));
    this.storages.set(id, storage);
    const { limits = {}, counter, group, ...rest } = options;
    const transport = options.transport ?? this.network.transport(id);
    try {
      const host = await openReplicaHost({
        id,
        membershipIds: ids,
        storage,
        transport,
        clock: this.clock,
        tickMs: 10,
        ...rest,
      });
      return { id, host, ...engines[this.#engine].open(host, limits, counter, group) };
    } catch (error) {
      await transport.close();
      throw error;
    }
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

/** Stops nodes. */
export async function stop(nodes: readonly Started[]): Promise<void> {
  await Promise.all(nodes.map(({ host }) => host.close()));
}
