/**
 * The system under test in simulations of the real runtime: an engine with random limits, the real write-ahead log and
 * the real key-value store.
 */
import type { EngineLimits, Random } from '@synod/core';
import type { KvStateMachine } from '@synod/kv';
import { createMultiPaxosEngine, type MultiPaxosMessage, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, type RaftMessage, raftMessageCodec } from '@synod/raft';
import type { openReplicaHost } from '@synod/replica';
import {
  type ClusterTiming,
  drawnWal,
  pick,
  type RuntimeEngine,
  type RuntimeReport,
  type RuntimeRunOptions,
  type RuntimeScript,
  runRuntime,
} from '@synod/simulator';
import type { openWal } from '@synod/storage-wal/portable';
import { createSocketTransport } from '@synod/transport-ws/portable';
import { kvWorkload } from '../kv-workload.js';
import type { MakeRaftEngine } from '../raft-subject.js';
import type { EngineName } from '../simulation-subject.js';
import { onSimulatedSockets } from './simulated-sockets.js';

/** Components that planted bugs can replace. */
export interface RuntimeParts {
  readonly openHost?: typeof openReplicaHost;
  readonly openWal?: typeof openWal;
  readonly createMachine?: () => KvStateMachine;
  readonly createRaft?: MakeRaftEngine;
  /** Default: hosts use the simulated network directly, which is faster. */
  readonly createTransport?: typeof createSocketTransport;
}

/** Returns the unmodified components. They include the real transport only if `hasTransport` is set. */
export function shippedParts(hasTransport = false): RuntimeParts {
  return hasTransport ? { createTransport: createSocketTransport } : {};
}

/**
 * Runs a script.
 *
 * @param script - The script.
 * @param engine - The engine.
 * @param options - Options of the run.
 * @param parts - Components that replace the shipped ones.
 */
export function runRuntimeOn(
  script: RuntimeScript,
  engine: EngineName,
  options: RuntimeRunOptions = {},
  parts: RuntimeParts = {},
): Promise<RuntimeReport> {
  const rest = {
    storage: drawnWal(parts.openWal),
    createWorkload: () => kvWorkload(parts.createMachine),
    ...(parts.openHost === undefined ? {} : { openHost: parts.openHost }),
    ...(parts.createTransport === undefined ? {} : { transport: onSimulatedSockets(parts.createTransport) }),
  };
  const raft = raftEngine(parts.createRaft);
  return engine === 'paxos'
    ? runRuntime(script, { ...rest, engine: paxos, otherEngine: (use) => use(raft) }, options)
    : runRuntime(script, { ...rest, engine: raft, otherEngine: (use) => use(paxos) }, options);
}

const createMultiPaxos: typeof createMultiPaxosEngine = createMultiPaxosEngine;

const paxos: RuntimeEngine<MultiPaxosMessage> = {
  codec: multiPaxosMessageCodec,
  create: (start, timing, random) => {
    const { messageBytesMax, inFlightMax, ...limits } = drawLimits(timing, random, start.limits);
    return createMultiPaxos({
      ...start,
      ...limits,
      acceptBytesMax: messageBytesMax,
      acceptsInFlightMax: inFlightMax,
    });
  },
};

function raftEngine(create: MakeRaftEngine = createRaftEngine): RuntimeEngine<RaftMessage> {
  return {
    codec: raftMessageCodec,
    create: (start, timing, random) => {
      const { messageBytesMax, inFlightMax, ...limits } = drawLimits(timing, random, start.limits);
      return create({
        ...start,
        ...limits,
        appendBytesMax: messageBytesMax,
        appendsInFlightMax: inFlightMax,
      });
    },
  };
}

function drawLimits(
  { heartbeatTicks, electionTicks, leaseDriftTicks }: ClusterTiming,
  random: Random,
  limits: EngineLimits | undefined,
) {
  return {
    heartbeatTicks,
    electionTicks,
    ...(leaseDriftTicks === undefined ? {} : { lease: { driftTicks: leaseDriftTicks } }),
    retainedEntries: pick(random, [0, 3, 50, 5000]),
    messageBytesMax: Math.min(pick(random, [1, 300, 1 << 20]), limits?.messageBytesMax ?? 1 << 20),
    inFlightMax: pick(random, [1, 4, 64]),
    bytesInFlightMax: pick(random, [1000, 16 << 20]),
    promotionLagEntriesMax: pick(random, [10, 1000]),
    priority: pick(random, [10, 10, 8]),
  };
}
