/** Command line options of `npm run sim`. */
import * as os from 'node:os';
import { type FaultKind, faultKinds } from '@synod/simulator';
import { Command, InvalidArgumentError, Option } from 'commander';
import { oneOf, parseCount, parseSeeds } from '../flags.js';
import { type EngineName, engineNames } from './simulation-subject.js';
import type { StorageName } from './wal-subject.js';

/** The parsed command line. */
export interface Flags {
  readonly engine: EngineName;
  readonly storage: StorageName;
  readonly seeds: readonly [number, number];
  readonly ticks?: number;
  readonly virtualSeconds?: number;
  readonly faults: readonly FaultKind[];
  readonly nodes?: number;
  readonly workers: number;
  readonly json?: string;
  readonly markdown?: string;
  readonly ci?: boolean;
  readonly script?: string;
  readonly bug?: string;
  readonly bugs?: true | string;
  readonly hashes?: boolean;
  readonly record?: string;
}

/** Parses the command line. */
export function readFlags(argv: readonly string[]): Flags {
  const program = new Command('npm run sim --')
    .description('runs simulated clusters under random faults and checks all invariants')
    .option('--engine <name>', 'engine to run: raft or paxos', oneOf(engineNames), 'raft')
    .option(
      '--storage <name>',
      'model, or wal for the real log on simulated disks',
      oneOf(['model', 'wal']),
      'model',
    )
    .option('--seeds <first..last>', 'seeds to run', parseSeeds, [1, 100] as const)
    .option(
      '--ticks <count>',
      'length of each run in ticks of 50 ms; default: drawn from the seed',
      parseCount,
    )
    .option('--virtual-seconds <count>', 'runs seeds until their virtual time adds up to this', parseCount)
    .addOption(
      new Option('--faults <list>', `all, none, or a comma-separated list of: ${faultKinds.join(', ')}`)
        .argParser(parseFaults)
        .default(faultKinds, 'all'),
    )
    .option('--nodes <count>', 'number of nodes; default: 3 or 5, drawn from the seed', parseCount)
    .option(
      '--workers <count>',
      'number of seeds that run concurrently',
      parseCount,
      os.availableParallelism(),
    )
    .option('--json <file>', 'writes the summary to a JSON file')
    .option('--ci', 'fails if a rare situation was never reached; implied by --virtual-seconds')
    .option('--script <json>', 'runs one script, given as JSON or as a file')
    .option('--bug <name>', 'plants a bug; use it with --seeds or --script')
    .option(
      '--bugs [names]',
      'searches for all planted bugs, or those named, and prints how long each search took',
    )
    .option('--markdown <file>', 'writes the table of --bugs to a Markdown file')
    .option('--runtime', 'simulates the production runtime instead of the engine alone; see --runtime --help')
    .option('--explore', 'explores all states of a small cluster instead; see --explore --help')
    .option('--hashes', 'prints one hash for each seed over all events, to compare machines')
    .option(
      '--record <file>',
      'runs --script or the first seed, and records the inputs of all engines for synod replay',
    );
  program.parse(argv, { from: 'user' });
  return program.opts<Flags>();
}

function parseFaults(text: string): readonly FaultKind[] {
  if (text === 'all') return faultKinds;
  if (text === 'none') return [];
  const names = text.split(',');
  const unknown = names.find((name) => !faultKinds.some((kind) => kind === name));
  if (unknown !== undefined)
    throw new InvalidArgumentError(`Unknown fault ${unknown}; choose from ${faultKinds.join(', ')}.`);
  return faultKinds.filter((kind) => names.includes(kind));
}
