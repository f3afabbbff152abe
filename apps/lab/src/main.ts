/**
 * `npm run lab -- NAME`: experiments, benchmarks and checks that take too long for tests. Each has its own folder here.
 */
import type { Command } from 'commander';

interface Experiment {
  /** One-line description for the list. */
  readonly summary: string;
  /** Loads the command, or a function that parses the flags itself. Loads only the dependencies of this experiment. */
  readonly load: () => Promise<{ readonly command: Command } | { readonly run: Run }>;
}

/** Runs an experiment with its command line flags and returns the exit code. */
type Run = (flags: readonly string[]) => Promise<number>;

const experiments: Readonly<Record<string, Experiment>> = {
  attacks: {
    summary: 'attack the ports of a live cluster while a client writes to it',
    load: () => import('./attacks/command.js'),
  },
  bench: {
    summary: 'measure engine, log, transport, cluster and load balancer, compared with other packages',
    load: () => import('./bench/command.js'),
  },
  checksums: {
    summary: 'count the errors that each checksum misses, and measure its speed',
    load: () => import('./checksums/command.js'),
  },
  detection: {
    summary: 'compare the detection times and false positives of failure detectors',
    load: () => import('./detection/command.js'),
  },
  elections: {
    summary: 'repeat the election experiment of the Raft paper (figure 16)',
    load: () => import('./elections/command.js'),
  },
  etcd: {
    summary: 'compare the throughput, memory and failover of "synod etcd" with those of etcd',
    load: () => import('./etcd/command.js'),
  },
  goodput: {
    summary: 'measure reliable delivery over a lossy link, and compare it with theory',
    load: () => import('./goodput/command.js'),
  },
  histories: {
    summary: 'check recorded client histories for linearizability',
    load: () => import('./histories/command.js'),
  },
  networks: {
    summary: 'partition the network of real clusters, and compare the results with the simulator',
    load: () => import('./networks/command.js'),
  },
  overhead: {
    summary: 'compare the throughput of a cluster with metrics and recorder on and off',
    load: () => import('./overhead/command.js'),
  },
  queueing: {
    summary: 'compare load balancing strategies in simulated queues',
    load: () => import('./queueing/command.js'),
  },
  simulate: {
    summary: 'run simulated clusters under faults and check all invariants (also: npm run sim)',
    load: () => import('./simulate/command.js'),
  },
  store: {
    summary: 'measure the key-value state machine with millions of keys, in memory or in LMDB',
    load: () => import('./store/command.js'),
  },
};

const [name = '--help', ...flags] = process.argv.slice(2);
const experiment = Object.hasOwn(experiments, name) ? experiments[name] : undefined;
if (experiment === undefined) {
  const wantsHelp = name === '--help' || name === '-h' || name === 'help';
  const list = Object.entries(experiments).map(([each, { summary }]) => `  ${each.padEnd(12)}${summary}\n`);
  const text = `Usage: npm run lab -- NAME [options]\n\n${list.join('')}\nFor the options of an experiment: npm run lab -- elections --help\n`;
  if (wantsHelp) process.stdout.write(text);
  else process.stderr.write(`Unknown experiment: ${name}\n\n${text}`);
  process.exitCode = wantsHelp ? 0 : 2;
} else {
  const loaded = await experiment.load();
  if ('run' in loaded) {
    process.exitCode = await loaded.run(flags);
  } else {
    loaded.command.name(`npm run lab -- ${name}`);
    await loaded.command.parseAsync(flags, { from: 'user' });
  }
}
