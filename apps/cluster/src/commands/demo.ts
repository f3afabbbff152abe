/** `synod demo`: starts a demo cluster, writes a first key and reads it back. */
import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { InvariantViolation } from '@synod/core';
import { formatTerm } from '@synod/node';
import type { Command } from 'commander';
import { RestClient } from '../api/rest-client.js';
import type { ClusterFlags, LocalCluster } from '../local/local-cluster.js';
import { shutdownRequested } from './shutdown-signal.js';
import { paintFor, printLine } from './terminal.js';
import { addClusterFlags, startCluster, waitForLeader } from './up.js';

interface DemoFlags extends ClusterFlags {
  readonly smoke?: boolean;
}

/** Adds the command. */
export function addDemoCommand(program: Command): void {
  addClusterFlags(
    program
      .command('demo')
      .description('run a demo cluster with fault injection and recording enabled, and write a first key'),
  )
    .option('--smoke', 'exit after the first write and read')
    .addHelpText(
      'after',
      `
Example:
  $ synod demo --nodes 5

The data is in a temporary directory that is removed on exit, unless --data is set.`,
    )
    .action(runDemo);
}

async function runDemo(flags: DemoFlags): Promise<void> {
  const requested = shutdownRequested();
  const data = flags.data ?? (await fs.mkdtemp(path.join(os.tmpdir(), 'synod-demo-')));
  try {
    const record = flags.record ?? path.join(data, '.recordings');
    const cluster = await startCluster({ ...flags, record, data, allowFaults: true });
    try {
      const result = await Promise.race([show(cluster), requested]);
      if (result === undefined || flags.smoke === true) return;
      printUsage(cluster, flags.data);
      await requested;
    } finally {
      await cluster.stop();
    }
  } finally {
    if (flags.data === undefined) await fs.rm(data, { recursive: true, force: true });
  }
}

async function show(cluster: LocalCluster): Promise<'shown'> {
  const paint = paintFor(process.stdout);
  const { identity, gateway } = cluster;
  printLine(
    `starting ${identity.nodes.length} nodes, each in its own process (${identity.nodes.join(', ')})`,
  );
  const leader = await waitForLeader(cluster);
  printLine(
    `${paint.green('elected')}  ${leader} is leader in ${formatTerm(identity.engine, gateway.directory.term)}`,
  );
  const client = new RestClient(gateway.url, 15_000, cluster.clientSecurity);
  try {
    const key = Buffer.from('greeting');
    const value = Buffer.from(`hello from ${identity.cluster}`);
    const put = await client.put(key, value);
    printLine(
      `${paint.green('wrote')}    greeting = ${JSON.stringify(value.toString())}  (revision ${put.document.revision}, committed by ${put.node})`,
    );
    const read = await client.get(key, 'linearizable');
    const { valueBase64, modRevision } = read.document;
    const back = Buffer.from(valueBase64, 'base64');
    if (!back.equals(value) || modRevision !== put.document.revision) {
      throw new InvariantViolation(
        `a linearizable read must return the value that was just written, not ${JSON.stringify(back.toString())}`,
      );
    }
    printLine(
      `${paint.green('read')}     greeting = ${JSON.stringify(back.toString())}  (revision ${modRevision}, linearizable, answered by ${read.node})`,
    );
    return 'shown';
  } finally {
    client.close();
  }
}

function printUsage({ gateway, identity }: LocalCluster, data: string | undefined): void {
  const paint = paintFor(process.stdout);
  const [first = 'n1'] = identity.nodes;
  printLine();
  printLine(`  dashboard  ${paint.bold(gateway.url)}`);
  printLine(`  write      curl -X PUT --data-binary green ${gateway.url}/v1/kv/color`);
  printLine(`  read       curl ${gateway.url}/v1/kv/color`);
  printLine(
    `  kill       curl -X POST ${gateway.url}/v1/faults/${first}/kill    ${paint.dim('(and …/restart)')}`,
  );
  if (data === undefined) printLine(paint.dim('  the data is temporary; use --data DIR to keep it'));
  printLine(paint.dim('Ctrl-C stops all nodes.'));
}
