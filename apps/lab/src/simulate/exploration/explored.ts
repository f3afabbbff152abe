/** Runs explorations and prints their results, for every kind of model. */
import * as fs from 'node:fs/promises';
import { type Exploration, type ExploreProgress, explore, type Model } from '@synod/testing/explorer';
import { type Command, Option } from 'commander';
import { countFrom } from '../../flags.js';
import { cpuSeconds } from '../../measuring.js';

/** Parses a limit of a budget. */
export const parseLimit = countFrom(0);

/** An exploration and its cost. */
export interface Explored {
  /** The result. */
  readonly exploration: Exploration<unknown>;
  /** The actions of the counterexample as text; empty when there is none. */
  readonly steps: readonly string[];
  /** Number of distinct nodes and messages in all states. */
  readonly parts: { readonly nodes: number; readonly messages: number };
  /** CPU time in seconds. */
  readonly cpuSeconds: number;
}

/** The flags that all models share. */
interface ExploreFlags {
  readonly explore?: boolean;
  readonly engine?: string;
  readonly statesMax?: number;
  readonly bug?: string;
  readonly bugs?: boolean;
  readonly markdown?: string;
}

/** What one of the commands explores. */
export interface ExploredSystem<Budget> {
  /** The bugs that the explorer is known to find, each with the differences from the default budget. */
  readonly bugs: readonly { readonly name: string; readonly budget: Partial<Budget> }[];
  /** The default budget. */
  readonly budget: Budget;
  /** Explores the shipped code, or the code with a planted bug. */
  explore(
    bug: string | undefined,
    budget: Budget,
    statesMax?: number,
    onProgress?: (progress: ExploreProgress) => void,
  ): Promise<Explored>;
  /** The text that precedes the table of bugs on its page. */
  readonly introduction: string;
  /** Head of the table of bugs, in Markdown. */
  readonly tableHead: string;
  /** Returns one row of the table. */
  row(bug: string, explored: Explored, budget: Budget): string;
}

/**
 * Adds the flags that all models share to a command, and runs it. All other flags change the budget.
 *
 * @returns Exit code: 1 when an invariant was violated, or a planted bug was not found.
 */
export async function runExploration<Budget extends object>(
  command: Command,
  argv: readonly string[],
  system: ExploredSystem<Budget>,
): Promise<number> {
  const {
    explore: _,
    engine: __,
    bugs,
    markdown,
    statesMax,
    bug,
    ...given
  } = command
    .option('--explore', 'selects this command')
    .addOption(new Option('--engine <name>', 'engine to explore').choices(['raft', 'synod']))
    .option('--crashes <count>', 'number of crashes with restart', parseLimit)
    .option('--duplicates <count>', 'number of duplicate messages', parseLimit)
    .addOption(new Option('--saves <when>', 'when writes are durable').choices(['later', 'atOnce']))
    .option('--states-max <count>', 'maximum number of unique states', parseLimit)
    .option('--bug <name>', 'plants a bug; the default budget is then one that is known to find it')
    .option('--bugs', 'plants each bug that the explorer is known to find, and prints a table')
    .option('--markdown <file>', 'writes the table of --bugs to a Markdown file')
    .parse(argv, { from: 'user' })
    .opts<ExploreFlags>();
  if (bugs === true) return exploreBugs(system, statesMax, markdown);
  const budget = { ...system.budget, ...system.bugs.find(({ name }) => name === bug)?.budget, ...given };
  console.log(`budget: ${describeBudget(budget)}`);
  const explored = await system.explore(bug, budget, statesMax, showProgress);
  console.log(describeExplored(explored).join('\n'));
  return explored.exploration.counterexample === undefined ? 0 : 1;
}

async function exploreBugs<Budget>(
  system: ExploredSystem<Budget>,
  statesMax?: number,
  file?: string,
): Promise<number> {
  let table = `${system.tableHead}\n|---|---|---|---|---|---|`;
  console.log(table);
  let missed = 0;
  for (const bug of system.bugs) {
    const budget = { ...system.budget, ...bug.budget };
    const explored = await system.explore(bug.name, budget, statesMax);
    if (explored.exploration.counterexample === undefined) missed++;
    const row = system.row(bug.name, explored, budget);
    table += `\n${row}`;
    console.log(row);
  }
  if (file !== undefined) await fs.writeFile(file, `${system.introduction}\n\n${table}\n`);
  return missed === 0 ? 0 : 1;
}

/** Formats the violated rule, the steps, the unique states and the CPU time as cells of a table. */
export function resultCells({ exploration, steps, cpuSeconds }: Explored): string {
  const rule = exploration.counterexample?.property ?? '**not found**';
  return `${rule} | ${steps.length} | ${exploration.uniqueStates} | ${cpuSeconds.toFixed(1)} s`;
}

/** Explores a model up to `statesMax` unique states, and measures the CPU time. */
export function exploreModel<State, Action>(
  model: Model<State, Action> & Pick<Explored, 'parts'> & { describe(action: Action): string },
  statesMax?: number,
  onProgress: (progress: ExploreProgress) => void = () => {},
): Explored {
  const before = process.cpuUsage();
  const exploration = explore(model, { onProgress, ...(statesMax === undefined ? {} : { statesMax }) });
  const spent = cpuSeconds(before);
  const steps = (exploration.counterexample?.actions ?? []).map((action) => model.describe(action));
  return { exploration, steps, parts: model.parts, cpuSeconds: spent };
}

/** Lists the limits of an exploration, except those that are 0 or `false`. */
export function describeBudget(budget: object): string {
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
      `violation: ${counterexample.message}`,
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
