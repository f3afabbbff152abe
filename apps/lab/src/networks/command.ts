/**
 * `npm run lab -- networks`: runs real clusters in partitioned and slow networks, and compares them with the
 * predictions of the simulator.
 */
import { spawn } from 'node:child_process';
import { Command, Option } from 'commander';
import { parseCount } from '../flags.js';
import { head, nodeCount, runCheck } from './check.js';
import { Namespaces } from './namespaces.js';
import { type Network, nodeIds } from './network.js';
import { readPredictions, type Situation } from './prediction.js';
import { ProxiedNetwork } from './proxied-network.js';
import { RoutedNetwork } from './routed-network.js';

interface Flags {
  readonly engine: 'raft' | 'paxos' | 'both';
  readonly network: 'namespaces' | 'proxies' | 'any';
  readonly rounds: number;
  readonly only?: readonly string[];
  readonly latency: boolean;
  readonly inside?: number;
}

const ids = nodeIds(nodeCount);

/** The subcommand `networks`. */
export const command = new Command('networks')
  .description(
    'Runs clusters of five real nodes in partitioned and slow networks, and compares their behaviour with the predictions of the simulator.',
  )
  .addOption(
    new Option('--engine <name>', 'engine to test').choices(['raft', 'paxos', 'both']).default('both'),
  )
  .addOption(
    new Option(
      '--network <kind>',
      'network namespaces require Linux, root and the command ip; "any" uses them if possible',
    )
      .choices(['namespaces', 'proxies', 'any'])
      .default('any'),
  )
  .option('--rounds <count>', 'number of trials for each network; the median is reported', parseCount, 1)
  .option('--only <names>', 'comma-separated names of networks to test', (text) => text.split(','))
  .option('--no-latency', 'skips slow networks')
  .addOption(new Option('--inside <run>').argParser(Number).hideHelp())
  .addHelpText(
    'after',
    '\nExit code 1: a result differs from the prediction, or an acknowledged write was lost.\n\nExample:\n  $ npm run lab -- networks --engine raft --only "leader isolated,quorum loss" --rounds 3',
  )
  .action(async (flags: Flags) => {
    process.exitCode = await run(flags);
  });

async function run(flags: Flags): Promise<number> {
  if (flags.inside !== undefined) {
    const namespaces = new Namespaces(flags.inside, ids);
    return await check(flags, async () => new RoutedNetwork(namespaces, ids));
  }
  if (flags.network === 'proxies') return await check(flags, async () => await ProxiedNetwork.open(ids));
  const reason = await Namespaces.reasonUnavailable();
  if (reason === undefined) return await runInNamespaces();
  if (flags.network === 'any') {
    process.stderr.write(`no network namespaces: ${reason}; using proxies instead\n`);
    return await check(flags, async () => await ProxiedNetwork.open(ids));
  }
  process.stderr.write(`no network namespaces: ${reason}\n`);
  return 1;
}

/** Creates the namespaces, and runs this program again inside the router's namespace. */
async function runInNamespaces(): Promise<number> {
  const namespaces = new Namespaces(process.pid, ids);
  await namespaces.remove();
  try {
    await namespaces.make();
    const inner = [process.execPath, ...process.argv.slice(1), '--inside', String(process.pid)];
    const child = spawn('ip', ['netns', 'exec', namespaces.router, ...inner], { stdio: 'inherit' });
    // Ctrl-C also reaches the inner program, which then stops its nodes. The namespaces are removed after that program
    // has exited.
    const forward = (signal: NodeJS.Signals): void => void child.kill(signal);
    process.on('SIGTERM', forward);
    process.on('SIGINT', () => {});
    return await new Promise<number>((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code) => resolve(code ?? 1));
    });
  } finally {
    await namespaces.remove();
  }
}

async function check(flags: Flags, openNetwork: () => Promise<Network>): Promise<number> {
  const predictions = readPredictions();
  const situations = predictions.situations.filter(({ name }) => flags.only?.includes(name) ?? true);
  rejectUnknownNetworks(flags, predictions.situations);
  const print = (line: string): void => void process.stdout.write(`${line}\n`);
  print(head);
  const wrong: string[] = [];
  for (const engine of flags.engine === 'both' ? ['raft', 'paxos'] : [flags.engine]) {
    const latencies = flags.latency ? predictions.latencies : [];
    wrong.push(
      ...(await runCheck({ engine, openNetwork, situations, latencies, rounds: flags.rounds, print })),
    );
  }
  for (const mismatch of wrong) process.stderr.write(`${mismatch}\n`);
  if (wrong.length === 0) print('\nAll results are as predicted, and no acknowledged write was lost.');
  return wrong.length === 0 ? 0 : 1;
}

function rejectUnknownNetworks({ only = [] }: Flags, situations: readonly Situation[]): void {
  const names = situations.map(({ name }) => name);
  for (const name of only) {
    if (!names.includes(name))
      command.error(
        `--only: unknown network "${name}"; choose from ${names.map((each) => `"${each}"`).join(', ')}`,
        {
          exitCode: 2,
        },
      );
  }
}
