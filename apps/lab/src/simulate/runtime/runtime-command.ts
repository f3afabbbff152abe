/** `npm run sim -- --runtime`: simulates the real runtime, write-ahead log and key-value store in virtual time. */
import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import {
  drawRuntimeScript,
  misconfigurationKinds,
  parseRuntimeScript,
  type RuntimeFaultKind,
  type RuntimeReport,
  type RuntimeScript,
  runtimeFaultKinds,
  shrinkRuntime,
} from '@synod/simulator';
import { Command, InvalidArgumentError } from 'commander';
import { oneOf, parseCount, parseSeeds } from '../../flags.js';
import { cpuSeconds } from '../../measuring.js';
import { bugNamed } from '../bugs/planted-bug.js';
import { runSeeds } from '../seed-pool.js';
import { type EngineName, engineNames } from '../simulation-subject.js';
import { grouped, listed, showLine, showProgress } from '../summary.js';
import { runtimeBugs, runtimeKillHead, runtimeKillRow, searchForRuntimeBug } from './runtime-bugs.js';
import { runRuntimeOn, shippedParts } from './runtime-subject.js';
import type { RuntimeOrder, RuntimeResult } from './runtime-worker.js';

interface Flags {
  readonly engine: EngineName;
  readonly seeds: readonly [number, number];
  readonly virtualSeconds?: number;
  readonly nodes?: number;
  readonly duration?: number;
  readonly faults?: readonly RuntimeFaultKind[];
  readonly misconfigured?: boolean;
  readonly transport: boolean;
  readonly workers: number;
  readonly script?: string;
  readonly log?: string;
  readonly json?: string;
  readonly bugs?: true | string;
}

/** Number of the slowest recoveries that the summary lists. */
const slowestMax = 5;

/**
 * Runs the command.
 *
 * @param argv - Arguments of the process.
 * @returns Exit code: 1 when an invariant was violated.
 */
export async function runtimeCommand(argv: readonly string[]): Promise<number> {
  const flags = readFlags(argv);
  if (flags.bugs !== undefined) return searchForBugs(flags.bugs);
  if (flags.script !== undefined || flags.log !== undefined) {
    const { script } = flags;
    return replay(script === undefined ? drawScript(flags.seeds[0], flags) : await readScript(script), flags);
  }
  return runAll(flags);
}

function readFlags(argv: readonly string[]): Flags {
  return new Command('npm run sim -- --runtime')
    .description(
      'runs the real runtime, write-ahead log and key-value store in virtual time under faults, and checks all answers',
    )
    .option('--runtime', 'this command')
    .option('--engine <name>', 'engine to run: raft or paxos', oneOf(engineNames), 'raft')
    .option('--seeds <first..last>', 'seeds to run', parseSeeds, [1, 100] as const)
    .option('--virtual-seconds <count>', 'runs seeds until their virtual time adds up to this', parseCount)
    .option(
      '--duration <seconds>',
      'virtual seconds with faults; default: 5 to 30, drawn from the seed',
      parseCount,
    )
    .option(
      '--faults <list>',
      `a comma-separated list of: ${runtimeFaultKinds.join(',')}; none for no faults`,
      parseFaults,
    )
    .option(
      '--nodes <count>',
      'founding members, with one group; default: 1 to 5, with 1 to 3 groups',
      parseCount,
    )
    .option('--misconfigured', `also starts nodes with wrong options: ${misconfigurationKinds.join(', ')}`)
    .option('--transport', 'also runs the real WebSocket transport, on simulated sockets', false)
    .option(
      '--workers <count>',
      'number of seeds that run concurrently',
      parseCount,
      os.availableParallelism(),
    )
    .option('--script <json>', 'runs one script, given as JSON or as a file')
    .option('--log <file>', 'runs --script or the first seed, and logs all events to a file')
    .option('--json <file>', 'writes the summary to a file')
    .option(
      '--bugs [names]',
      'searches for all planted bugs, or those named, and prints how long each search took',
    )
    .parse(argv, { from: 'user' })
    .opts<Flags>();
}

async function runAll(flags: Flags): Promise<number> {
  const { virtualSeconds, workers, engine, transport } = flags;
  const [first] = flags.seeds;
  const last = virtualSeconds === undefined ? flags.seeds[1] : Number.POSITIVE_INFINITY;
  const results: RuntimeResult[] = [];
  let virtualMs = 0;
  const orderOf = (seed: number): RuntimeOrder => ({ seed, engine, transport, ...scriptOptions(flags) });
  const worker = new URL('./simulate-runtime-worker.js', import.meta.url);
  const failed = await runSeeds({ first, last, workers, worker, orderOf }, (result: RuntimeResult) => {
    results.push(result);
    virtualMs += result.virtualMs;
    if (virtualSeconds === undefined) showProgress(results.length, last - first + 1, 'seeds');
    else showLine(virtualMs / 1000, virtualSeconds, `virtual seconds in ${results.length} seeds`);
    return virtualSeconds === undefined || virtualMs < virtualSeconds * 1000;
  });
  const summary = summaryOf(results);
  for (const line of summaryLines(summary)) console.log(line);
  if (flags.json !== undefined) await fs.writeFile(flags.json, `${JSON.stringify(summary, undefined, 2)}\n`);
  if (failed === undefined) return 0;
  await explain(drawScript(failed.seed, flags), flags);
  return 1;
}

async function searchForBugs(names: true | string): Promise<number> {
  const bugs = names === true ? runtimeBugs : names.split(',').map((name) => bugNamed(name, runtimeBugs));
  let found = 0;
  for (const line of runtimeKillHead) console.log(line);
  for (const bug of bugs) {
    const kill = await searchForRuntimeBug(bug);
    if (kill.run !== undefined) found++;
    console.log(runtimeKillRow(kill));
  }
  console.log(`\n${found} of ${bugs.length} found`);
  return found === bugs.length ? 0 : 1;
}

async function replay(script: RuntimeScript, flags: Flags): Promise<number> {
  const lines: string[] = [];
  const log = flags.log === undefined ? undefined : (line: string) => lines.push(line);
  const report = await runRuntimeOn(script, flags.engine, { log }, shippedParts(flags.transport));
  if (flags.log !== undefined) await fs.writeFile(flags.log, `${lines.join('\n')}\n`);
  console.log(outcomeOf(report));
  console.log(`trace hash ${report.traceHash}`);
  return report.finding === undefined ? 0 : 1;
}

async function explain(script: RuntimeScript, flags: Flags): Promise<void> {
  const run = (smaller: RuntimeScript) =>
    runRuntimeOn(smaller, flags.engine, {}, shippedParts(flags.transport));
  const report = await run(script);
  console.log(outcomeOf(report));
  if (report.finding === undefined) return;
  console.log('reducing its script');
  const smallest = await shrinkRuntime(report, run, scriptOptions(flags));
  console.log(outcomeOf(smallest));
  console.log('repeat the reduced script and log all events:');
  const engine = flags.engine === 'raft' ? '' : ` --engine ${flags.engine}`;
  const transport = flags.transport ? ' --transport' : '';
  console.log(
    `  npm run sim -- --runtime${engine}${transport} --log run.log --script '${JSON.stringify(smallest.script)}'`,
  );
}

function outcomeOf({ script, finding, answered }: RuntimeReport): string {
  const what = `seed ${script.seed}, ${script.faults.length} faults, ${answered} requests answered`;
  if (finding === undefined) return `${what}: every rule held`;
  return `${what}: ${finding.rule} was violated at ${(finding.atMs / 1000).toFixed(3)} s: ${finding.message}`;
}

interface Summary {
  readonly seeds: number;
  readonly virtualSeconds: number;
  readonly cpuSeconds: number;
  readonly events: number;
  readonly answered: number;
  readonly coverage: Readonly<Record<string, number>>;
  readonly slowestRecoveries: readonly { readonly seed: number; readonly ms: number }[];
}

function summaryOf(results: readonly RuntimeResult[]): Summary {
  const sum = (of: (result: RuntimeResult) => number) => results.reduce((total, each) => total + of(each), 0);
  const coverage: Record<string, number> = {};
  for (const result of results) {
    for (const [name, count] of Object.entries(result.coverage))
      coverage[name] = (coverage[name] ?? 0) + count;
  }
  const recoveries = results.map(({ seed, recoveryMs }) => ({ seed, ms: Math.round(recoveryMs) }));
  return {
    seeds: results.length,
    virtualSeconds: sum(({ virtualMs }) => virtualMs) / 1000,
    cpuSeconds: cpuSeconds(),
    events: sum(({ events }) => events),
    answered: sum(({ answered }) => answered),
    coverage,
    slowestRecoveries: recoveries.sort((left, right) => right.ms - left.ms).slice(0, slowestMax),
  };
}

function summaryLines(summary: Summary): readonly string[] {
  const { seeds, virtualSeconds, answered, coverage, slowestRecoveries, cpuSeconds: spent } = summary;
  const speed = Math.round(virtualSeconds / Math.max(spent, 0.001));
  return [
    `${grouped(seeds)} seeds, ${grouped(Math.round(virtualSeconds))} virtual seconds, ${grouped(answered)} requests answered`,
    `${spent.toFixed(1)} s of processor time: ${speed}x real time on one core`,
    `slowest recoveries: ${slowestRecoveries.map(({ seed, ms }) => `${ms} ms in seed ${seed}`).join(', ')}`,
    `reached ${listed(coverage)}`,
  ];
}

function drawScript(seed: number, flags: Flags): RuntimeScript {
  return drawRuntimeScript(seed, scriptOptions(flags));
}

function scriptOptions({ nodes, duration, faults, misconfigured }: Flags) {
  const kinds = faults ?? runtimeFaultKinds;
  return {
    nodes,
    durationMs: duration === undefined ? undefined : duration * 1000,
    faults: misconfigured === true ? [...kinds, ...misconfigurationKinds] : kinds,
  };
}

async function readScript(given: string): Promise<RuntimeScript> {
  return parseRuntimeScript(given.trimStart().startsWith('{') ? given : await fs.readFile(given, 'utf8'));
}

function parseFaults(text: string): readonly RuntimeFaultKind[] {
  if (text === 'none') return [];
  return text.split(',').map((name) => {
    const kind = [...runtimeFaultKinds, ...misconfigurationKinds].find((known) => known === name);
    if (kind !== undefined) return kind;
    throw new InvalidArgumentError(
      `${name} is not a kind of fault; use one of: ${runtimeFaultKinds.join(', ')}`,
    );
  });
}
