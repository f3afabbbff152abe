/** `npm run sim`: batches of seeds, replay of a script, and the search for planted bugs, for all simulations. */
import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import { deployFaultKinds } from '@synod/simulator/internal';
import { applicationFaultKinds } from '@synod/simulator/internal/applications';
import { faultKinds } from '@synod/testing/simulation';
import { Command, InvalidArgumentError, Option } from 'commander';
import { oneOf, parseCount, parseSeeds } from '../flags.js';
import { searchBugs } from './bugs/bug-search.js';
import { bugNamed } from './bugs/planted-bug.js';
import { exploreCommand } from './exploration/explore-single-decree.js';
import { allRuntimeFaults } from './runtime/runtime-simulation.js';
import { type BatchOptions, bugsFor, runBatch, simulationFor, withPlantedBug } from './seed-runner.js';
import {
  engineNames,
  type Outputs,
  type RunnableScript,
  type RunOptions,
  type Simulation,
} from './simulation.js';

interface Flags extends BatchOptions {
  readonly script?: string;
  readonly log?: string;
  readonly record?: string;
  readonly bugs?: true | string;
  readonly markdown?: string;
  readonly hashes?: boolean;
}

type GivenFlags = Omit<Flags, 'engine'> & Partial<Pick<Flags, 'engine'>>;

/** Flags that name a file or bug of a single engine. With any of them, the default is Raft instead of both engines. */
const flagsOfOneEngine = ['script', 'log', 'record', 'json', 'bug', 'bugs'] as const;

/** Runs the command with its flags. The exit code is 1 when a rule was violated, or a planted bug was not found. */
export async function run(argv: readonly string[]): Promise<number> {
  if (argv.includes('--explore')) return exploreCommand(argv);
  const { engine, ...flags } = readFlags(argv);
  if (engine !== undefined) return runOnEngine({ ...flags, engine });
  if (flagsOfOneEngine.some((name) => flags[name] !== undefined))
    return runOnEngine({ ...flags, engine: 'raft' });
  let code = 0;
  for (const each of engineNames) {
    console.log(`engine ${each}`);
    code = Math.max(code, await runOnEngine({ ...flags, engine: each }));
  }
  return code;
}

async function runOnEngine(flags: Flags): Promise<number> {
  if (flags.bugs !== undefined) {
    const all = bugsFor(flags);
    const bugs = flags.bugs === true ? all : flags.bugs.split(',').map((name) => bugNamed(name, all));
    return searchBugs(bugs, flags, flags.markdown);
  }
  if (flags.hashes === true) {
    for await (const line of traceHashes(...flags.seeds, flags)) console.log(line);
    return 0;
  }
  return (flags.script ?? flags.record ?? flags.log) === undefined ? runBatch(flags) : runOne(flags);
}

function readFlags(argv: readonly string[]): GivenFlags {
  const isRuntime = argv.includes('--runtime') || argv.includes('--node');
  const isApps = argv.includes('--apps');
  const isDeploys = argv.includes('--deploys');
  const ofNodes = isDeploys ? deployFaultKinds : isRuntime ? allRuntimeFaults : undefined;
  const kinds: readonly string[] = isApps ? applicationFaultKinds : (ofNodes ?? faultKinds);
  const program = new Command('npm run sim --')
    .description('runs simulated clusters under random faults and checks all rules')
    .option(
      '--runtime',
      'simulates real nodes with the log and the store instead of the engine alone; has its own --help',
    )
    .option('--node', "like --runtime, with etcd's keys and leases and the node's defaults")
    .option('--apps', 'simulates whole applications that use embed, connect and open; has its own --help')
    .option('--deploys', 'simulates real nodes whose lists of peers are changed node by node')
    .addOption(
      new Option(
        '--short-leaders',
        'simulates the engine alone, with short-lived leaders and few writes',
      ).conflicts(['runtime', 'node', 'apps', 'deploys', 'faults', 'nodes']),
    )
    .option('--explore', 'explores all states of single-decree Paxos instead; has its own --help')
    .option(
      '--engine <name>',
      'raft or paxos; default: both in turn, but raft with a script, an output file or planted bugs',
      oneOf(engineNames),
    )
    .addOption(
      new Option('--seeds <first..last>', 'seeds to run').argParser(parseSeeds).default([1, 100], '1..100'),
    )
    .option('--virtual-seconds <count>', 'runs seeds until their virtual time adds up to this', parseCount)
    .option(
      '--faults <list>',
      `all, none, or a comma-separated list of: ${kinds.join(', ')}`,
      faultsOf(kinds),
    )
    .option('--nodes <count>', 'number of founding members; default: drawn from the seed', parseCount)
    .option(
      '--workers <count>',
      'number of seeds that run concurrently',
      parseCount,
      os.availableParallelism(),
    )
    .option('--verbose', 'lists all faults and situations, and the whole script of a failure')
    .option('--json <file>', 'writes the summary to a JSON file')
    .option('--script <json>', 'runs one script, given as JSON or as a file')
    .option('--hashes', 'prints one hash for each seed over all events, to compare machines')
    .option('--bug <name>', 'plants a bug; use it with --seeds or --script')
    .option('--bugs [names]', 'searches for all planted bugs, or those named, and prints the time for each')
    .option('--markdown <file>', 'writes the table of --bugs to a Markdown file');
  if (isApps)
    program
      .option(
        '--product <name>',
        'store or machine; default: drawn from the seed',
        oneOf(['store', 'machine']),
      )
      .option('--log <file>', 'runs --script or the first seed, and logs all events to a file')
      .option('--record <file>', 'runs --script or the first seed, and records it for synod replay');
  else if (isDeploys || argv.includes('--short-leaders'))
    program.option('--log <file>', 'runs --script or the first seed, and logs all events to a file');
  else if (isRuntime)
    program
      .option('--misconfigured', 'also starts nodes with wrong members, disks and engines')
      .option('--transport', 'also runs the real WebSocket transport, on simulated sockets')
      .option('--duration <seconds>', 'virtual seconds with faults; default: 5 to 30', parseCount)
      .option('--log <file>', 'runs --script or the first seed, and logs all events to a file');
  else
    program
      .option('--ticks <count>', 'length of each run in ticks of 50 ms; default: 150 to 2000', parseCount)
      .option('--ci', 'fails if a rare situation was never reached; implied by --virtual-seconds')
      .option('--record <file>', 'runs --script or the first seed, and records it for synod replay');
  const { faults, ...flags } = program.parse(argv, { from: 'user' }).opts<GivenFlags>();
  return faults === undefined || faults === kinds ? flags : { ...flags, faults };
}

function faultsOf(kinds: readonly string[]): (text: string) => readonly string[] {
  return (text) => {
    if (text === 'all') return kinds;
    const names = text === 'none' ? [] : text.split(',');
    const unknown = names.find((name) => !kinds.includes(name));
    if (unknown === undefined) return names;
    throw new InvalidArgumentError(`Unknown fault ${unknown}; choose from ${kinds.join(', ')}.`);
  };
}

async function runOne(flags: Flags): Promise<number> {
  const { simulation, parts } = await withPlantedBug(flags);
  const { script: given, seeds, log, record } = flags;
  const script = given === undefined ? simulation.draw(seeds[0]) : await readScript(given, simulation);
  // The files are written afterwards, because a simulated process cannot do real I/O.
  const lines: string[] = [];
  const blocks: Uint8Array[] = [];
  const outputs: Outputs = {
    log: log === undefined ? undefined : (line) => lines.push(`${line}\n`),
    record: record === undefined ? undefined : (block) => blocks.push(block),
  };
  const { result, explanation } = await script.run(parts, outputs).finally(async () => {
    if (log !== undefined) await fs.writeFile(log, lines.join(''));
    if (record !== undefined) await fs.writeFile(record, blocks);
  });
  console.log(`${explanation}\ntrace hash ${result.traceHash}`);
  return result.rule === undefined ? 0 : 1;
}

async function readScript(given: string, simulation: Simulation): Promise<RunnableScript> {
  try {
    return simulation.parse(given.trimStart().startsWith('{') ? given : await fs.readFile(given, 'utf8'));
  } catch (error) {
    throw new InvalidArgumentError(`--script needs a script as JSON or as a file: ${String(error)}`);
  }
}

/**
 * Yields a line for each seed, with a hash over all events of its run. Equal hashes on two machines or two versions of
 * Node.js mean that the runs were identical.
 */
export async function* traceHashes(first: number, last: number, options: RunOptions): AsyncGenerator<string> {
  const simulation = simulationFor(options);
  for (let seed = first; seed <= last; seed++) {
    const { traceHash, events, rule } = (await simulation.draw(seed).run()).result;
    yield `seed ${seed}  ${traceHash}  ${events} events${rule === undefined ? '' : `  violated: ${rule}`}`;
  }
}
