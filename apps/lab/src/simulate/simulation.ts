/**
 * The common interface of all simulations, used by the seed runner and the search for planted bugs. A simulation
 * generates a script from a seed. The script describes one run, including the faults to inject.
 */
import type { EtcdServer, KvStateMachine } from '@synod/etcd-server/internal';
import type { openInternalNode } from '@synod/node/internal';
import type { createMultiPaxosEngine, SingleDecreePaxos } from '@synod/paxos';
import type { createRaftEngine } from '@synod/raft';
import type { ApplicationRunOptions } from '@synod/simulator/internal/applications';
import type { openWal } from '@synod/storage-wal/portable';
import type { RegisterMachine, RunCounts } from '@synod/testing/simulation';
import type { createSocketTransport } from '@synod/transport-ws/portable';
import type * as synod from 'synod';
import type * as web from 'synod/internal';
import type { HistoryResult } from './history-checker.js';

/** Engines that can be simulated. */
export const engineNames = ['raft', 'paxos'] as const;

/** Name of an engine. */
export type EngineName = (typeof engineNames)[number];

/** Options of runs, named like the flags of `npm run sim`, whose help describes them. */
export interface RunOptions {
  readonly runtime?: boolean;
  readonly node?: boolean;
  readonly apps?: boolean;
  readonly deploys?: boolean;
  readonly shortLeaders?: boolean;
  readonly product?: 'store' | 'machine';
  readonly engine: EngineName;
  readonly nodes?: number;
  readonly faults?: readonly string[];
  readonly ticks?: number;
  readonly duration?: number | undefined;
  readonly misconfigured?: boolean;
  readonly transport?: boolean;
}

/** Callbacks that receive the log lines and the replay recording of a run. */
export type Outputs = Pick<ApplicationRunOptions, 'log' | 'record'>;

/** Components that were built with a planted bug. A run uses them instead of the production components. */
export interface Parts {
  readonly createRaft?: typeof createRaftEngine;
  readonly createPaxos?: typeof createMultiPaxosEngine;
  readonly SingleDecreePaxos?: typeof SingleDecreePaxos;
  readonly createRegisters?: () => RegisterMachine;
  readonly openNode?: typeof openInternalNode;
  readonly EtcdServer?: typeof EtcdServer;
  readonly openWal?: typeof openWal;
  readonly createStore?: () => KvStateMachine;
  readonly synod?: typeof synod;
  readonly web?: typeof web;
  readonly createTransport?: typeof createSocketTransport;
}

/** A simulation with its options. */
export interface Simulation {
  /** Coverage events, such as `log truncated`, that must each occur at least once in a large batch of seeds. */
  readonly situations: readonly string[];
  /** Generates the script for a seed. */
  draw(seed: number): RunnableScript;
  /** Parses a script that was printed as JSON. */
  parse(json: string): RunnableScript;
}

/** A script that is ready to run. */
export interface RunnableScript {
  /** Number of its faults. */
  readonly faults: number;
  run(parts?: Parts, outputs?: Outputs): Promise<Run>;
}

/** Result of a run as plain data, which a worker thread can send. */
export interface RunResult extends RunCounts {
  readonly seed: number;
  readonly virtualUs: number;
  readonly traceHash: string;
  /** Name of the violated rule, if any. */
  readonly rule: string | undefined;
  /** Result of the linearizability check, in the simulation of the engine. */
  readonly history?: HistoryResult | undefined;
  /** Virtual milliseconds that the cluster needed to recover, in the simulation of the runtime. */
  readonly recoveryMs?: number;
}

/** A completed run. */
export interface Run {
  readonly result: RunResult;
  /** The script, which can be written as JSON. */
  readonly script: object;
  /** The violation and the script as text. */
  readonly explanation: string;
  /** Numbers of nodes, faults and requests. */
  readonly size: Readonly<Record<'node' | 'fault' | 'request', number>>;
  /** Returns the smallest run found that violates the same rule. With `isQuick`, tries fewer scripts. */
  shrink(isQuick?: boolean): Promise<Run>;
}
