#!/usr/bin/env node
/**
 * Entry point of the programs `synod` and `synod-etcd`: runs one command, and exits with that command's exit code. Both
 * programs share this file, because `npx @synod/cluster` works only if all `bin` entries name the same file.
 */
import { isSynodError } from '@synod/core';
import { startTracing, tracing } from './api/process-tracing.js';
import { finishOutput, isReaderGone, printError, watchOutput } from './commands/terminal.js';
import { isFlagOfEtcd } from './config/flags.js';
import { exitCodeOf, exitOk, exitUsage } from './exit-codes.js';

watchOutput();
// Exits explicitly, because sockets that are still closing would delay the end of a completed command.
process.exit(await finishOutput(await run()));

/** `synod node` and `synod etcd` have their own flag syntax, and start without loading the other commands. */
async function run(): Promise<number> {
  const [, program = '', ...args] = process.argv;
  // With pnpm and on Windows, a wrapper script hides the name `synod-etcd`, so also check for a leading etcd flag.
  const isEtcd = program.endsWith('etcd') || isFlagOfEtcd(args[0] ?? '');
  const [command, ...flags] = isEtcd ? ['etcd', ...args] : args;
  try {
    await startTracing(command);
    if (command !== 'node' && command !== 'etcd')
      return await (await import('./commands/program.js')).runProgram();
    await (await import('./commands/node.js')).runNodeCommand(command, flags);
    return exitOk;
  } catch (error) {
    if (!isReaderGone(error)) printError(error);
    return isSynodError(error) && error.code === 'INVALID_ARGUMENT' ? exitUsage : exitCodeOf(error);
  } finally {
    await tracing()?.close();
  }
}
