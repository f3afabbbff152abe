/** The wrapper around every command: it starts tracing, prints errors, and sets the exit code. */
import { isSynodError } from '@synod/core';
import { startTracing, tracing } from '../api/process-tracing.js';
import { exitCodeOf, exitUsage } from '../exit-codes.js';
import { finishOutput, isReaderGone, printError, watchOutput } from './terminal.js';

/**
 * Runs a command, and exits with the code that `run` returns. If `run` throws, the error determines the code. A failure
 * to write the output can override either code.
 */
export async function runAndExit(command: string | undefined, run: () => Promise<number>): Promise<never> {
  watchOutput();
  const code = await startTracing(command).then(run).catch(report);
  await tracing()?.close();
  // Exits explicitly, because sockets that are still closing would delay the end of a completed command.
  process.exit(await finishOutput(code));
}

function report(error: unknown): number {
  if (!isReaderGone(error)) printError(error);
  return isSynodError(error) && error.code === 'INVALID_ARGUMENT' ? exitUsage : exitCodeOf(error);
}
