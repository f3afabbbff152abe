/** `synod up`: runs a whole cluster on this machine, in the foreground. */

import { setTimeout as sleep } from 'node:timers/promises';
import { noticeInLine } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import { addClientPortFlags, addEngineFlags, addPeerSecurityFlags } from '../config/shared-flags.js';
import { exitCodes } from '../exit-codes.js';
import { strategyNames } from '../gateway/node-balancer.js';
import {
  type ClusterFlags,
  type LocalCluster,
  portDefault,
  startLocalCluster,
} from '../local/local-cluster.js';
import { shutdownRequested } from './shutdown-signal.js';
import { failure, paintFor, printLine, printNotices } from './terminal.js';

const leaderTimeoutMs = 20_000;

/** Adds the command. */
export function addUpCommand(program: Command): void {
  addClusterFlags(program.command('up').description('run a whole cluster on this machine'))
    .option('--allow-faults', 'allow synod fault and the dashboard to inject faults, for experiments')
    .addHelpText(
      'after',
      `
Example:
  $ synod up --nodes 3 --data ./synod-data
  $ synod put color green        (in another terminal)

Ctrl-C stops all nodes. Start again with the same --data to continue.`,
    )
    .action(runUp);
}

/** Adds the options that `up` and `demo` share. */
export function addClusterFlags(command: Command): Command {
  const secured = addPeerSecurityFlags(addClientPortFlags(command)).option(
    '--cacert <file>',
    'certificate authorities of the nodes, for the gateway; in all file names, {id} is replaced by the node id or by gateway',
  );
  return addEngineFlags(
    secured
      .option(
        '--nodes <n>',
        'number of nodes, 1 to 9 (default: the number in --data, or 3 for a new cluster)',
      )
      .option('--data <dir>', 'directory of the cluster')
      .option('--host <host>', 'address that the gateway listens on', '127.0.0.1')
      .option('--port <n>', `port of the gateway, 0 for any (default: ${portDefault}, or the next free port)`)
      .option('--strategy <name>', `load balancing strategy for reads: ${strategyNames()}`, 'round-robin')
      .option('--verbose', 'print the complete output of all nodes'),
  );
}

/** Starts a cluster, and prints the notices of its nodes, or with `--verbose` all their output. */
export function startCluster(flags: ClusterFlags): Promise<LocalCluster> {
  const paint = paintFor(process.stderr);
  return startLocalCluster(flags, {
    onLine: (id, line) => {
      const shown = flags.verbose ? line : noticeInLine(line);
      if (shown !== undefined) process.stderr.write(`${paint.dim(`[${id}]`)} ${shown}\n`);
    },
    onUnexpectedExit: (id, { message, code }) => {
      const ended = code === undefined || message.includes('exit code') ? '' : ` with exit code ${code}`;
      process.stderr.write(`${paint.red(`node ${id} ended${ended}`)}: ${message}\n`);
    },
  });
}

async function runUp(flags: ClusterFlags): Promise<void> {
  const requested = shutdownRequested();
  const cluster = await startCluster(flags);
  printNotices(cluster.gateway.events, 'gateway');
  try {
    const leader = await Promise.race([waitForLeader(cluster), requested]);
    if (leader === undefined) return;
    announce(cluster, leader, flags.allowFaults === true);
    await requested;
  } finally {
    await cluster.stop();
  }
}

/**
 * Waits until the cluster has a leader.
 *
 * @throws SynodError `NO_LEADER` when there is no leader in time, or too few nodes are left to elect one.
 */
export async function waitForLeader(cluster: LocalCluster): Promise<string> {
  const { directory } = cluster.gateway;
  const startMs = performance.now();
  let deadline = startMs + leaderTimeoutMs;
  for (;;) {
    // On a busy machine, loading the program can take longer than the election.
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
      throw failure(
        'NO_LEADER',
        `no leader within ${leaderTimeoutMs / 1_000} s (${reasons.join('; ')}): use --verbose to see the output of the nodes`,
      );
    }
    await sleep(20);
  }
}

/** Returns an error with the exit reason of a stopped node, because that reason tells the user what to fix. */
function tooFewNodes(exits: readonly (number | undefined)[]): Error {
  const code = Object.keys(exitCodes).find(
    (name) => exitCodes[name] !== undefined && exits.includes(exitCodes[name]),
  );
  return failure(
    code ?? 'NO_LEADER',
    'too few nodes are running to elect a leader: the output above says why each node exited',
  );
}

function announce({ identity, gateway, clientUrls }: LocalCluster, leader: string, faults: boolean): void {
  const paint = paintFor(process.stdout);
  printLine(
    `${paint.green('cluster is up')}: ${identity.cluster}, ${identity.nodes.length} nodes, leader ${leader}`,
  );
  printLine(`  gateway    ${paint.bold(gateway.url)}  ${paint.dim('(dashboard, REST)')}`);
  for (const [id, url] of clientUrls) printLine(`  node ${id.padEnd(5)} ${url}`);
  if (faults) printLine(`  faults     enabled: synod fault kill ${leader} --endpoint ${gateway.url}`);
  printLine(`  try        synod put color green --endpoint ${gateway.url}`);
  printLine(paint.dim('Ctrl-C stops all nodes.'));
}
