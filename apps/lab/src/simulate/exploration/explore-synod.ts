/** `npm run sim -- --explore --engine synod`: explores all states of a small single-decree Paxos cluster. */

import * as paxos from '@synod/paxos';
import { Command } from 'commander';
import { bugNamed, loadChanged } from '../bugs/planted-bug.js';
import { type ExploredSystem, exploreModel, parseLimit, resultCells, runExploration } from './explored.js';
import { synodBugs } from './synod-bugs.js';
import { type SynodBudget, SynodModel } from './synod-model.js';

/** Default budget. The exploration takes seconds. */
const defaultSynodBudget: SynodBudget = {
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

/** A cluster of single-decree Paxos. */
export const synodCluster: ExploredSystem<SynodBudget> = {
  bugs: synodBugs,
  budget: defaultSynodBudget,
  explore: async (bug, budget, statesMax, onProgress) => {
    const { SynodNode } =
      bug === undefined
        ? paxos
        : await loadChanged<typeof paxos>('@synod/paxos', 'index.ts', bugNamed(bug, synodBugs).changes);
    return exploreModel(new SynodModel((options) => new SynodNode(options), budget), statesMax, onProgress);
  },
  introduction: `# Planted bugs: single-decree Paxos

Each row is a known bug that was put into the nodes of single-decree Paxos. The model checker then searched all orders of events in a
small cluster, breadth-first, so *steps* is the smallest number of events after which a rule is violated.
\`npm run sim -- --explore --engine synod --bugs --markdown docs/guide/synod-bugs.md\` writes this page.`,
  tableHead: '| bug | behaviour | violated rule | steps | unique states | CPU time |',
  row: (bug, explored) => `| \`${bug}\` | ${bugNamed(bug, synodBugs).about} | ${resultCells(explored)} |`,
};

/** Runs the command with its flags, and returns the exit code. */
export function exploreSynodCommand(argv: readonly string[]): Promise<number> {
  const command = new Command('npm run sim -- --explore --engine synod')
    .description('explores all states of a small single-decree Paxos cluster within a budget, breadth-first')
    .option('--published', 'uses the setting whose number of states is published for stateright')
    .option('--clients <count>', 'number of clients, which put one value each', parseLimit)
    .option('--servers <count>', 'number of servers', parseLimit)
    .option('--losses <count>', 'number of explicitly lost messages', parseLimit)
    .option('--retries <count>', 'number of times that a server tries a higher ballot', parseLimit)
    .option('--gets', 'clients send a get after their put');
  const budget = argv.includes('--published') ? publishedSynodBudget : defaultSynodBudget;
  const others = argv.filter((flag) => flag !== '--published');
  return runExploration(command, others, { ...synodCluster, budget });
}
