/** Measures how long fault injection runs take to find each planted bug. */
import { drawScript, type RunReport, runScriptOnStorage, shrinkOnStorage } from '@synod/simulator';
import { cpuSeconds } from '../../measuring.js';
import type { EngineName, SimulationSubject } from '../simulation-subject.js';
import { subjectOn } from '../wal-subject.js';
import type { PlantedBug } from './planted-bug.js';

/** Result of the search for one bug. */
export interface SearchResult {
  /** The bug. */
  readonly bug: PlantedBug;
  /** The run that found the bug; `undefined` when none did. */
  readonly run: RunReport | undefined;
  /** The smallest run that shows the bug; `undefined` when the bug was not found or the run was not shrunk. */
  readonly smallest: RunReport | undefined;
  /** Number of seeds that were run. */
  readonly seeds: number;
  /** CPU time in seconds, without shrinking. */
  readonly cpuSeconds: number;
}

/** Limits of a search. */
export interface SearchLimits {
  /** Length of each run in ticks. Default: drawn from the seed. */
  readonly ticks?: number | undefined;
  /** Maximum CPU time in seconds. */
  readonly cpuSecondsMax: number;
  /** Whether to shrink the run that found the bug. Default: no. */
  readonly shrinks?: boolean;
}

/**
 * Searches for a bug, starting with seed 1.
 *
 * @param bug - The bug.
 * @param limits - Limits of the search.
 */
export async function searchBug(bug: PlantedBug, limits: SearchLimits): Promise<SearchResult> {
  const subject = await bug.load();
  const before = process.cpuUsage();
  const shipped = subjectOn(bug.engine ?? 'raft', subject.storage === undefined ? 'model' : 'wal');
  for (let seed = 1; ; seed++) {
    const script = drawScript(seed, limits.ticks === undefined ? {} : { ticks: limits.ticks });
    const run = await runScriptOnStorage(script, subject);
    // A run that also fails with the unmodified engine does not count, because the planted bug did not cause the
    // failure.
    const found =
      run.finding !== undefined && (await runScriptOnStorage(script, shipped)).finding === undefined;
    const spent = cpuSeconds(before);
    if (found) {
      const smallest = limits.shrinks ? await small(run, subject) : undefined;
      return { bug, run, smallest, seeds: seed, cpuSeconds: spent };
    }
    if (spent >= limits.cpuSecondsMax)
      return { bug, run: undefined, smallest: undefined, seeds: seed, cpuSeconds: spent };
  }
}

async function small(run: RunReport, subject: SimulationSubject): Promise<RunReport> {
  return (await shrinkOnStorage(run, subject, { runsMax: 200, eventsMax: 1_000_000 })).smallest;
}

/**
 * Returns one row of the table, in Markdown.
 *
 * @param result - Result of the search for a bug.
 */
export function bugRow({ bug, run, smallest, seeds, cpuSeconds }: SearchResult): string {
  const found = run?.finding === undefined ? '**not found**' : run.finding.invariant;
  const size =
    smallest === undefined
      ? ''
      : `${smallest.script.nodes} nodes, ${counted(smallest.script.steps.length, 'fault')}, ${counted(smallest.requests, 'request')}`;
  return `| \`${bug.name}\` | ${bug.about} | ${found} | ${seeds} | ${cpuSeconds.toFixed(1)} s | ${size} |`;
}

function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}

/** Header of the table, in Markdown. */
export const bugTableHead: readonly string[] = [
  '| bug | behaviour | violated rule | seeds | CPU time | smallest script |',
  '|---|---|---|---|---|---|',
];

const pages: Readonly<Record<EngineName, { readonly title: string; readonly command: string }>> = {
  raft: {
    title: 'Planted bugs: Raft',
    command: 'npm run sim -- --bugs --markdown docs/guide/simulation-bugs.md',
  },
  paxos: {
    title: 'Planted bugs: Multi-Paxos',
    command: 'npm run sim -- --engine paxos --bugs --markdown docs/guide/paxos-bugs.md',
  },
};

/**
 * Returns the whole table as a Markdown page.
 *
 * @param results - Results for all bugs.
 * @param engine - The engine that the bugs were planted in. Default: Raft.
 */
export function bugPage(results: readonly SearchResult[], engine: EngineName = 'raft'): string {
  const { title, command } = pages[engine];
  const found = results.filter(({ run }) => run !== undefined);
  const slowest = Math.max(0, ...found.map(({ cpuSeconds }) => cpuSeconds));
  const lines = [
    `# ${title}`,
    '',
    'Each row is a known bug that was put into the engine to test whether the simulator finds it. *Seeds* is the number of',
    'seeds that were tried, starting at 1, until the bug violated a [rule](./simulation.md#rules). A violation counts only if',
    'it disappears when the same seed is run without the bug. The last',
    'column gives the size of the smallest run found that still shows the bug.',
    '',
    `${found.length} of ${results.length} bugs were found, the slowest after ${slowest.toFixed(1)} s of processor time.`,
    `\`${command}\` writes this page.`,
    '',
    ...bugTableHead,
    ...results.map(bugRow),
    '',
  ];
  return lines.join('\n');
}
