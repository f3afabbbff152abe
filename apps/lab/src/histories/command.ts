/** `npm run histories -- DIR`: checks recorded histories for linearizability and prints the result of each. */
import { Command, InvalidArgumentError } from 'commander';
import { parseCount } from '../flags.js';
import { checkFiles } from './check-files.js';

interface Flags {
  readonly steps?: number;
  readonly seconds: number;
  readonly pictures?: string;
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
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    process.stderr.write(`${error.message}\n`);
    return false;
  });
  if (!allRead) process.exitCode = 1;
}

function parseSeconds(text: string): number {
  const seconds = Number(text);
  if (!(seconds > 0)) throw new InvalidArgumentError('It must be a number above 0.');
  return seconds;
}
