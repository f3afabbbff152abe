/** One node with a scripted engine. The test controls storage, transport and clock. */
import type { EngineStart } from '@synod/core';
import { ManualClock, MemoryNodeStorage } from '@synod/core/memory';
import type { NodeEvent } from '../src/index.js';
import type { InternalNode } from '../src/internal.js';
import { type Count, Counter } from './counter.js';
import { openTestNode, type TestSettings } from './open-node.js';
import { actAlone, HeldDefer, HeldTransport, noteCodec, ScriptedEngine, settled } from './scripted-engine.js';

/** Options of a test. */
export interface SoloOptions extends TestSettings {
  readonly storage?: MemoryNodeStorage;
  /** Delays the syncs of the storage until the test releases them. */
  readonly holdsSaves?: boolean;
  /** Whether the engine behaves like a single-node group. Default `true`. */
  readonly actsAlone?: boolean;
  /**
   * Whether n2 is connected, even if it is not a member. Default: only if there are no other voters that must admit
   * this node.
   */
  readonly isConnected?: boolean;
  readonly counter?: Counter;
}

/** Components for a test. */
export interface Solo {
  readonly node: InternalNode<Count>;
  readonly engine: ScriptedEngine;
  readonly counter: Counter;
  readonly storage: MemoryNodeStorage;
  readonly transport: HeldTransport;
  readonly clock: ManualClock;
  readonly saves: HeldDefer;
  readonly events: NodeEvent[];
  /** Advances the time by a number of ticks. */
  tick(count?: number): Promise<void>;
}

const tickMs = 10;
export const incarnation = '0123456789abcdef0123456789abcdef';

export async function openSolo(options: SoloOptions = {}): Promise<Solo> {
  const { storage: given, holdsSaves, actsAlone = true, counter = new Counter(), ...rest } = options;
  const { founders = ['n1'], isConnected = founders.length === 1, ...settings } = rest;
  const saves = new HeldDefer();
  const storage =
    given ?? new MemoryNodeStorage(incarnation, holdsSaves === true ? { defer: saves.defer } : {});
  const transport = new HeldTransport('n1');
  const clock = new ManualClock();
  const events: NodeEvent[] = [];
  let engine: ScriptedEngine | undefined;
  const createEngine = (start: EngineStart) => {
    engine = new ScriptedEngine(start);
    if (actsAlone) actAlone(engine);
    return engine;
  };
  const node = await openTestNode({
    id: 'n1',
    founders,
    storage,
    transport,
    clock,
    tickMs,
    machine: counter,
    engine: { createEngine, codec: noteCodec },
    onEvent: (event) => events.push(event),
    ...settings,
  });
  if (engine === undefined) throw new Error('no engine was made');
  if (isConnected) transport.connect('n2');
  transport.sent.length = 0;
  await settled();
  // The admission of a single node is also a save.
  await saves.release();
  const tick = async (count = 1) => {
    for (let round = 0; round < count; round++) {
      clock.advance(tickMs);
      await settled(1);
    }
  };
  return { node, engine, counter, storage, transport, clock, saves, events, tick };
}

/** Returns the state of a promise after one turn of the event loop. */
export async function stateOf(promise: Promise<unknown>): Promise<'pending' | 'resolved' | 'rejected'> {
  const later = settled().then(() => 'pending' as const);
  const ended = promise.then(
    () => 'resolved' as const,
    () => 'rejected' as const,
  );
  return Promise.race([ended, later]);
}
