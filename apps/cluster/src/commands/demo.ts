/** `synod demo`: starts a cluster, writes a first key and reads it back, and starts workers that use the store. */
import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvariantViolation } from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import { formatTerm } from '@synod/node';
import { formatAmount } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import { RestClient } from '../api/rest-client.js';
import type { WorkersDocument } from '../api/rest-documents.js';
import type { DemoWorkers } from '../local/demo-workers.js';
import type { ClusterFlags, LocalCluster } from '../local/local-cluster.js';
import { shutdownRequested } from './shutdown-signal.js';
import { failure, paintFor, printLine } from './terminal.js';
import { addClusterFlags, startCluster, waitForLeader } from './up.js';

interface DemoFlags extends ClusterFlags {
  readonly smoke?: boolean;
}

const workersTimeoutMs = 60_000;

/** Adds the command. */
export function addDemoCommand(program: Command): void {
  addClusterFlags(
    program
      .command('demo')
      .description('run a demo cluster with fault injection and recording enabled, and workers that use it'),
  )
    .option('--workers <n>', 'number of workers that register, elect a leader and get requests, 0 to 9', '3')
    .option('--smoke', 'check the store, kill the leading worker, check that another takes over, and exit')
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
      const result = await Promise.race([show(cluster, flags.smoke === true), requested]);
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

async function show(cluster: LocalCluster, isSmoke: boolean): Promise<'shown'> {
  await showStore(cluster);
  if (cluster.workers === undefined) return 'shown';
  const before = await showWorkers(cluster.workers);
  if (isSmoke && cluster.workers.processes.size > 1) await showFailover(cluster.workers, before);
  return 'shown';
}

async function showStore(cluster: LocalCluster): Promise<void> {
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
  } finally {
    client.close();
  }
}

async function showWorkers(workers: DemoWorkers): Promise<WorkersDocument> {
  printLine(`starting ${formatAmount(workers.processes.size, 'worker')}, each in its own process`);
  workers.start();
  const document = await waitForWorkers(
    workers,
    'register, elect a leader and answer requests',
    ({ leader, workers: all }) =>
      leader !== undefined && all.every(({ addresses, requests }) => addresses.length > 0 && requests > 0),
  );
  printWorkers(document);
  return document;
}

/** Kills the worker that holds the job, and checks that the election, the registry and the balancer react. */
async function showFailover(workers: DemoWorkers, before: WorkersDocument): Promise<void> {
  const { leader: old, failures } = before;
  invariant(old !== undefined, 'the workers must have a leader');
  await workers.processes.get(old.id)?.kill();
  printLine(`${paintFor(process.stdout).red('killed')}   ${old.id}`);
  const after = await waitForWorkers(
    workers,
    `replace ${old.id}`,
    ({ leader = old, workers: all }) =>
      leader.id !== old.id && all.every(({ id, addresses }) => (addresses.length === 0) === (id === old.id)),
  );
  invariant((after.leader?.token ?? 0) > old.token, 'a new leader must get a larger token');
  printWorkers(after);
  printLine(`         ${formatAmount(after.failures - failures, 'request')} failed meanwhile`);
}

async function waitForWorkers(
  workers: DemoWorkers,
  goal: string,
  isReached: (document: WorkersDocument) => boolean,
): Promise<WorkersDocument> {
  for (const endMs = performance.now() + workersTimeoutMs; performance.now() < endMs; await sleep(20)) {
    const document = workers.document();
    if (isReached(document)) return document;
  }
  const advice = 'use --verbose to see their output, or --workers 0 to run without them';
  throw failure('TIMED_OUT', `the workers did not ${goal} within ${workersTimeoutMs / 1000} s: ${advice}`);
}

function printWorkers({ service, election, workers, leader }: WorkersDocument): void {
  const paint = paintFor(process.stdout);
  const listed = workers.filter(({ addresses }) => addresses.length > 0);
  printLine(
    `${paint.green('listed')}   ${listed.map(({ id }) => id).join(', ')} as instances of "${service}"`,
  );
  printLine(
    `${paint.green('elected')}  ${leader?.id} runs the job "${election}" with token ${leader?.token}`,
  );
  printLine(
    `${paint.green('balanced')} recent requests: ${listed.map(({ id, requests }) => `${requests} to ${id}`).join(', ')}`,
  );
}

function printUsage({ gateway, identity, workers }: LocalCluster, data: string | undefined): void {
  const paint = paintFor(process.stdout);
  const [first = 'n1'] = identity.nodes;
  printLine();
  printLine(`  dashboard  ${paint.bold(gateway.url)}`);
  printLine(`  write      curl -X PUT --data-binary green ${gateway.url}/v1/kv/color`);
  printLine(`  read       curl ${gateway.url}/v1/kv/color`);
  printLine(
    `  kill       curl -X POST ${gateway.url}/v1/faults/${first}/kill    ${paint.dim(`(and …/restart${workers === undefined ? '' : '; also for w1'})`)}`,
  );
  if (data === undefined) printLine(paint.dim('  the data is temporary; use --data DIR to keep it'));
  printLine(paint.dim('Ctrl-C stops everything.'));
}
