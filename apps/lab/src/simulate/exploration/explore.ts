/**
 * `npm run sim -- --explore`: explores all states of a small cluster, or finds the shortest path to a violated
 * invariant.
 */

import { type EngineStart, type NodeId, Random } from '@synod/core';
import { decodeHardState, encodeHardState, type RaftLimits, type RaftMessage } from '@synod/raft';
import { type ClusterBudget, clusterModel, type ExploredEngine } from '@synod/testing/explorer';
import type { EngineUnderTest } from '@synod/testing/simulation';
import { Command, Option } from 'commander';
import { findBug } from '../bugs/bug-bank.js';
import { raftSubject } from '../engine-subjects.js';
import {
  describeBudget,
  type ExploredSystem,
  exploreModel,
  parseLimit,
  resultCells,
  runExploration,
} from './explored.js';

/** Default budget. The exploration takes a minute or two. */
const defaultBudget: ClusterBudget = {
  nodes: 3,
  commands: 2,
  campaigns: 1,
  crashes: 1,
  drops: 1,
  duplicates: 0,
  heartbeats: 0,
  network: 'links',
  saves: 'later',
};

/** Planted bugs, each with a budget that is large enough to reach its shortest counterexample. */
const exploredBugs: ExploredSystem<ClusterBudget>['bugs'] = [
  { name: 'small-majority', budget: { commands: 0, crashes: 0, drops: 0 } },
  { name: 'candidacy-before-save', budget: { commands: 0, crashes: 0, drops: 0 } },
  { name: 'term-forgotten', budget: { commands: 0, drops: 0 } },
  { name: 'vote-before-save', budget: { commands: 0, crashes: 0, drops: 0 } },
  { name: 'apply-before-save', budget: { commands: 0, crashes: 0, drops: 0 } },
  { name: 'unsorted-match', budget: { commands: 0, crashes: 0, drops: 0 } },
  { name: 'leader-not-durable', budget: { commands: 0, crashes: 0, drops: 0 } },
  { name: 'accept-before-save', budget: { commands: 0, crashes: 0, drops: 0 } },
  { name: 'vote-forgotten', budget: { campaigns: 2, commands: 0, drops: 0, saves: 'atOnce' } },
  { name: 'two-votes', budget: { campaigns: 2, commands: 0, crashes: 0, drops: 0 } },
  {
    name: 'truncate-on-shorter',
    budget: { commands: 1, crashes: 0, drops: 0, duplicates: 1, network: 'unordered', saves: 'atOnce' },
  },
  { name: 'conflict-kept', budget: { campaigns: 2, commands: 0, crashes: 0, drops: 0, saves: 'atOnce' } },
  { name: 'any-log-wins', budget: { campaigns: 2, commands: 0, drops: 0, saves: 'atOnce' } },
  { name: 'commit-old-term', budget: { campaigns: 3, commands: 0, crashes: 0, drops: 0, saves: 'atOnce' } },
];

/** A cluster of Raft engines. */
export const raftCluster: ExploredSystem<ClusterBudget> = {
  bugs: exploredBugs,
  budget: defaultBudget,
  explore: async (bug, budget, statesMax, onProgress) => {
    const { engine } = raftSubject(bug === undefined ? {} : await findBug(bug).load());
    return exploreModel(clusterModel(exploredRaft(engine), budget), statesMax, onProgress);
  },
  introduction: `# Planted bugs: exhaustive exploration of Raft

Each row is a known bug that was put into the Raft engine. The model checker then searched all orders of events in a small cluster,
breadth-first, so *steps* is the smallest number of events after which a rule is violated.
The *budget* limits the search. The setting *network links* means that messages between two nodes stay in order.
The setting *saves later* means that a write becomes durable in a separate step.
\`npm run sim -- --explore --bugs --markdown docs/guide/exploration-bugs.md\` writes this page.`,
  tableHead: '| bug | violated rule | steps | unique states | CPU time | budget |',
  row: (bug, explored, budget) => `| \`${bug}\` | ${resultCells(explored)} | ${describeBudget(budget)} |`,
};

/** Runs the command with its flags, and returns the exit code. */
export function exploreCommand(argv: readonly string[]): Promise<number> {
  const command = new Command('npm run sim -- --explore')
    .description('explores all states of a small cluster within a budget, breadth-first')
    .option('--nodes <count>', 'number of nodes', parseLimit)
    .option('--commands <count>', 'number of commands that clients propose', parseLimit)
    .option('--campaigns <count>', 'number of election timeouts that expire', parseLimit)
    .option('--drops <count>', 'number of messages that ordered links may lose', parseLimit)
    .option('--heartbeats <count>', 'number of heartbeat rounds', parseLimit)
    .addOption(new Option('--network <kind>', 'order of messages').choices(['links', 'unordered']));
  return runExploration(command, argv, raftCluster);
}

/**
 * No election timeouts, one entry per append and one append in flight. Higher limits would only enlarge the state
 * space.
 */
const limits: RaftLimits = {
  electionTicks: 100_000,
  heartbeatTicks: 1,
  appendBytesMax: 1,
  appendsInFlightMax: 1,
};

/**
 * Adapts an engine to the explorer.
 *
 * @param engine - The engine as used in fault injection runs, with or without a planted bug. The options that the
 *   explorer sets take precedence over the limits that this engine would choose at random.
 */
function exploredRaft(engine: EngineUnderTest<RaftMessage>): ExploredEngine<RaftMessage> {
  return {
    ...engine,
    create: (start) => {
      const limited: EngineStart & RaftLimits = { ...limits, ...start };
      return engine.create(limited, new Random(0), { clockDriftMax: undefined });
    },
    renameHardState,
  };
}

/** Renames the only node id in a hard state: the candidate that the node voted for. */
function renameHardState(bytes: Uint8Array, rename: (id: NodeId) => string): Uint8Array {
  const state = decodeHardState(bytes);
  const { votedFor } = state;
  return encodeHardState({ ...state, votedFor: votedFor === undefined ? undefined : rename(votedFor) });
}
