/** Entry point of the bundle for all commands other than `synod node` and `synod etcd`. */
import { runProgram } from './commands/program.js';
import { runAndExit } from './commands/run-and-exit.js';

/** Runs the command given on the command line, and exits the process when it has finished. */
export function runTool(command: string | undefined): Promise<never> {
  return runAndExit(command, runProgram);
}
