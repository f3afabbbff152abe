/** `npm run sim -- --explore`: explores all states of a small single-decree Paxos cluster. */
import * as fs from 'node:fs/promises';
import * as paxos from '@synod/paxos';
import { Command, Option } from 'commander';
import { countFrom } from '../../flags.js';
import { cpuSeconds } from '../../measuring.js';
import { bugNamed } from '../bugs/planted-bug.js';
import { type Exploration, type ExploreOptions, type ExploreProgress, explore } from './search.js';
import { singleDecreeBugs } from './single-decree-bugs.js';
import { type SingleDecreeBudget, SingleDecreeModel } from './single-decree-model.js';

/** An exploration and its cost. */
interface Explored {
  readonly exploration: Exploration<unknown>;
  /** The actions of the counterexample as text; empty when there is none. */
  readonly steps: readonly string[];
  /** Number of distinct node states and distinct messages that the exploration has seen. */
  readonly parts: { readonly nodes: number; readonly messages: number };
  readonly cpuSeconds: number;
}

interface Flags extends Partial<SingleDecreeBudget> {
  readonly explore?: boolean;
  readonly published?: boolean;
  readonly statesMax?: number;
  readonly bug?: string;
  readonly bugs?: boolean;
  readonly markdown?: string;
}

/** Default limits on the cluster's size and faults. With these, the exploration takes seconds. */
export const defaultSingleDecreeBudget: SingleDecreeBudget = {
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
export const publishedSingleDecreeBudget: SingleDecreeBudget = {
  ...defaultSingleDecreeBudget,
  past: false,
  gets: true,
  prunes: false,
};

const introduction = `# Planted bugs: single-decree Paxos

Each row is a known bug that was put into the nodes of single-decree Paxos. The model checker then searched all orders of events in a
small cluster, breadth-first, so *steps* is the smallest number of events after which a rule is violated.
\`npm run sim -- --explore --bugs --markdown apps/lab/src/simulate/exploration/single-decree-bugs.md\` writes this page.`;

/** Runs the command with its flags. The exit code is 1 when a rule was violated, or a planted bug was not found. */
export async function exploreCommand(argv: readonly string[]): Promise<number> {
  const { explore: _, published, bugs, markdown, statesMax, bug, ...given } = readFlags(argv);
  if (bugs === true) return exploreBugs(statesMax, markdown);
  const budget = {
    ...(published === true ? publishedSingleDecreeBudget : defaultSingleDecreeBudget),
    ...(bug === undefined ? {} : bugNamed(bug, singleDecreeBugs).budget),
    ...given,
  };
  console.log(`budget: ${describeBudget(budget)}`);
  const explored = await exploreSingleDecree(bug, budget, { statesMax, onProgress: showProgress });
  console.log(describeExplored(explored).join('\n'));
  return explored.exploration.counterexample === undefined ? 0 : 1;
}

function readFlags(argv: readonly string[]): Flags {
  const parseLimit = countFrom(0);
  return new Command('npm run sim -- --explore')
    .description('explores all states of a small single-decree Paxos cluster within a budget, breadth-first')
    .option('--explore', 'selects this command')
    .option('--published', 'uses the setting whose number of states is published for stateright')
    .option('--clients <count>', 'number of clients, which put one value each', parseLimit)
    .option('--servers <count>', 'number of servers', parseLimit)
    .option('--gets', 'clients send a get after their put')
    .option('--losses <count>', 'number of explicitly lost messages', parseLimit)
    .option('--retries <count>', 'number of times that a server tries a higher ballot', parseLimit)
    .option('--crashes <count>', 'number of crashes with restart', parseLimit)
    .option('--duplicates <count>', 'number of duplicate messages', parseLimit)
    .addOption(new Option('--saves <when>', 'when writes are durable').choices(['later', 'atOnce']))
    .option('--states-max <count>', 'maximum number of unique states', countFrom(1))
    .option('--bug <name>', 'plants a bug; the default budget is then one that is known to find it')
    .option('--bugs', 'plants each bug that the explorer is known to find, and prints a table')
    .option('--markdown <file>', 'writes the table of --bugs to a Markdown file')
    .parse(argv, { from: 'user' })
    .opts<Flags>();
}

async function exploreBugs(statesMax: number | undefined, file: string | undefined): Promise<number> {
  let table =
    '| bug | behaviour | violated rule | steps | unique states | CPU time |\n|---|---|---|---|---|---|';
  console.log(table);
  let missed = 0;
  for (const { name, about, budget } of singleDecreeBugs) {
    const explored = await exploreSingleDecree(
      name,
      { ...defaultSingleDecreeBudget, ...budget },
      { statesMax },
    );
    const { counterexample, uniqueStates } = explored.exploration;
    if (counterexample === undefined) missed++;
    const rule = counterexample?.property ?? '**not found**';
    const row = `| \`${name}\` | ${about} | ${rule} | ${explored.steps.length} | ${uniqueStates} | ${explored.cpuSeconds.toFixed(1)} s |`;
    table += `\n${row}`;
    console.log(row);
  }
  if (file !== undefined) await fs.writeFile(file, `${introduction}\n\n${table}\n`);
  return missed === 0 ? 0 : 1;
}

/** Explores the shipped code, or the code with a planted bug, and measures the CPU time. */
export async function exploreSingleDecree(
  bug: string | undefined,
  budget: SingleDecreeBudget,
  options: ExploreOptions = {},
): Promise<Explored> {
  const { SingleDecreePaxos = paxos.SingleDecreePaxos } =
    bug === undefined ? {} : await bugNamed(bug, singleDecreeBugs).load();
  const model = new SingleDecreeModel((nodeOptions) => new SingleDecreePaxos(nodeOptions), budget);
  const before = process.cpuUsage();
  const exploration = explore(model, options);
  const steps = (exploration.counterexample?.actions ?? []).map((action) => model.describe(action));
  return { exploration, steps, parts: model.parts, cpuSeconds: cpuSeconds(before) };
}

/** Lists the limits of an exploration, except those that are 0 or `false`. */
function describeBudget(budget: object): string {
  return Object.entries(budget)
    .filter(([, value]) => value !== 0 && value !== false)
    .map(([name, value]) => (value === true ? name : `${name} ${value}`))
    .join(', ');
}

/** Describes the result of an exploration. */
export function describeExplored({ exploration, steps, parts, cpuSeconds }: Explored): readonly string[] {
  const { uniqueStates, transitions, depth, complete, counterexample, unreached } = exploration;
  const perSecond = Math.round(uniqueStates / Math.max(cpuSeconds, 0.001));
  const lines = [
    `${uniqueStates} unique states, ${transitions} transitions, depth ${depth}; ${parts.nodes} distinct node states, ${parts.messages} distinct messages`,
    `${cpuSeconds.toFixed(1)} s of CPU time: ${perSecond} unique states/s`,
  ];
  if (counterexample !== undefined) {
    lines.push(
      `violation: ${counterexample.property} does not hold`,
      `shortest counterexample, with ${steps.length} steps:`,
    );
    for (const [position, step] of steps.entries())
      lines.push(`${String(position + 1).padStart(4)}  ${step}`);
    return lines;
  }
  lines.push(
    complete
      ? 'complete: no rule is violated in any state'
      : 'incomplete: the maximum number of states was reached',
  );
  if (unreached.length > 0) lines.push(`never reached: ${unreached.join('; ')}`);
  return lines;
}

/** Shows the progress of an exploration on a terminal. */
function showProgress({ uniqueStates, depth }: ExploreProgress): void {
  if (process.stderr.isTTY) process.stderr.write(`\r${uniqueStates} unique states, depth ${depth} `);
}
