/**
 * `npm run sim -- --explore`: explores all states of a small cluster, or finds the shortest path to a violated
 * invariant.
 */
import * as fs from 'node:fs/promises';
import { type EngineStart, type NodeId, Random } from '@synod/core';
import { decodeHardState, encodeHardState, type RaftLimits, type RaftMessage } from '@synod/raft';
import {
  type ClusterBudget,
  clusterModel,
  type EngineUnderTest,
  type ExploredEngine,
  type ExploreProgress,
} from '@synod/simulator';
import { Command, Option } from 'commander';
import { countFrom } from '../../flags.js';
import { findBug } from '../bugs/bug-bank.js';
import { raftSubject } from '../raft-subject.js';
import {
  describeBudget,
  describeExplored,
  type Explored,
  type ExploreFlags,
  exploreModel,
  showProgress,
} from './explored.js';

const parseCount = countFrom(0);

type Flags = ExploreFlags & ClusterBudget;

/** Default budget. The exploration takes a minute or two. */
export const defaultBudget: ClusterBudget = {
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

/** A planted bug and a budget that is large enough to reach its shortest counterexample. */
export interface ExploredBug {
  /** Name of the bug. */
  readonly name: string;
  /** Differences from the default budget. */
  readonly budget: ClusterBudget;
}

/** All planted bugs that the explorer is known to find. */
export const exploredBugs: readonly ExploredBug[] = [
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

/**
 * Runs the command.
 *
 * @param argv - Arguments of the process.
 * @returns Exit code: 1 when an invariant was violated, or a planted bug was not found.
 */
export async function exploreCommand(argv: readonly string[]): Promise<number> {
  const program = new Command('npm run sim -- --explore')
    .description('explores all states of a small cluster within a budget, breadth-first')
    .option('--explore', 'selects this command')
    .addOption(new Option('--engine <name>', 'engine to explore').choices(['raft', 'synod']))
    .option('--nodes <count>', 'number of nodes', parseCount)
    .option('--commands <count>', 'number of commands that clients propose', parseCount)
    .option('--campaigns <count>', 'number of election timeouts that expire', parseCount)
    .option('--crashes <count>', 'number of crashes with restart', parseCount)
    .option('--drops <count>', 'number of messages that ordered links may lose', parseCount)
    .option('--duplicates <count>', 'number of duplicate messages', parseCount)
    .option('--heartbeats <count>', 'number of heartbeat rounds', parseCount)
    .addOption(new Option('--network <kind>', 'order of messages').choices(['links', 'unordered']))
    .addOption(new Option('--saves <when>', 'when writes are durable').choices(['later', 'atOnce']))
    .option('--states-max <count>', 'maximum number of unique states', parseCount)
    .option('--bug <name>', 'plants a bug; the default budget is then one that is known to find it')
    .option('--bugs', 'plants each bug that the explorer is known to find, and prints a table')
    .option('--markdown <file>', 'writes the table of --bugs to a Markdown file');
  const flags = program.parse(argv, { from: 'user' }).opts<Flags>();
  if (flags.bugs === true) return searchAll(flags);
  const { explore: _, engine: __, bugs: ___, markdown: ____, statesMax, bug, ...given } = flags;
  const known = bug === undefined ? undefined : exploredBugs.find(({ name }) => name === bug);
  const budget = { ...defaultBudget, ...known?.budget, ...given };
  const subject = bug === undefined ? raftSubject() : await findBug(bug).load();
  console.log(`budget: ${describeBudget(budget)}`);
  const explored = exploreRaft(subject.engine, budget, statesMax, showProgress);
  for (const line of describeExplored(explored)) console.log(line);
  return explored.exploration.counterexample === undefined ? 0 : 1;
}

/**
 * Explores a cluster of Raft engines.
 *
 * @param engine - The engine.
 * @param budget - Limits of the exploration.
 * @param statesMax - Maximum number of unique states.
 * @param onProgress - Called from time to time with the progress.
 */
export function exploreRaft(
  engine: EngineUnderTest<RaftMessage>,
  budget: ClusterBudget,
  statesMax?: number,
  onProgress?: (progress: ExploreProgress) => void,
): Explored {
  return exploreModel(clusterModel(exploredRaft(engine), budget), statesMax, onProgress);
}

async function searchAll({ markdown, statesMax }: Flags): Promise<number> {
  const rows = [
    '| bug | violated rule | steps | unique states | CPU time | budget |',
    '|---|---|---|---|---|---|',
  ];
  for (const row of rows) console.log(row);
  let missed = 0;
  for (const bug of exploredBugs) {
    const { engine } = await findBug(bug.name).load();
    const explored = exploreRaft(engine, { ...defaultBudget, ...bug.budget }, statesMax);
    if (explored.exploration.counterexample === undefined) missed++;
    const row = bugRow(bug, explored);
    rows.push(row);
    console.log(row);
  }
  if (markdown !== undefined) await fs.writeFile(markdown, bugPage(rows));
  return missed === 0 ? 0 : 1;
}

function bugPage(rows: readonly string[]): string {
  return `# Planted bugs: exhaustive exploration of Raft

Each row is a known bug that was put into the Raft engine. The model checker then searched all orders of events in a small cluster,
breadth-first, so *steps* is the smallest number of events after which a rule is violated.
The *budget* limits the search. The setting *network links* means that messages between two nodes stay in order.
The setting *saves later* means that a write becomes durable in a separate step.
\`npm run sim -- --explore --bugs --markdown docs/guide/exploration-bugs.md\` writes this page.

${rows.join('\n')}
`;
}

/**
 * Returns one row of the table of bugs, in Markdown.
 *
 * @param bug - The bug.
 * @param explored - The exploration that found it.
 */
export function bugRow(bug: ExploredBug, { exploration, steps, cpuSeconds }: Explored): string {
  const rule = exploration.counterexample?.property ?? '**not found**';
  const budget = describeBudget({ ...defaultBudget, ...bug.budget });
  return `| \`${bug.name}\` | ${rule} | ${steps.length} | ${exploration.uniqueStates} | ${cpuSeconds.toFixed(1)} s | ${budget} |`;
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
