/**
 * Ensures that standard output is not truncated. Node.js writes to pipes asynchronously, so a process that exits early
 * loses what the reader has not read yet. Node.js writes to a file with a single system call. If the disk is full, that
 * call may write only part of the data without an error.
 */
import * as fs from 'node:fs';
import { SynodError } from '@synod/core';

/** Exit code when the reader closed the pipe, by shell convention: 128 plus the number of SIGPIPE. */
const exitPipeClosed = 141;
/** Exit code when the output could not be written. */
const exitOutputFailed = 1;

/** Standard output cannot be written: the reader closed the pipe (`EPIPE`), or the disk is full. */
class OutputError extends SynodError {
  /** @param cause - The system's error. */
  constructor(cause: Error) {
    super({ code: 'OUTPUT_FAILED', message: `the output cannot be written: ${cause.message}`, cause });
  }
}

let failure: Error | undefined;
let reportsErrors = true;
let isFile: boolean | undefined;

/** Handles errors of standard output and standard error, which would otherwise end the process with a stack trace. */
export function watchOutput(): void {
  process.stdout.on('error', (error) => {
    failure ??= error;
  });
  // Ignored: there is nowhere left to report that standard error is closed.
  process.stderr.on('error', () => {});
}

/** Lets the process continue when its output is no longer read. Used by nodes and gateways. */
export function ignoreOutputErrors(): void {
  reportsErrors = false;
}

/**
 * Writes to standard output.
 *
 * @param text - Text or bytes.
 * @throws SynodError `OUTPUT_FAILED` when the output is a file and cannot be written completely.
 */
export function writeOutput(text: string | Uint8Array): void {
  isFile ??= goesToFile();
  if (!isFile) {
    if (failure === undefined) process.stdout.write(text);
    return;
  }
  const bytes = typeof text === 'string' ? Buffer.from(text) : text;
  try {
    for (let written = 0; written < bytes.length; )
      written += fs.writeSync(process.stdout.fd, bytes, written, bytes.length - written);
  } catch (error) {
    if (reportsErrors && error instanceof Error) throw new OutputError(error);
  }
}

/**
 * Resolves when standard output can accept more data. Limits memory use for output of any length.
 *
 * @throws SynodError `OUTPUT_FAILED` when the reader has closed the pipe. The error stops the caller from producing
 * more output.
 */
export async function outputDrained(): Promise<void> {
  const { stdout } = process;
  if (failure === undefined && stdout.writableNeedDrain) {
    await new Promise<void>((resolve) => {
      const done = (): void => {
        stdout.off('drain', done).off('error', done);
        resolve();
      };
      stdout.on('drain', done).on('error', done);
    });
  }
  if (failure !== undefined) throw new OutputError(failure);
}

/**
 * Waits until all output is written and returns the exit code of the process.
 *
 * @param exitCode - The exit code if all output was written.
 * @returns The exit code: 141 when the reader closed the pipe, which is not reported as an error.
 */
export async function finishOutput(exitCode: number): Promise<number> {
  for (const stream of [process.stdout, process.stderr])
    await new Promise<void>((resolve) => void stream.write('', () => resolve()));
  if (failure === undefined || !reportsErrors) return exitCode;
  if (isPipeClosed(failure)) return exitPipeClosed;
  process.stderr.write(`error the output cannot be written: ${failure.message}\n`);
  return exitOutputFailed;
}

/**
 * Returns whether an error only means that the reader of the output has closed the pipe.
 *
 * @param error - The caught error.
 */
export function isReaderGone(error: unknown): boolean {
  return error instanceof OutputError && isPipeClosed(error.cause);
}

function isPipeClosed(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'EPIPE';
}

function goesToFile(): boolean {
  try {
    // Without `bigint`, Node.js keeps the result in a buffer that `realpathSync` also reads. If the output is a pipe, the
    // next import would then not resolve symbolic links, and a package installed by pnpm would not find its dependencies.
    return fs.fstatSync(process.stdout.fd, { bigint: true }).isFile();
  } catch {
    return false;
  }
}
