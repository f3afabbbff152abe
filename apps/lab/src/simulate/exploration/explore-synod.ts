/** `npm run sim -- --explore --engine synod`: explores all states of a small single-decree Paxos cluster. */
import * as fs from 'node:fs/promises';
import { SynodNode } from '@synod/paxos';
import type { ExploreProgress } from '@synod/simulator';
import { Command, Option } from 'commander';
import { countFrom } from '../../flags.js';
import {
  describeBudget,
  describeExplored,
  type Explored,
  type ExploreFlags,
  exploreModel,
  showProgress,
} from './explored.js';
import { findSynodBug, loadSynodBug, type SynodBug, synodBugs } from './synod-bugs.js';
import { type SynodBudget, SynodModel } from './synod-model.js';
import type { MakeSynodNode } from './synod-server.js';

const parseCount = countFrom(0);

/** Default budget. The exploration takes seconds. */
export const defaultSynodBudget: SynodBudget = {
  clients: 2,
  servers: 3,
  crashes: 0,
  duplicates: 0,
  losses: 0,
  retries: 0,
  saves: 'atOnce',
  past: true,
  gets: false,
  prunes: true,
};

/**
 * Limits that reproduce the Paxos example of the model checker stateright, which has a published count of 16 668 unique
 * states.
 */
export const publishedSynodBudget: SynodBudget = {
  ...defaultSynodBudget,
  past: false,
  gets: true,
  prunes: false,
};

interface Flags extends ExploreFlags, Partial<SynodBudget> {
  readonly published?: boolean;
}

/**
 * Runs the command.
 *
 * @param argv - Arguments of the process.
 * @returns Exit code: 1 when an invariant was violated, or a planted bug was not found.
 */
export async function exploreSynodCommand(argv: readonly string[]): Promise<number> {
  const program = new Command('npm run sim -- --explore --engine synod')
    .description('explores all states of a small single-decree Paxos cluster within a budget, breadth-first')
    .option('--explore', 'selects this command')
    .option('--engine <name>', 'synod')
    .option('--published', 'uses the setting whose number of states is published for stateright')
    .option('--clients <count>', 'number of clients, which put one value each', parseCount)
    .option('--servers <count>', 'number of servers', parseCount)
    .option('--crashes <count>', 'number of crashes with restart', parseCount)
    .option('--duplicates <count>', 'number of duplicate messages', parseCount)
    .option('--losses <count>', 'number of explicitly lost messages', parseCount)
    .option('--retries <count>', 'number of times that a server tries a higher ballot', parseCount)
    .addOption(new Option('--saves <when>', 'when writes are durable').choices(['later', 'atOnce']))
    .option('--gets', 'clients send a get after their put')
    .option('--states-max <count>', 'maximum number of unique states', parseCount)
    .option('--bug <name>', `plants one of these bugs: ${synodBugs.map(({ name }) => name).join(', ')}`)
    .option('--bugs', 'plants each of these bugs and prints a table')
    .option('--markdown <file>', 'writes the table of --bugs to a Markdown file');
  const flags = program.parse(argv, { from: 'user' }).opts<Flags>();
  if (flags.bugs === true) return searchAll(flags);
  const { explore: _, engine: __, bugs: ___, markdown: ____, published, statesMax, bug, ...given } = flags;
  const known = bug === undefined ? undefined : findSynodBug(bug);
  const base = published === true ? publishedSynodBudget : defaultSynodBudget;
  const budget = { ...base, ...known?.budget, ...given };
  const create = known === undefined ? makeSynod : await loadSynodBug(known);
  console.log(`budget: ${describeBudget(budget)}`);
  const explored = exploreSynod(create, budget, statesMax, showProgress);
  for (const line of describeExplored(explored)) console.log(line);
  return explored.exploration.counterexample === undefined ? 0 : 1;
}

/** Creates a node of the shipped implementation. */
export const makeSynod: MakeSynodNode = (options) => new SynodNode(options);

/**
 * Explores a single-decree Paxos cluster.
 *
 * @param create - Creates the nodes.
 * @param budget - Limits of the exploration.
 * @param statesMax - Maximum number of unique states.
 * @param onProgress - Called from time to time with the progress.
 */
export function exploreSynod(
  create: MakeSynodNode,
  budget: SynodBudget,
  statesMax?: number,
  onProgress?: (progress: ExploreProgress) => void,
): Explored {
  return exploreModel(new SynodModel(create, budget), statesMax, onProgress);
}

async function searchAll({ markdown, statesMax }: Flags): Promise<number> {
  const rows = ['| bug | behaviour | violated rule | steps | unique states | CPU time |'];
  rows.push('|---|---|---|---|---|---|');
  for (const row of rows) console.log(row);
  let missed = 0;
  for (const bug of synodBugs) {
    const create = await loadSynodBug(bug);
    const explored = exploreSynod(create, { ...defaultSynodBudget, ...bug.budget }, statesMax);
    if (explored.exploration.counterexample === undefined) missed++;
    const row = synodBugRow(bug, explored);
    rows.push(row);
    console.log(row);
  }
  if (markdown !== undefined) await fs.writeFile(markdown, synodBugPage(rows));
  return missed === 0 ? 0 : 1;
}

function synodBugPage(rows: readonly string[]): string {
  return `# Planted bugs: single-decree Paxos

Each row is a known bug that was put into the nodes of single-decree Paxos. The model checker then searched all orders of events in a
small cluster, breadth-first, so *steps* is the smallest number of events after which a rule is violated.
\`npm run sim -- --explore --engine synod --bugs --markdown docs/guide/synod-bugs.md\` writes this page.

${rows.join('\n')}
`;
}

/**
 * Returns one row of the table of bugs, in Markdown.
 *
 * @param bug - The bug.
 * @param explored - The exploration that found it.
 */
export function synodBugRow(bug: SynodBug, { exploration, steps, cpuSeconds: spent }: Explored): string {
  const rule = exploration.counterexample?.property ?? '**not found**';
  return `| \`${bug.name}\` | ${bug.about} | ${rule} | ${steps.length} | ${exploration.uniqueStates} | ${spent.toFixed(1)} s |`;
}
