/**
 * `npm run histories -- DIR`: checks recorded histories for linearizability and prints the result of each. The format
 * of a file is detected from its content.
 */

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { isSynodError } from '@synod/core';
import { checkHistory, renderHistory, type Verdict } from '@synod/linearizability';
import { Command } from 'commander';
import { parseCount, parseSeconds } from '../flags.js';
import { readRecording } from './recording.js';

/** Options for checking files. */
export interface FileOptions {
  /** Maximum number of steps of the search for each file. */
  readonly steps?: number;
  /** Maximum time for each file, in seconds. */
  readonly seconds: number;
  /** Folder for visualizations of histories that are not linearizable. If absent, no visualizations are created. */
  readonly pictures?: string;
  /** Prints a result line. */
  readonly print: (line: string) => void;
  /** Prints a warning. */
  readonly warn: (line: string) => void;
}

const extensions = new Set(['.log', '.txt', '.edn']);

/** The subcommand `histories`. */
export const command = new Command('histories')
  .description(
    "Checks histories for linearizability: Jepsen's log, history.txt or history.edn of one register, or EDN maps of a " +
      'key-value store. Prints one line for each file, and the total time. Exits with 1 unless all are linearizable.',
  )
  .argument('<place>', 'a file, or a folder with files that end in .log, .txt or .edn')
  .option(
    '--steps <n>',
    'maximum number of search steps for each file; the result is then unknown',
    parseCount,
  )
  .option('--seconds <n>', 'maximum time for each file; the result is then unknown', parseSeconds, 60)
  .option('--pictures <dir>', 'folder for an HTML timeline of each history that is not linearizable')
  .addHelpText('after', '\nExample:\n  $ npm run histories -- recordings --pictures failures')
  .action(run);

async function run(place: string, flags: Omit<FileOptions, 'print' | 'warn'>): Promise<void> {
  const options = { ...flags, print: console.log, warn: console.error };
  const allPass = await checkFiles(place, options).catch((error: unknown) => {
    if (!isFileError(error)) throw error;
    process.stderr.write(`${error.message}\n`);
    return false;
  });
  if (!allPass) process.exitCode = 1;
}

/**
 * Checks a file, or all `.log`, `.txt` and `.edn` files in a folder and its subfolders. Prints a line for
 * each file, `NAME: linearizable`, `not linearizable` or `unknown`, and at the end a line with the total time.
 *
 * @param place - A file or folder.
 * @returns Whether there was at least one file and all are linearizable.
 */
export async function checkFiles(place: string, options: FileOptions): Promise<boolean> {
  const files = await historyFiles(place);
  if (files.length === 0)
    options.warn(`${place} contains no files that end in ${[...extensions].join(', ')}`);
  if (options.pictures !== undefined) await fs.mkdir(options.pictures, { recursive: true });
  let allPass = files.length > 0;
  const started = performance.now();
  for (const { name, file } of files) {
    const verdict = await checkFile(name, file, options);
    options.print(`${name}: ${verdict ?? 'unknown'}`);
    if (verdict !== 'linearizable') allPass = false;
  }
  const seconds = (performance.now() - started) / 1000;
  options.print(`${files.length} ${files.length === 1 ? 'history' : 'histories'} in ${seconds.toFixed(3)} s`);
  return allPass;
}

/** Returns `undefined` if the file cannot be read. */
async function checkFile(name: string, file: string, options: FileOptions): Promise<Verdict | undefined> {
  const { steps: stepsMax = Number.POSITIVE_INFINITY, seconds, pictures, warn } = options;
  const recording = await fs
    .readFile(file)
    .then(readRecording)
    .catch((error: unknown) => {
      if (!isSynodError(error) && !isFileError(error)) throw error;
      warn(`${name} is not a valid history: ${error.message}`);
    });
  if (recording === undefined) return undefined;
  const { model, operations } = recording;
  if (operations.length === 0) warn(`${name} has no operations`);
  const timeLimit = { now: () => performance.now(), endsAt: performance.now() + seconds * 1000 };
  const result = checkHistory<unknown, unknown, unknown>(model, operations, { timeLimit, stepsMax });
  if (result.verdict === 'not linearizable' && pictures !== undefined) {
    const page = renderHistory<unknown, unknown, unknown>(model, result);
    await fs.writeFile(path.join(pictures, `${name.replaceAll(/[/\\]/g, '-')}.html`), page);
  }
  return result.verdict;
}

async function historyFiles(place: string): Promise<{ readonly name: string; readonly file: string }[]> {
  if (!(await fs.stat(place)).isDirectory()) return [{ name: path.basename(place), file: place }];
  const entries = await fs.readdir(place, { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile() && extensions.has(path.extname(entry.name)))
    .map((entry) => path.join(entry.parentPath, entry.name))
    .map((file) => ({ name: path.relative(place, file), file }))
    .sort((one, other) => (one.name < other.name ? -1 : 1));
}

function isFileError(error: unknown): error is Error {
  return error instanceof Error && 'syscall' in error;
}
