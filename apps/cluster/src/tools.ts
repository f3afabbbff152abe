/** The bundle of all commands that do not run a node. */
import { runProgram } from './commands/program.js';
import { runAndExit } from './commands/run-and-exit.js';

/** Runs the command of the command line, and ends the process with it. */
export function runTool(command: string | undefined): Promise<never> {
  return runAndExit(command, runProgram);
}
