/** Measures how long a simulation takes to find each planted bug, and prints the results as a table. */
import * as fs from 'node:fs/promises';
import { cpuSeconds } from '../../measuring.js';
import { simulationFor } from '../seed-runner.js';
import type { EngineName, Run, RunOptions } from '../simulation.js';
import type { PlantedBug } from './planted-bug.js';

/** Result of the search for one bug. */
export interface SearchResult {
  /** The bug. */
  readonly bug: PlantedBug;
  /** The run that found the bug; `undefined` when none did. */
  readonly run: Run | undefined;
  /** Number of seeds that were tried. */
  readonly seeds: number;
  /** CPU time in seconds. */
  readonly cpuSeconds: number;
}

/** When a search ends. */
interface SearchGoal {
  /** Only a violation of a matching rule counts. Default: any rule. */
  readonly rule?: RegExp;
  /** CPU time in seconds after which the search gives up. Default: 60. */
  readonly cpuSecondsMax?: number;
}

/**
 * Searches for a bug, starting at seed 1.
 *
 * @param given - Options of the runs. `bug.options` overrides them.
 */
export async function searchBug(
  bug: PlantedBug,
  given: RunOptions,
  { rule = /./, cpuSecondsMax = 60 }: SearchGoal = {},
): Promise<SearchResult> {
  const simulation = simulationFor({ ...given, ...bug.options });
  const parts = await bug.load();
  const before = process.cpuUsage();
  for (let seed = 1; ; seed++) {
    const script = simulation.draw(seed);
    if (script.faults === 0 && bug.options?.faults !== undefined) continue;
    const run = await script.run(parts);
    // A run that also fails with the unmodified code does not count, because the planted bug did not cause the failure.
    const isFound = rule.test(run.result.rule ?? '') && (await script.run()).result.rule === undefined;
    const spent = cpuSeconds(before);
    if (isFound || spent >= cpuSecondsMax)
      return { bug, run: isFound ? run : undefined, seeds: seed, cpuSeconds: spent };
  }
}

/**
 * Searches for each bug and prints a table in Markdown.
 *
 * @param file - Also writes the table to this file, as a page of the documentation.
 * @returns Exit code: 1 when a bug was not found.
 */
export async function searchBugs(
  bugs: readonly PlantedBug[],
  options: RunOptions,
  file?: string,
): Promise<number> {
  const results: SearchResult[] = [];
  const rows = [...tableHead];
  console.log(rows.join('\n'));
  for (const bug of bugs) {
    const result = await searchBug(bug, options);
    const row = bugRow(result, await result.run?.shrink(true));
    console.log(row);
    rows.push(row);
    results.push(result);
  }
  const found = results.filter(({ run }) => run !== undefined).length;
  console.log(`\n${found} of ${bugs.length} bugs found`);
  if (file !== undefined)
    await fs.writeFile(file, `${pageIntroduction(results, options)}\n${rows.join('\n')}\n`);
  return found === bugs.length ? 0 : 1;
}

const tableHead: readonly string[] = [
  '| bug | behaviour | violated rule | seeds | CPU time | smallest script |',
  '|---|---|---|---|---|---|',
];

/** Returns one row of the table, with the size of the smallest run that shows the bug. */
export function bugRow({ bug, run, seeds, cpuSeconds }: SearchResult, smallest?: Run): string {
  const rule = run?.result.rule ?? '**not found**';
  const size = Object.entries(smallest?.size ?? {}).map(
    ([what, count]) => `${count} ${what}${count === 1 ? '' : 's'}`,
  );
  return `| \`${bug.name}\` | ${bug.about} | ${rule} | ${seeds} | ${cpuSeconds.toFixed(1)} s | ${size.join(', ')} |`;
}

const pages: Readonly<
  Record<EngineName | 'runtime' | 'node' | 'apps' | 'deploys', readonly [title: string, flags: string]>
> = {
  raft: ['Raft', '--bugs --markdown apps/lab/src/simulate/bugs/raft-bugs.md'],
  paxos: ['Multi-Paxos', '--engine paxos --bugs --markdown apps/lab/src/simulate/bugs/paxos-bugs.md'],
  runtime: ['runtime', '--runtime --bugs --markdown FILE'],
  node: ['whole nodes', '--node --bugs --markdown FILE'],
  deploys: ['deploys', '--deploys --bugs --markdown FILE'],
  apps: ['applications', '--apps --bugs --markdown FILE'],
};

/** Returns the text that precedes the table on its page. */
export function pageIntroduction(
  results: readonly SearchResult[],
  { runtime, node, apps, deploys, engine }: RunOptions,
): string {
  const [title, flags] =
    pages[deploys ? 'deploys' : apps ? 'apps' : node ? 'node' : runtime ? 'runtime' : engine];
  const found = results.filter(({ run }) => run !== undefined);
  const slowest = Math.max(0, ...found.map(({ cpuSeconds }) => cpuSeconds));
  return `# Planted bugs: ${title}

Each row is a known bug that was put into the ${runtime || node || apps || deploys ? 'code' : 'engine'} to test whether the simulator finds it. *Seeds* is the number of
seeds that were tried, starting at 1, until the bug violated a [rule](../../../../../docs/contributing/how-synod-is-tested.md#rules). A violation counts only if
it disappears when the same seed is run without the bug. For a few bugs, the runs have only the kinds of faults that reveal them, or short-lived leaders. The last
column gives the size of the smallest run found that still shows the bug.

${found.length} of ${results.length} bugs were found, the slowest after ${slowest.toFixed(1)} s of processor time.
\`npm run sim -- ${flags}\` writes this page.
`;
}
