/**
 * The simulation of the real runtime for the seed runner: an engine with random limits, the real write-ahead log and the
 * real key-value store.
 */
import { writeFile } from 'node:fs/promises';
import type { EngineLimits, Random } from '@synod/core';
import { createMultiPaxosEngine, type MultiPaxosMessage, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, type RaftMessage, raftMessageCodec } from '@synod/raft';
import {
  type ClusterTiming,
  drawnWal,
  drawRuntimeScript,
  explainRuntime,
  misconfigurationKinds,
  parseRuntimeScript,
  type RuntimeEngine,
  type RuntimeFaultKind,
  type RuntimeReport,
  type RuntimeRunOptions,
  type RuntimeScript,
  runRuntime,
  runtimeFaultKinds,
  shrinkRuntime,
} from '@synod/simulator';
import { pick } from '@synod/testing/simulation';
import { createSocketTransport } from '@synod/transport-ws/portable';
import type { EngineName, Parts, Run, RunnableScript, RunOptions, Simulation } from '../simulation.js';
import { kvWorkload } from './kv-workload.js';
import { onSimulatedSockets } from './simulated-sockets.js';

/** All kinds of faults, including those that start nodes with wrong options. */
export const allRuntimeFaults = [...runtimeFaultKinds, ...misconfigurationKinds];

/** Returns the simulation of the real runtime. */
export function runtimeSimulation(options: RunOptions): Simulation {
  const { engine, misconfigured, transport } = options;
  const names = [...(options.faults ?? runtimeFaultKinds), ...(misconfigured ? misconfigurationKinds : [])];
  const faults = names.flatMap((name) => allRuntimeFaults.filter((kind) => kind === name));
  // Without a transport, hosts use the simulated network directly, which is faster.
  const own = transport ? { createTransport: createSocketTransport } : {};
  return scriptedSimulation(options, faults, (script, logging, parts) =>
    runRuntimeOn(script, engine, logging, { ...own, ...parts }),
  );
}

/**
 * Returns a simulation that draws, explains and reduces the scripts of `@synod/simulator`.
 *
 * @param faults - Kinds of faults to draw.
 * @param run - Runs one script.
 */
export function scriptedSimulation(
  { nodes, duration, log }: RunOptions,
  faults: readonly RuntimeFaultKind[],
  run: (script: RuntimeScript, logging: RuntimeRunOptions, parts: Parts) => Promise<RuntimeReport>,
): Simulation {
  const durationMs = duration === undefined ? undefined : duration * 1000;
  const runOf = (report: RuntimeReport, parts: Parts): Run => {
    const { script, finding, virtualMs, ...counts } = report;
    const rerun = (smaller: RuntimeScript) => run(smaller, {}, parts);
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
    run: async (parts = {}) => {
      const lines: string[] = [];
      const logging = log === undefined ? {} : { log: (line: string) => lines.push(line) };
      const report = await run(script, logging, parts);
      if (log !== undefined) await writeFile(log, `${lines.join('\n')}\n`);
      return runOf(report, parts);
    },
  });
  return {
    situations: [],
    draw: (seed) => runnable(drawRuntimeScript(seed, { nodes, durationMs, faults })),
    parse: (json) => runnable(parseRuntimeScript(json)),
  };
}

/**
 * Runs a script.
 *
 * @param parts - Components that replace the shipped ones.
 */
export function runRuntimeOn(
  script: RuntimeScript,
  engine: EngineName,
  options: RuntimeRunOptions = {},
  parts: Parts = {},
): Promise<RuntimeReport> {
  const rest = {
    storage: drawnWal(parts.openWal),
    createWorkload: () => kvWorkload(parts.createStore),
    ...(parts.openHost === undefined ? {} : { openHost: parts.openHost }),
    ...(parts.createTransport === undefined ? {} : { transport: onSimulatedSockets(parts.createTransport) }),
  };
  const raft = raftEngine(parts.createRaft);
  return engine === 'paxos'
    ? runRuntime(script, { ...rest, engine: paxos, otherEngine: (use) => use(raft) }, options)
    : runRuntime(script, { ...rest, engine: raft, otherEngine: (use) => use(paxos) }, options);
}

const paxos: RuntimeEngine<MultiPaxosMessage> = {
  codec: multiPaxosMessageCodec,
  create: (start, timing, random) => {
    const { messageBytesMax, inFlightMax, ...limits } = drawLimits(timing, random, start.limits);
    return createMultiPaxosEngine({
      ...start,
      ...limits,
      acceptBytesMax: messageBytesMax,
      acceptsInFlightMax: inFlightMax,
    });
  },
};

function raftEngine(create = createRaftEngine): RuntimeEngine<RaftMessage> {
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
