/**
 * `npm run histories -- DIR`: checks recorded histories for linearizability and prints the result of each. The format
 * of a file is detected from its content.
 */

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { DecodeError, isSynodError } from '@synod/core';
import {
  type CheckOptions,
  checkHistory,
  compareAndSetRegister,
  keyValue,
  type Model,
  type Operation,
  renderHistory,
  type Verdict,
} from '@synod/linearizability';
import { Command } from 'commander';
import { parseCount, parseSeconds } from '../flags.js';
import { isJepsenLog, parseJepsenLog } from './jepsen-log.js';
import { isKeyValueLog, parseKeyValueLog } from './key-value-log.js';

interface Flags {
  readonly steps?: number;
  readonly seconds: number;
  readonly pictures?: string;
}

/** Options for checking files. */
export interface FileOptions {
  /** Maximum number of steps of the search for each file. */
  readonly stepsMax?: number;
  /** Maximum time for each file, in seconds. */
  readonly seconds: number;
  /** Folder for visualizations of histories that are not linearizable. If absent, no visualizations are created. */
  readonly pictures?: string;
  /** Prints a result line. */
  readonly print: (line: string) => void;
  /** Prints a warning. */
  readonly warn: (line: string) => void;
}

interface HistoryFile {
  readonly name: string;
  readonly file: string;
}

const extensions = new Set(['.log', '.txt', '.edn']);

/** Result of checking a recording. */
interface Finding {
  readonly verdict: Verdict;
  /** Number of operations. */
  readonly operations: number;
  /** Returns a visualization of the history as an HTML page. */
  readonly draw: () => string;
}

/** The subcommand `histories`. */
export const command = new Command('histories')
  .description(
    'Checks recorded histories for linearizability: Jepsen logs of a register with compare-and-set, and logs of EDN ' +
      'maps of a key-value store with get, put and append. Prints one line for each file, and the total time.',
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

async function run(place: string, { steps, seconds, pictures }: Flags): Promise<void> {
  const allRead = await checkFiles(place, {
    seconds,
    ...(steps === undefined ? {} : { stepsMax: steps }),
    ...(pictures === undefined ? {} : { pictures }),
    print: (line) => process.stdout.write(`${line}\n`),
    warn: (line) => process.stderr.write(`${line}\n`),
  }).catch((error: unknown) => {
    if (!isFileError(error)) throw error;
    process.stderr.write(`${error.message}\n`);
    return false;
  });
  if (!allRead) process.exitCode = 1;
}

/**
 * Checks a file, or all `.log`, `.txt` and `.edn` files in a folder and its subfolders. Prints a line for
 * each file, `NAME: linearizable`, `not linearizable` or `unknown`, and at the end a line with the total time.
 *
 * @param place - A file or folder.
 * @returns Whether there was at least one file and all files could be read.
 */
export async function checkFiles(place: string, options: FileOptions): Promise<boolean> {
  const files = await historyFiles(place);
  if (files.length === 0)
    options.warn(`${place} contains no files that end in ${[...extensions].join(', ')}`);
  if (options.pictures !== undefined) await fs.mkdir(options.pictures, { recursive: true });
  let allRead = files.length > 0;
  const started = performance.now();
  for (const file of files) {
    const finding = await checkFile(file, options);
    options.print(`${file.name}: ${finding?.verdict ?? 'unknown'}`);
    if (finding === undefined) allRead = false;
    else if (finding.operations === 0) options.warn(`${file.name} has no operations`);
    if (finding?.verdict === 'not linearizable') await draw(file, finding, options);
  }
  const seconds = (performance.now() - started) / 1000;
  options.print(`${files.length} ${files.length === 1 ? 'history' : 'histories'} in ${seconds.toFixed(3)} s`);
  return allRead;
}

async function checkFile({ name, file }: HistoryFile, options: FileOptions): Promise<Finding | undefined> {
  const { stepsMax, seconds } = options;
  try {
    const text = await fs.readFile(file, 'utf8');
    const timeLimit = { now: () => performance.now(), endsAt: performance.now() + seconds * 1000 };
    return checkRecording(text, stepsMax === undefined ? { timeLimit } : { timeLimit, stepsMax });
  } catch (error) {
    if (!isSynodError(error) && !isFileError(error)) throw error;
    options.warn(`${name} is not a valid history: ${error.message}`);
    return undefined;
  }
}

async function draw({ name }: HistoryFile, finding: Finding, { pictures }: FileOptions): Promise<void> {
  if (pictures === undefined) return;
  await fs.writeFile(path.join(pictures, `${name.replaceAll(/[/\\]/g, '-')}.html`), finding.draw());
}

async function historyFiles(place: string): Promise<HistoryFile[]> {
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

/**
 * Checks a recording.
 *
 * @param text - A Jepsen log of a register, or a log of EDN maps of a key-value store. An empty text is an empty
 *   history.
 * @throws DecodeError when the text has neither format, or a line is invalid.
 */
function checkRecording(text: string, options: CheckOptions): Finding {
  if (text.trim() === '') return find(compareAndSetRegister(), [], options);
  if (isKeyValueLog(text)) return find(keyValue({ absent: '' }), parseKeyValueLog(text), options);
  if (isJepsenLog(text)) return find(compareAndSetRegister(), parseJepsenLog(text), options);
  throw new DecodeError('neither a Jepsen log of a register nor a log of EDN maps of a key-value store');
}

function find<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  options: CheckOptions,
): Finding {
  const result = checkHistory(model, operations, options);
  return { verdict: result.verdict, operations: operations.length, draw: () => renderHistory(model, result) };
}
