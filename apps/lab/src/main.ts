/**
 * `npm run lab -- NAME`: benchmarks, simulations and checks that take too long for tests. Each has its own folder here.
 */
import { type Command, InvalidArgumentError } from 'commander';

interface Subcommand {
  /** One-line description for the list. */
  readonly summary: string;
  /** Imports the subcommand on demand. It exports a `command`, or a function `run` that parses the flags itself. */
  readonly load: () => Promise<{ readonly command: Command } | { readonly run: Run }>;
}

/** Runs a subcommand with its command line flags and returns the exit code. */
type Run = (flags: readonly string[]) => Promise<number>;

const subcommands: Readonly<Record<string, Subcommand>> = {
  attacks: {
    summary: 'attack the ports of a live cluster while a client writes to it',
    load: () => import('./attacks/command.js'),
  },
  bench: {
    summary: 'measure engines and clusters, and compare packages with their peers (also: npm run bench)',
    load: () => import('./bench/command.js'),
  },
  costs: {
    summary: 'search for the input that costs a node the most memory and CPU time for each byte',
    load: () => import('./costs/command.js'),
  },
  etcd: {
    summary: 'compare the throughput, memory and failover of "synod etcd" with those of etcd',
    load: () => import('./etcd/command.js'),
  },
  figures: {
    summary: 'write the results of "npm run bench" into the guide "Benchmarks"',
    load: () => import('./figures/command.js'),
  },
  histories: {
    summary: 'check recorded client histories for linearizability (also: npm run histories)',
    load: () => import('./histories/command.js'),
  },
  simulate: {
    summary: 'run simulated clusters under faults and check all invariants (also: npm run sim)',
    load: () => import('./simulate/command.js'),
  },
  steps: {
    summary: "search for the request to etcd's API that blocks a node for the longest time",
    load: () => import('./steps/command.js'),
  },
};

const [name = '--help', ...flags] = process.argv.slice(2);
const subcommand = Object.hasOwn(subcommands, name) ? subcommands[name] : undefined;
if (subcommand === undefined) {
  const wantsHelp = name === '--help' || name === '-h' || name === 'help';
  const list = Object.entries(subcommands).map(([each, { summary }]) => `  ${each.padEnd(12)}${summary}\n`);
  const text = `Usage: npm run lab -- NAME [options]\n\n${list.join('')}\nFor the options of a subcommand: npm run lab -- bench --help\n`;
  if (wantsHelp) process.stdout.write(text);
  else process.stderr.write(`Unknown subcommand: ${name}\n\n${text}`);
  process.exitCode = wantsHelp ? 0 : 2;
} else {
  const loaded = await subcommand.load();
  if ('run' in loaded) {
    process.exitCode = await loaded.run(flags).catch(reportWrongFlag);
  } else {
    loaded.command.name(`npm run lab -- ${name}`);
    await loaded.command.parseAsync(flags, { from: 'user' });
  }
}

/** Prints the error about a flag without its stack, and returns the exit code. Throws any other error again. */
function reportWrongFlag(error: unknown): number {
  if (!(error instanceof InvalidArgumentError)) throw error;
  process.stderr.write(`error: ${error.message}\n`);
  return 2;
}
