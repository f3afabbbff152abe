/** Opens a node on a platform whose parts the test chooses, with any engine. */
import { type Clock, type NodeStorage, Random, type Transport } from '@synod/core';
import { Scheduler, systemClock, systemDefer } from '../src/index.js';
import {
  type InternalNode,
  type InternalNodeOptions,
  loadEngine,
  openInternalNode,
  type PeerNetwork,
} from '../src/internal.js';
import type { TestEngine } from './engines.js';

/** Options of a node that tests change. */
export interface TestSettings
  extends Pick<
    InternalNodeOptions<unknown>,
    | 'founders'
    | 'limits'
    | 'snapshotEntries'
    | 'snapshotBytes'
    | 'onEvent'
    | 'evaluate'
    | 'addresses'
    | 'wantedVoters'
    | 'join'
    | 'joinNeedsAdd'
    | 'initialMembers'
    | 'existingCluster'
  > {
  readonly tickMs?: number;
  /** Gives the platform addresses, so that a founder waits this long for an existing cluster. */
  readonly probedWithinMs?: number;
  /** Gives the platform addresses at which other nodes answer. */
  readonly peerNetwork?: PeerNetwork;
}

/** The parts of a node. */
export interface TestParts<Result> extends Pick<InternalNodeOptions<Result>, 'id' | 'machine'> {
  readonly engine: TestEngine;
  readonly storage: NodeStorage;
  readonly transport: Transport;
  readonly clock?: Clock;
}

// Tests with a manual clock do not wait for files.
await Promise.all([loadEngine('raft'), loadEngine('paxos')]);

let starts = 0;

export function openTestNode<Result>(
  options: TestParts<Result> & TestSettings,
): Promise<InternalNode<Result>> {
  const { engine, storage, transport, clock = systemClock, ...settings } = options;
  const { tickMs = 50, probedWithinMs, peerNetwork, ...rest } = settings;
  const network = probedWithinMs === undefined ? peerNetwork : networkOf(probedWithinMs);
  const platform = {
    storage,
    transport,
    clock,
    defer: systemDefer,
    scheduler: new Scheduler(clock, systemDefer),
    random: new Random(++starts),
    ...(network && { network }),
  };
  const timing = { tickMs, electionTicks: 10, heartbeatTicks: 2 };
  return openInternalNode({
    ...rest,
    platform,
    engine: engine.codec.kind,
    tuning: { ...engine, timing },
  });
}

function networkOf(probedWithinMs: number): PeerNetwork {
  return {
    address: 'ws://127.0.0.1:1',
    probedWithinMs,
    savedMembers: undefined,
    saveMembers: async () => undefined,
    updatePeers: () => undefined,
    askToJoin: () => Promise.reject(new Error('there is no other node')),
    onJoin: () => undefined,
  };
}
