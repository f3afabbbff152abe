/** `npm run lab -- etcd`: compares `synod etcd` with etcd, through etcd's own client. */
import { writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { describeThrown } from '@synod/core/toolkit';
import { serverKinds } from '@synod/etcd-tests';
import { cleanUp, runCommand, temporaryDirectory } from '@synod/testing/internal/processes';
import { Command } from 'commander';
import { parseCount, someOf } from '../flags.js';
import { buildLoadProgram } from './load.js';
import {
  Comparison,
  measureGrowth,
  measureKeys,
  measureLeases,
  measureLocks,
  measureSpeed,
  type SpeedOptions,
  speedParts,
} from './measurements.js';

interface Flags extends SpeedOptions {
  readonly keys: number;
  readonly out?: string;
}

const requirements =
  'This needs Linux, etcd, Go and the Go client of etcd. On Debian 12: apt-get install etcd-server golang-go golang-etcd-server-dev';

/** The subcommand `etcd`. */
export const command: Command = new Command('etcd')
  .description(
    'Compares "synod etcd" with etcd: three nodes, durable writes, values of 256 bytes, default settings.',
  )
  .option(
    '--only <list>',
    'measurements; "locks", "growth", "keys" and "leases" also exist and take minutes',
    someOf([...speedParts, 'locks', 'growth', 'keys', 'leases']),
    speedParts,
  )
  .option('--servers <list>', 'servers to measure', someOf(serverKinds), serverKinds)
  .option('--etcd <program>', 'the etcd to compare with', 'etcd')
  .option('--data <dir>', 'directory for durable data, on the disk to measure', tmpdir())
  .option('--rounds <count>', 'number of rounds, of which the median is shown', parseCount, 5)
  .option('--leader-only', 'sends requests only to the leader instead of to all nodes')
  .option('--keys <count>', 'number of keys in the measurements "growth" and "keys"', parseCount, 2_000_000)
  .option('--out <file>', 'also writes the table to a file')
  .addHelpText('after', `\n${requirements}\n\nExample:\n  $ npm run lab -- etcd --only put-64,get`)
  .action(run);

async function run(flags: Flags): Promise<void> {
  const { servers, only, etcd, out } = flags;
  const [version] = await Promise.all([runCommand(etcd, '--version'), buildLoadProgram()]).catch(
    (error: unknown) => command.error(`${describeThrown(error)}\n${requirements}`, { exitCode: 2 }),
  );
  const results = new Comparison();
  const measure = async (part: (options: Flags, results: Comparison) => Promise<void>) =>
    part({ ...flags, data: await temporaryDirectory('etcd', flags.data) }, results).finally(cleanUp);
  const forEachServer = { growth: measureGrowth, keys: measureKeys, leases: measureLeases };
  try {
    if (speedParts.some((part) => only.includes(part))) await measure(measureSpeed);
    if (only.includes('locks')) await measure(measureLocks);
    for (const [name, part] of Object.entries(forEachServer))
      if (only.includes(name)) for (const kind of servers) await measure((...given) => part(kind, ...given));
  } finally {
    process.stdout.write(`${results}\n`);
  }
  if (out !== undefined) await writeFile(out, `${describeRun(version)}\n\n${results}\n`);
}

function describeRun(etcdVersionOutput: string): string {
  const day = new Date().toISOString().slice(0, 10);
  const args = process.argv
    .slice(2)
    .join(' ')
    .replace(/ --out[ =]\S+/, '');
  return (
    `Measured on ${day} by \`npm run lab -- ${args}\`, with etcd ${/[\d.]+/.exec(etcdVersionOutput)} and Node ${process.versions.node}. ` +
    `Servers and clients share ${availableParallelism()} cores.`
  );
}
