import type { EngineMessage } from '@synod/core';
import type { KvResult, KvStateMachine } from '@synod/etcd-server/internal';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import {
  drawnWal,
  drawRuntimeScript,
  explainRuntime,
  misconfigurationKinds,
  parseRuntimeScript,
  type RuntimeEngine,
  type RuntimeReport,
  type RuntimeScript,
  type RuntimeSubject,
  runRuntime,
  runtimeFaultKinds,
  shrinkRuntime,
} from '@synod/simulator';
import { pick } from '@synod/testing/simulation';
import { createSocketTransport } from '@synod/transport-ws/portable';
import type { Parts, Run, RunnableScript, RunOptions, Simulation } from '../simulation.js';
import { EtcdWorkload } from './etcd-workload.js';
import { withFailingListener } from './failing-listener.js';
import { KvWorkload } from './kv-workload.js';
import { onSimulatedSockets } from './simulated-sockets.js';

/** All kinds of faults, including those that start nodes with wrong options. */
export const allRuntimeFaults = [...runtimeFaultKinds, ...misconfigurationKinds];

/** Returns the simulation of real nodes, with the key-value store or with etcd's services. */
export function runtimeSimulation(options: RunOptions): Simulation {
  const { misconfigured, nodes, duration } = options;
  const names = [...(options.faults ?? runtimeFaultKinds), ...(misconfigured ? misconfigurationKinds : [])];
  const faults = names.flatMap((name) => allRuntimeFaults.filter((kind) => kind === name));
  const durationMs = duration === undefined ? undefined : duration * 1000;
  const runOf = (report: RuntimeReport, parts: Parts): Run => {
    const { script, finding, virtualMs, ...counts } = report;
    const rerun = (smaller: RuntimeScript) => runRuntime(smaller, subjectFor(options, parts));
    return {
      result: { ...counts, seed: script.seed, rule: finding?.rule, virtualUs: virtualMs * 1000 },
      script,
      explanation: explainRuntime(report),
      size: { node: report.nodes.length, fault: script.faults.length, request: report.answered },
      shrink: async (isQuick) =>
        runOf(await shrinkRuntime(report, rerun, { faults, runsMax: isQuick ? 30 : 100 }), parts),
    };
  };
  const runnable = (script: RuntimeScript): RunnableScript => ({
    faults: script.faults.length,
    run: async (parts = {}, { log } = {}) =>
      runOf(await runRuntime(script, subjectFor(options, parts), { log }), parts),
  });
  return {
    situations: [],
    draw: (seed) => runnable(drawRuntimeScript(seed, { nodes, durationMs, faults })),
    parse: (json) => runnable(parseRuntimeScript(json)),
  };
}

/**
 * Returns the system under test for the options: its engine, storage, workload and transport.
 *
 * @param parts - Components that replace the shipped ones.
 */
export function subjectFor(
  { engine, node, transport }: RunOptions,
  parts: Parts = {},
): RuntimeSubject<EngineMessage, KvStateMachine, KvResult> {
  return {
    engine: node ? engine : withDrawnLimits(engine, parts),
    otherEngine: engine === 'raft' ? 'paxos' : 'raft',
    storage: drawnWal(withFailingListener(parts.openWal)),
    createWorkload: (report) =>
      node ? new EtcdWorkload(report, parts.EtcdServer) : new KvWorkload(parts.createStore),
    openNode: parts.openNode,
    // Without a transport, nodes use the simulated network directly, which is faster.
    transport: transport ? onSimulatedSockets(parts.createTransport ?? createSocketTransport) : undefined,
  };
}

function withDrawnLimits(
  engine: RunOptions['engine'],
  { createRaft = createRaftEngine }: Parts,
): RuntimeEngine<EngineMessage> {
  return {
    codec: engine === 'paxos' ? multiPaxosMessageCodec : raftMessageCodec,
    create: (start, { heartbeatTicks, electionTicks, leaseDriftTicks }, random) => {
      const bytesMax = Math.min(pick(random, [1, 300, 1 << 20]), start.limits?.messageBytesMax ?? 1 << 20);
      const inFlightMax = pick(random, [1, 4, 64]);
      const options = {
        ...start,
        heartbeatTicks,
        electionTicks,
        ...(leaseDriftTicks === undefined ? {} : { lease: { driftTicks: leaseDriftTicks } }),
        retainedEntries: pick(random, [0, 3, 50, 5000]),
        bytesInFlightMax: pick(random, [1000, 16 << 20]),
        promotionLagEntriesMax: pick(random, [10, 1000]),
        priority: pick(random, [10, 10, 8]),
      };
      return engine === 'paxos'
        ? createMultiPaxosEngine({ ...options, acceptBytesMax: bytesMax, acceptsInFlightMax: inFlightMax })
        : createRaft({ ...options, appendBytesMax: bytesMax, appendsInFlightMax: inFlightMax });
    },
  };
}
