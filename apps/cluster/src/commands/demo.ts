/** `synod demo`: runs a whole cluster on this machine, writes a first key, and starts workers that use the store. */
import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvariantViolation } from '@synod/core';
import { describeThrown, invariant, shellWord } from '@synod/core/toolkit';
import type { LogDocument, NodeStatusDocument } from '@synod/telemetry';
import { formatAmount, noticeInLine } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import { RestClient } from '../api/rest-client.js';
import type { ResultsDocument, WorkersDocument } from '../api/rest-documents.js';
import { addSettingFlags, settingOption } from '../config/shared-flags.js';
import { exitCodes, exitUsage } from '../exit-codes.js';
import { strategyNames } from '../gateway/node-balancer.js';
import type { NodeDirectory } from '../gateway/node-directory.js';
import type { DemoWorkers } from '../local/demo-workers.js';
import {
  type ClusterFlags,
  type LocalCluster,
  portDefault,
  sharedSettings,
  startLocalCluster,
} from '../local/local-cluster.js';
import type { NodeOutput } from '../local/node-process.js';
import { formatTerm } from './format-term.js';
import { shutdownRequested } from './shutdown-signal.js';
import { failure, paint, paintFor, printLine, printMessage, printNotices } from './terminal.js';

interface DemoFlags extends Omit<ClusterFlags, 'data'> {
  readonly data?: string;
  readonly bare?: boolean;
  readonly smoke?: boolean;
}

/** Called for a non-fatal startup problem, such as a slow election. The demo continues unless this callback throws. */
type OnDelay = (error: unknown) => void;

const leaderTimeoutMs = 20_000;
const fenceTimeoutMs = 5_000;
const workersTimeoutMs = 60_000;

/** Adds the command. */
export function addDemoCommand(program: Command): void {
  const command = program
    .command('demo')
    .description('run a whole cluster on this machine, with its dashboard')
    .addOption(settingOption('engine', 'consensus protocol: raft or paxos (default: raft)'))
    .option('--nodes <n>', 'number of nodes, 1 to 9 (default: 3)')
    .option('--workers <n>', 'number of workers, 0 to 9 (default: 3)')
    .option('--port <n>', `port of the dashboard, 0 for any (default: ${portDefault}, or the next free one)`)
    .option('--data <dir>', 'keep the data there, and continue with it (default: temporary data)')
    .option('--smoke', 'check the store, failover and delivery, and exit')
    .optionsGroup('More options:')
    .option('--bare', 'run only nodes and gateway: no first key, workers, recording or fault injection')
    .option('--allow-faults', 'let synod fault and the dashboard inject faults, also with --bare')
    .option('--host <host>', 'address that the gateway listens on', '127.0.0.1')
    .option('--strategy <name>', `how the gateway balances reads: ${strategyNames()}`, 'adaptive')
    .option('--verbose', 'print the complete output of all nodes')
    .optionsGroup('Settings of the nodes:');
  const settings = sharedSettings.filter((name) => name !== 'engine');
  addSettingFlags(command, settings).addHelpText('after', help).action(runDemo);
}

const help = `
Each node is a process. The demo writes the key "greeting" and reads it back. Its workers register as a service, elect a
leader, run a cron job, share mailboxes and answer requests, whose results they send over UDP. All nodes record their
steps, and you can inject faults. For your own data, use --bare.

The settings of the store in "synod node --help", such as --quota-bytes, are passed on to the nodes. In the
names of certificates and tokens, {id} is replaced by the id of a node, or by gateway.

Example:
  $ synod demo --engine paxos --nodes 5
  $ synod demo --bare --data ./synod-data
  $ synod put colour green        (in another terminal)

Ctrl-C stops everything. Start again with the same --data to continue, with the same number of nodes.`;

async function runDemo(flags: DemoFlags): Promise<void> {
  const requested = shutdownRequested();
  const data = flags.data ?? (await fs.mkdtemp(path.join(os.tmpdir(), 'synod-demo-')));
  const extras = flags.bare
    ? {}
    : { workers: '3', allowFaults: true, record: path.join(data, '.recordings') };
  const all = { ...extras, ...flags, data };
  try {
    const cluster = await startLocalCluster(all, {
      nodes: outputOf('node', flags),
      workers: outputOf('worker', flags),
    });
    printNotices(cluster.gateway.events, 'gateway');
    let isStopping = false;
    const onDelay: OnDelay = (error) => {
      if (flags.smoke || isStopping || error instanceof InvariantViolation) throw error;
      printMessage(describeThrown(error));
      printMessage(`The demo continues at ${cluster.gateway.url}`);
    };
    try {
      await Promise.race([show(cluster, flags, onDelay), requested]);
      if (!flags.smoke) await requested;
    } finally {
      isStopping = true;
      await cluster.stop();
    }
  } finally {
    if (flags.data === undefined) await fs.rm(data, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** Prints the notices and unexpected exits of one kind of process, or with `--verbose` all its output. */
function outputOf(kind: 'node' | 'worker', flags: DemoFlags): NodeOutput {
  const { dim, red } = paintFor(process.stderr);
  return {
    onLine: (id, line) => {
      const shown = flags.verbose ? line : noticeInLine(line);
      if (shown !== undefined) printMessage(`${dim(`[${id}]`)} ${shown}`);
    },
    onUnexpectedExit: (id, { message, code }) => {
      const ended = code === undefined ? '' : ` with exit code ${code}`;
      printMessage(`${red(`${kind} ${id} ended${ended}`)}: ${message}`);
    },
  };
}

async function show(cluster: LocalCluster, flags: DemoFlags, onDelay: OnDelay): Promise<void> {
  const { bare, smoke } = flags;
  const { identity, gateway, workers } = cluster;
  printLine(
    `starting ${formatAmount(identity.nodes.length, 'node')} of ${identity.cluster}, each in its own process (${identity.nodes.join(', ')})`,
  );
  const leader = await waitForLeader(cluster, onDelay);
  printStep('elected', `${leader} is leader in ${formatTerm(identity.engine, gateway.directory.term)}`);
  if (smoke || !bare) await showStore(cluster).catch(onDelay);
  if (workers !== undefined) startWorkers(workers);
  if (!smoke) printUsage(cluster, flags);
  if (workers === undefined) return;
  await waitForWorkers(workers, 'register', areRegistered).catch(onDelay);
  if (!smoke) return;
  const before = await waitForWorkers(
    workers,
    'elect a leader, run their jobs and answer requests',
    areWorking,
  );
  printWorkers(before);
  if (workers.all.size > 1) await showFailover(workers, before);
  await showDelivery(workers);
}

/**
 * Waits until the cluster has a leader. Each time the wait times out, calls `onDelay` and then waits again.
 *
 * @throws SynodError `NO_LEADER` when too few nodes are left to elect a leader.
 */
async function waitForLeader(cluster: LocalCluster, onDelay: OnDelay): Promise<string> {
  const { directory } = cluster.gateway;
  let startMs = performance.now();
  let deadline = startMs + leaderTimeoutMs;
  for (;;) {
    // Extend the deadline while nodes are starting: on a busy machine, that can take longer than the election.
    const isStarting = [...cluster.processes.values()].some((node) => node.document().state === 'starting');
    if (isStarting) deadline = Math.min(performance.now(), startMs + 2 * leaderTimeoutMs) + leaderTimeoutMs;
    const leader = directory.leader();
    if (leader?.healthy) return leader.id;
    const ended = [...cluster.processes.values()].filter((node) => !node.isAlive);
    if (ended.length * 2 >= cluster.processes.size)
      throw tooFewNodes(ended.map((node) => node.document().exit?.code));
    if (performance.now() > deadline) {
      const reasons = directory
        .nodes()
        .map(({ id, reason, status }) => `${id}: ${reason ?? status?.engine?.explanation ?? 'running'}`);
      const message = `no leader within ${leaderTimeoutMs / 1_000} s (${reasons.join('; ')}): use --verbose to see the output of the nodes`;
      onDelay(failure('NO_LEADER', message));
      startMs = performance.now();
      deadline = startMs + leaderTimeoutMs;
    }
    await sleep(20);
  }
}

/**
 * Returns the error for a cluster in which too many nodes have exited. Its `code` is derived from their exit codes, so
 * that the demo exits with the code of the underlying problem, such as a port in use.
 */
function tooFewNodes(exits: readonly (number | undefined)[]): Error {
  const code = exits.includes(exitUsage)
    ? 'INVALID_ARGUMENT'
    : Object.keys(exitCodes).find((name) => exits.includes(exitCodes[name]));
  return failure(
    code ?? 'NO_LEADER',
    'too few nodes are running to elect a leader: the output above says why each node exited',
  );
}

async function showStore({ identity, gateway, clientSecurity }: LocalCluster): Promise<void> {
  const client = new RestClient(gateway.url, 15_000, clientSecurity);
  try {
    await waitForFence(client, gateway.directory);
    const value = Buffer.from(`hello from ${identity.cluster}`);
    const put = await client.put('greeting', value);
    printStep(
      'wrote',
      `greeting = ${JSON.stringify(value.toString())}  (revision ${put.document.revision}, committed by ${put.node})`,
    );
    const read = await client.get('greeting', 'linearizable');
    const { valueBase64, modRevision } = read.document;
    const back = Buffer.from(valueBase64, 'base64');
    if (!back.equals(value) || modRevision !== put.document.revision) {
      throw new InvariantViolation(
        `a linearizable read must return the value that was just written, not ${JSON.stringify(back.toString())}`,
      );
    }
    printStep(
      'read',
      `greeting = ${JSON.stringify(back.toString())}  (revision ${modRevision}, linearizable, answered by ${read.node})`,
    );
  } finally {
    client.close();
  }
}

/**
 * Waits until the leader has applied its first command, which is a fence (see `replicated-kv.ts`). A write that starts
 * earlier can be outdated by the fence and proposed again, so the dashboard's log would show it twice.
 */
async function waitForFence(client: RestClient, directory: NodeDirectory): Promise<void> {
  for (const endMs = performance.now() + fenceTimeoutMs; performance.now() < endMs; await sleep(20)) {
    const leader = directory.leader();
    // The wait only keeps the log tidy. If the cluster has a lasting fault, the write reports it.
    if (leader !== undefined && (await hasAppliedFence(client, leader.id).catch(() => false))) return;
  }
}

async function hasAppliedFence(client: RestClient, id: string): Promise<boolean> {
  const log = await client.request<LogDocument>('GET', `/v1/log?node=${id}`, 'entries');
  // The gateway's copy of the status may be out of date, and the first leader is sometimes replaced at once.
  const status = await client.request<NodeStatusDocument>('GET', `/v1/status?node=${id}`, 'state');
  const { engine } = status.document;
  if (engine?.role !== 'leader') return false;
  return log.document.entries.some(({ kind, term }) => kind === 'command' && term === engine.term);
}

function startWorkers(workers: DemoWorkers): void {
  printLine(`starting ${formatAmount(workers.all.size, 'worker')}, each in its own process`);
  workers.start();
}

/** Returns whether all workers are in the registry, except those that a visitor of the dashboard has killed. */
function areRegistered({ workers }: WorkersDocument): boolean {
  return workers.every(({ process, addresses }) => process.state === 'stopped' || addresses.length > 0);
}

function areWorking({ leader, runs, workers }: WorkersDocument): boolean {
  return (
    leader !== undefined &&
    runs > 0 &&
    workers.every(({ addresses, requests, parts }) => addresses.length > 0 && parts > 0 && requests > 0)
  );
}

/** Kills the leading worker, and checks that another is elected and that the killed one loses its work and address. */
async function showFailover(workers: DemoWorkers, before: WorkersDocument): Promise<void> {
  const { leader: old, failures } = before;
  invariant(old !== undefined, 'the workers must have a leader');
  await workers.all.get(old.id)?.process.kill();
  printStep('killed', old.id, 'red');
  const after = await waitForWorkers(
    workers,
    `replace ${old.id}`,
    ({ leader = old, workers: all }) =>
      leader.id !== old.id &&
      all.every(({ id, addresses, parts }) =>
        id === old.id ? addresses.length + parts === 0 : addresses.length > 0,
      ),
  );
  invariant((after.leader?.token ?? 0) > old.token, 'a new leader must get a larger token');
  printWorkers(after);
  printLine(`         ${formatAmount(after.failures - failures, 'request')} failed meanwhile`);
}

/** Drops and corrupts packets, and checks that every result of the running workers is still delivered once. */
async function showDelivery(workers: DemoWorkers): Promise<void> {
  workers.setFaults([
    { type: 'drop-results', nodes: [], amount: 30 },
    { type: 'corrupt-results', nodes: [], amount: 30 },
  ]);
  const during = await waitForWorkers(workers, 'send lost results again', (now) =>
    now.workers.some(({ results }) => results.dropped > 0 && results.corrupted > 0 && results.sentAgain > 0),
  );
  workers.setFaults([]);
  const due = during.workers.map(({ process, results }) =>
    process.state === 'running' ? results.delivered + results.waiting : 0,
  );
  const after = await waitForWorkers(workers, 'deliver their results', (now) =>
    now.workers.every(({ results }, at) => results.delivered >= (due[at] ?? 0)),
  );
  const total = (name: Exclude<keyof ResultsDocument, 'recent'>) =>
    after.workers.reduce((sum, { results }) => sum + results[name], 0);
  invariant(total('caught') === total('corrupted'), 'the checksums must catch every corrupted packet');
  invariant(total('misdelivered') === 0, 'each result must be delivered once and in order');
  printStep(
    'dropped',
    `${formatAmount(total('dropped'), 'UDP packet')}, and corrupted ${total('corrupted')}`,
    'red',
  );
  printStep(
    'received',
    `${formatAmount(total('delivered'), 'result')}, each once and in order  (${total('caught')} caught by checksum, ${total('sentAgain')} sent again)`,
  );
}

/** @throws SynodError `WORKER_FAILED` as soon as a worker has ended by itself, and `TIMED_OUT` after a minute. */
async function waitForWorkers(
  workers: DemoWorkers,
  goal: string,
  isReached: (document: WorkersDocument) => boolean,
): Promise<WorkersDocument> {
  const advice = 'use --verbose to see the output of the workers, or --workers 0 to run without them';
  for (const endMs = performance.now() + workersTimeoutMs; performance.now() < endMs; await sleep(20)) {
    for (const [id, worker] of workers.all)
      if (worker.process.hasFailed) throw failure('WORKER_FAILED', `the worker ${id} has failed: ${advice}`);
    const document = workers.document();
    if (isReached(document)) return document;
  }
  throw failure('TIMED_OUT', `the workers did not ${goal} within ${workersTimeoutMs / 1000} s: ${advice}`);
}

function printWorkers({ service, election, schedule, share, runs, workers, leader }: WorkersDocument): void {
  const listed = workers.filter(({ addresses }) => addresses.length > 0);
  printStep('listed', `${listed.map(({ id }) => id).join(', ')} as instances of "${service}"`);
  printStep('elected', `${leader?.id} is the "${election}" with token ${leader?.token}`);
  printStep('ran', `the cron job "${schedule}" ${formatAmount(runs, 'time')}`);
  printStep('shared', `${share}: ${listed.map(({ id, parts }) => `${parts} to ${id}`).join(', ')}`);
  printStep(
    'balanced',
    `recent requests: ${listed.map(({ id, requests }) => `${requests} to ${id}`).join(', ')}`,
  );
}

function printStep(verb: string, text: string, colour: 'green' | 'red' = 'green'): void {
  printLine(`${paint[colour](verb.padEnd(8))} ${text}`);
}

function printUsage(cluster: LocalCluster, { bare, allowFaults, data }: DemoFlags): void {
  printLine();
  printLine(`  dashboard  ${paint.bold(cluster.gateway.url)}`);
  if (bare) printAddresses(cluster, allowFaults === true);
  else printSuggestions(cluster);
  printLine();
  if (data === undefined) printLine(paint.dim('The data is temporary; use --data DIR to keep it.'));
  printLine(paint.dim('Ctrl-C stops everything.'));
}

function printAddresses({ gateway, identity, clientUrls }: LocalCluster, allowsFaults: boolean): void {
  for (const [id, url] of clientUrls) printLine(`  node ${id.padEnd(5)} ${url}`);
  const key = shellWord(`${gateway.url}/v1/kv/colour`);
  printLine(`  write      curl -X PUT --data-binary green ${key}`);
  printLine(`  read       curl ${key}`);
  if (!allowsFaults) return;
  const kill = `curl -X POST ${shellWord(`${gateway.url}/v1/faults/${identity.nodes[0]}/kill`)}`;
  printLine(`  kill       ${kill}    ${paint.dim('(and …/restart)')}`);
}

function printSuggestions({ workers }: LocalCluster): void {
  printLine();
  printLine('Open it in a browser, and try this:');
  printLine('  - Put a value, and see it on the card of each node.');
  printLine('  - Cut off the leader, watch the election, and put another value. Then reconnect the node.');
  if (workers === undefined) return;
  printLine("  - Change a worker's weight or slowness, or the strategy. The shares follow.");
  printLine('  - Drop or corrupt packets. Each result still arrives once and in order.');
}
