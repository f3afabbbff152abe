/** `npm run sim`: fault injection runs by seed on all cores, replay of a script, and the search for planted bugs. */

import { closeSync, openSync, writeFileSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import {
  drawScript,
  explain,
  parseScript,
  type RunReport,
  recordScript,
  runScript,
  runScriptOnStorage,
  type Script,
  type ScriptOptions,
} from '@synod/simulator';
import { bugBank } from './bugs/bug-bank.js';
import { bugPage, bugRow, bugTableHead, type SearchResult, searchBug } from './bugs/bug-search.js';
import { paxosBugs } from './bugs/paxos-bugs.js';
import { bugNamed, type PlantedBug } from './bugs/planted-bug.js';
import { exploreCommand } from './exploration/explore.js';
import { exploreSynodCommand } from './exploration/explore-synod.js';
import { type Flags, readFlags } from './flags.js';
import { raftSubject } from './raft-subject.js';
import { runtimeCommand } from './runtime/runtime-command.js';
import { simulateOnAllCores, simulateSeeds } from './simulate-seeds.js';
import type { SimulationSubject } from './simulation-subject.js';
import { subjectOn } from './wal-subject.js';

/**
 * Runs the command.
 *
 * @param argv - The command line flags.
 * @returns Exit code: 1 when an invariant was violated.
 */
export async function run(argv: readonly string[]): Promise<number> {
  if (argv.includes('--runtime')) return runtimeCommand(argv);
  return argv.includes('--explore') ? explored(argv) : runFlags(readFlags(argv));
}

/** Single-decree Paxos has no log, so it has its own explorer with different limits. */
async function explored(argv: readonly string[]): Promise<number> {
  const isSynod = argv[argv.indexOf('--engine') + 1] === 'synod' || argv.includes('--engine=synod');
  return isSynod ? exploreSynodCommand(argv) : exploreCommand(argv);
}

async function runFlags(flags: Flags): Promise<number> {
  if (flags.bugs !== undefined) return searchAll(flags.bugs, flags);
  if (flags.hashes === true) {
    for (const line of traceHashes(...flags.seeds, flags)) console.log(line);
    return 0;
  }
  if (flags.script !== undefined) return replay(flags.script, flags);
  if (flags.record !== undefined) return runOne(drawScript(flags.seeds[0], flags), flags);
  if (flags.bug !== undefined) return simulateSeeds(flags, await bugNamed(flags.bug, bankOf(flags)).load());
  return simulateOnAllCores(flags);
}

async function replay(given: string, flags: Flags): Promise<number> {
  const text = given.trimStart().startsWith('{') ? given : await fs.readFile(given, 'utf8');
  return runOne(parseScript(text), flags);
}

async function runOne(script: Script, flags: Flags): Promise<number> {
  const subject =
    flags.bug === undefined
      ? subjectOn(flags.engine, flags.storage)
      : await bugNamed(flags.bug, bankOf(flags)).load();
  const run =
    flags.record === undefined
      ? await runScriptOnStorage(script, subject)
      : recordRun(script, subject, flags.record);
  console.log(explain(run));
  console.log(`trace hash ${run.traceHash}`);
  return run.finding === undefined ? 0 : 1;
}

async function searchAll(names: true | string, flags: Flags): Promise<number> {
  const bank = bankOf(flags);
  const bugs = names === true ? bank : names.split(',').map((name) => bugNamed(name, bank));
  const results: SearchResult[] = [];
  for (const line of bugTableHead) console.log(line);
  for (const bug of bugs) {
    const result = await searchBug(bug, { ticks: flags.ticks, cpuSecondsMax: 60, shrinks: true });
    console.log(bugRow(result));
    results.push(result);
  }
  const found = results.filter((result) => result.run !== undefined).length;
  console.log(`\n${found} of ${bugs.length} bugs found`);
  if (flags.markdown !== undefined) await fs.writeFile(flags.markdown, bugPage(results, flags.engine));
  return found === bugs.length ? 0 : 1;
}

function bankOf({ engine }: Flags): readonly PlantedBug[] {
  return engine === 'paxos' ? paxosBugs : bugBank;
}

/**
 * Runs a script and writes the recording of every engine, for `synod replay`.
 *
 * @param script - The script.
 * @param subject - The engine and its state machine.
 * @param file - Path of the recording. An existing file is overwritten.
 */
export function recordRun(script: Script, subject: SimulationSubject, file: string): RunReport {
  const descriptor = openSync(file, 'w');
  try {
    return recordScript(script, subject, { write: (block) => writeFileSync(descriptor, block) });
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Computes one hash per seed over all events of its run. Equal hashes on two machines or two versions of Node.js mean
 * that the runs were identical. Yields one line per seed.
 *
 * @param first - First seed.
 * @param last - Last seed.
 * @param options - Length and faults of the runs.
 */
export function* traceHashes(first: number, last: number, options: ScriptOptions): Generator<string> {
  const subject = raftSubject();
  for (let seed = first; seed <= last; seed++) {
    const { traceHash, events, finding } = runScript(drawScript(seed, options), subject);
    const broken = finding === undefined ? '' : `  violated: ${finding.invariant}`;
    yield `seed ${seed}  ${traceHash}  ${events} events${broken}`;
  }
}
