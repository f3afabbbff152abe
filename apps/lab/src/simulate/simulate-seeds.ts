/**
 * Fault injection runs over a range of seeds, or for a given amount of virtual time. Ends with a summary, or at the
 * first failure.
 */
import * as fs from 'node:fs/promises';
import {
  drawScript,
  type EngineSimulationReport,
  expectedSituations,
  type FaultKind,
  faultKinds,
  type RunReport,
  runScriptOnStorage,
  shrinkOnStorage,
  Tally,
} from '@synod/simulator';
import { cpuSeconds } from '../measuring.js';
import type { Flags } from './flags.js';
import { HistoryTally } from './history-checker.js';
import { runSeeds } from './seed-pool.js';
import { type EngineName, impossibleSituations, type SimulationSubject } from './simulation-subject.js';
import { showLine, showProgress, summaryLines } from './summary.js';
import { type StorageName, subjectOn, walSituations } from './wal-subject.js';
import type { SeedOrder, SeedResult } from './worker.js';

/** Runs all seeds with the number of threads from the flags. */
export async function simulateOnAllCores(flags: Flags): Promise<number> {
  const [first, lastAsked] = flags.seeds;
  const { virtualSeconds } = flags;
  const last = virtualSeconds === undefined ? lastAsked : Number.POSITIVE_INFINITY;
  const sums = { tally: new Tally(), histories: new HistoryTally() };
  let done = 0;
  let virtualUs = 0;
  const batch = { ...flags, first, last, ticks: flags.ticks, nodes: flags.nodes };
  const failed = await runBatch(batch, (result) => {
    sums.tally.add(result);
    sums.histories.add(result.historyResult);
    done++;
    virtualUs += result.virtualUs;
    if (virtualSeconds === undefined) {
      showProgress(done, last - first + 1, 'seeds');
      return true;
    }
    showLine(virtualUs / 1_000_000, virtualSeconds, `virtual seconds in ${done} seeds`);
    return virtualUs < virtualSeconds * 1_000_000;
  });
  if (failed === undefined) return conclude(sums, undefined, flags);
  const subject = subjectOn(flags.engine, flags.storage);
  const run = await runScriptOnStorage(drawScript(failed.seed, flags), subject);
  return conclude(sums, await shrunk(run, subject), flags, failed.seed);
}

/** Runs all seeds on this thread. Used for planted bugs, which cannot be passed to a worker. */
export async function simulateSeeds(flags: Flags, subject: SimulationSubject): Promise<number> {
  const [first, last] = flags.seeds;
  const sums = { tally: new Tally(), histories: new HistoryTally() };
  for (let seed = first; seed <= last; seed++) {
    const run = await runScriptOnStorage(drawScript(seed, flags), subject);
    sums.tally.add(run);
    sums.histories.add(subject.historyChecker.take());
    if (run.finding !== undefined) return conclude(sums, await shrunk(run, subject), flags, seed);
  }
  return conclude(sums, undefined, flags);
}

async function shrunk(run: RunReport, subject: SimulationSubject): Promise<RunReport> {
  console.log(`seed ${run.script.seed} failed: ${run.finding?.message ?? 'the failure did not occur again'}`);
  console.log('reducing its script');
  return (await shrinkOnStorage(run, subject)).smallest;
}

interface Sums {
  readonly tally: Tally;
  readonly histories: HistoryTally;
}

async function conclude(
  { tally, histories }: Sums,
  failure: RunReport | undefined,
  flags: Flags,
  failedSeed?: number,
): Promise<number> {
  const spent = cpuSeconds();
  const report = tally.report(failure);
  for (const line of summaryLines(report, histories, spent)) console.log(line);
  if (flags.json !== undefined) {
    const summary = { ...report, histories, cpuSeconds: spent };
    await fs.writeFile(flags.json, `${JSON.stringify(summary, undefined, 2)}\n`);
  }
  const expected = flags.storage === 'wal' ? [...expectedSituations, ...walSituations] : expectedSituations;
  const foreign = impossibleSituations[flags.engine];
  const missed = expected.filter(
    (situation) => report.coverage[situation] === undefined && !foreign.includes(situation),
  );
  if (missed.length > 0) console.log(`never reached: ${missed.join(', ')}`);
  if (failure !== undefined) {
    explainFailure(report, failure, flags, failedSeed);
    return 1;
  }
  const mustReachAll = flags.ci === true || flags.virtualSeconds !== undefined;
  return mustReachAll && missed.length > 0 ? 1 : 0;
}

function explainFailure(
  report: EngineSimulationReport,
  failure: RunReport,
  flags: Flags,
  failedSeed: number | undefined,
): void {
  const engine = flags.engine === 'raft' ? '' : ` --engine ${flags.engine}`;
  const storage = `${engine}${flags.storage === 'model' ? '' : ` --storage ${flags.storage}`}`;
  const bug = flags.bug === undefined ? storage : `${engine} --bug ${flags.bug}`;
  console.log(report.explanation);
  console.log('repeat the reduced script:');
  console.log(`  npm run sim --${bug} --script '${JSON.stringify(failure.script)}'`);
  const faults = flags.faults.length === faultKinds.length ? 'all' : flags.faults.join(',');
  const ticks = flags.ticks === undefined ? '' : ` --ticks ${flags.ticks}`;
  const nodes = flags.nodes === undefined ? '' : ` --nodes ${flags.nodes}`;
  console.log('repeat the complete seed:');
  console.log(
    `  npm run sim --${bug} --seeds ${failedSeed}..${failedSeed}${ticks} --faults ${faults}${nodes}`,
  );
}

/** Options of a batch. */
interface Batch {
  readonly first: number;
  /** Last seed; `Infinity` when `onResult` decides when to stop. */
  readonly last: number;
  readonly ticks: number | undefined;
  readonly faults: readonly FaultKind[];
  readonly nodes: number | undefined;
  readonly engine: EngineName;
  readonly storage: StorageName;
  readonly workers: number;
}

/**
 * Runs all seeds, or stops at the first failure.
 *
 * @param batch - Options of the batch.
 * @param onResult - Called with the result of every seed, in any order. Returns whether to continue.
 * @returns The failed seed with the lowest number among those that were run, or `undefined`.
 */
function runBatch(
  { first, last, workers, ticks, faults, nodes, engine, storage }: Batch,
  onResult: (result: SeedResult) => boolean,
): Promise<SeedResult | undefined> {
  const worker = new URL('./simulate-worker.js', import.meta.url);
  const orderOf = (seed: number): SeedOrder => ({ seed, ticks, faults, nodes, engine, storage });
  return runSeeds({ first, last, workers, worker, orderOf }, onResult);
}
