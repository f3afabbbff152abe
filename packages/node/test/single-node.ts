/** One host with one replica of a scripted engine. The test controls storage, transport and clock. */
import type { NodeId } from '@synod/core';
import { ManualClock, MemoryNodeStorage } from '@synod/core/memory';
import {
  type GroupOptions,
  type HostEvent,
  openReplicaHost,
  type Replica,
  type ReplicaHost,
} from '../src/replica/index.js';
import { type Count, Counter } from './counter.js';
import {
  actAlone,
  HeldDefer,
  HeldTransport,
  type Note,
  noteCodec,
  ScriptedEngine,
  settled,
} from './scripted-engine.js';

/** Options of a test. */
export interface SoloOptions {
  readonly membershipIds?: readonly NodeId[];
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
  readonly group?: Partial<GroupOptions<Note, Count>>;
}

/** Components for a test. */
export interface Solo {
  readonly host: ReplicaHost;
  readonly replica: Replica<Count>;
  readonly engine: ScriptedEngine;
  readonly counter: Counter;
  readonly storage: MemoryNodeStorage;
  readonly transport: HeldTransport;
  readonly clock: ManualClock;
  readonly saves: HeldDefer;
  readonly events: HostEvent[];
  /** Advances the time by a number of ticks. */
  tick(count?: number): Promise<void>;
}

const tickMs = 10;
export const incarnation = '0123456789abcdef0123456789abcdef';

export async function openSolo(options: SoloOptions = {}): Promise<Solo> {
  const { membershipIds = ['n1'], actsAlone = true, counter = new Counter(), group = {} } = options;
  const { isConnected = membershipIds.length === 1 } = options;
  const saves = new HeldDefer();
  const storage =
    options.storage ??
    new MemoryNodeStorage(incarnation, options.holdsSaves === true ? { defer: saves.defer } : {});
  const transport = new HeldTransport('n1');
  const clock = new ManualClock();
  const events: HostEvent[] = [];
  const opening = openReplicaHost({
    id: 'n1',
    membershipIds,
    storage,
    transport,
    clock,
    tickMs,
    onEvent: (event) => events.push(event),
  });
  const host = await opening;
  let engine: ScriptedEngine | undefined;
  const replica = host.openGroup<Note, Count>({
    createEngine: (start) => {
      engine = new ScriptedEngine(start);
      if (actsAlone) actAlone(engine);
      return engine;
    },
    codec: noteCodec,
    stateMachine: counter,
    ...group,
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
  return { host, replica, engine, counter, storage, transport, clock, saves, events, tick };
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
