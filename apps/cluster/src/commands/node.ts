/** `synod node`: runs one node in this process, in the foreground. */

import { InvalidArgumentError, isSynodError } from '@synod/core';
import { IncarnationLostError } from '@synod/replica';
import type { FeedEvent } from '@synod/telemetry/internal';
import {
  formatJson,
  formatText,
  isEnabled,
  type LogLevel,
  type LogThreshold,
  logLevels,
  logLineOf,
} from '@synod/telemetry/internal';
import { type Command, Option } from 'commander';
import { isWildcard } from '../addresses.js';
import { describeError } from '../exit-codes.js';
import type { NodeReport } from '../local/node-process.js';
import { limitHeapGrowth } from '../node/heap-settings.js';
import { type JoinFlags, lostDiskError, readJoinOptions } from '../node/join-cluster.js';
import { startNode } from '../node/node-host.js';
import { type NodeFlags, type NodeOptions, readNodeOptions } from '../node/node-options.js';
import { addClientPortFlags, addEngineFlags, addPeerSecurityFlags } from './shared-flags.js';
import { runUntil, shutdownRequested } from './shutdown-signal.js';
import { printLine } from './terminal.js';

/** Adds the command. */
export function addNodeCommand(program: Command): void {
  const command = program
    .command('node')
    .description('run one node of a cluster')
    .requiredOption('--id <id>', 'id of this node')
    .option('--cluster <name>', 'name of the cluster, the same on every node')
    .option(
      '--peers <list>',
      'ids and addresses of all nodes, including this one, as n1=ws://HOST:PORT,n2=…; the initial members of a new cluster',
    )
    .option(
      '--join <url>',
      'peer or client address of a node, or address of a gateway, of the running cluster to join, instead of --cluster, --peers and --engine',
    )
    .requiredOption('--client-listen <host:port>', 'address to listen on for clients')
    .requiredOption('--data <dir>', 'data directory of this node')
    .option(
      '--listen <host:port>',
      'address to listen on for peers (default: the address of this node in --peers)',
    )
    .option('--advertise <host>', 'with --join: host name or address at which other nodes reach this machine')
    .option(
      '--client-urls <list>',
      'client addresses of the nodes, to direct clients to the leader, as n1=http://HOST:PORT,…',
    )
    .option('--cacert <file>', 'with --join: certificate authorities of the server at that address, in PEM')
    .addOption(
      new Option('--log-level <level>', 'lowest level that is printed').choices(logLevels).default('info'),
    )
    .addOption(
      new Option('--log-format <format>', 'default: text on a terminal, otherwise json').choices([
        'text',
        'json',
      ]),
    )
    .addOption(new Option('--verbose', 'the same as --log-level debug').implies({ logLevel: 'debug' }));
  addPeerSecurityFlags(addClientPortFlags(addEngineFlags(command)))
    .addHelpText(
      'after',
      `
Example, the first of three nodes on one machine:
  $ synod node --id n1 --cluster demo --data ./n1 --client-listen 127.0.0.1:8701 \\
      --peers n1=ws://127.0.0.1:8751,n2=ws://127.0.0.1:8752,n3=ws://127.0.0.1:8753

A fourth node, which becomes a voter with "synod member promote n4":
  $ synod node --id n4 --join http://127.0.0.1:8701 --data ./n4 --listen 127.0.0.1:8754 --client-listen 127.0.0.1:8704

Exit codes: 2 invalid option, 10 data corrupt, 11 data directory deleted or replaced, 12 disk failed, 13 directory in use,
14 address in use, 15 internal error, 16 data of another version, 17 data discarded by "synod wal repair",
20 state machine failed, 21 directory of another node, cluster or engine, 1 any other error.`,
    )
    .action(runNode);
}

/** The command line: `--cluster` and `--peers`, or `--join`. */
type Flags = Omit<NodeFlags, 'cluster' | 'peers'> &
  Partial<Pick<NodeFlags, 'cluster' | 'peers'> & Pick<JoinFlags, 'join' | 'advertise' | 'cacert'>> & {
    readonly logLevel: LogLevel;
    readonly logFormat?: 'text' | 'json';
  };

async function readOptions(flags: Flags): Promise<NodeOptions> {
  const { join, cluster, peers } = flags;
  if (join !== undefined) {
    if (peers === undefined && cluster === undefined) return await readJoinOptions({ ...flags, join });
    throw new InvalidArgumentError(
      '--join cannot be combined with --cluster and --peers: omit both when joining',
    );
  }
  if (cluster !== undefined && peers !== undefined) return readNodeOptions({ ...flags, cluster, peers });
  const missing = cluster === undefined ? '--cluster' : '--peers';
  throw new InvalidArgumentError(
    `${missing} is missing: use --cluster and --peers, or --join URL to join a running cluster`,
  );
}

async function runNode(flags: Flags): Promise<void> {
  // A programming error ends the process with a stack trace. The reason is also sent to the parent process.
  process.once('uncaughtExceptionMonitor', (error) =>
    report({ type: 'failed', code: 'INTERNAL', message: error.stack ?? String(error) }),
  );
  limitHeapGrowth();
  const requested = shutdownRequested();
  const threshold = { level: flags.logLevel };
  const log = openLog(flags, threshold);
  let options: NodeOptions | undefined;
  try {
    options = await readOptions(flags);
    // Opening a long log takes time, and interrupting it is as safe as a crash. So a shutdown request does not wait for
    // the startup to finish.
    const node = await Promise.race([startNode(options, threshold), requested]);
    if (node === undefined) return;
    report({ type: 'listening', clientUrl: node.clientUrl, peerUrl: node.peerUrl });
    const message = `node ${options.id} of ${options.cluster}: clients at ${node.clientUrl}, peers at ${node.peerUrl}, data in ${options.data}`;
    for (const event of node.events.since(0)) log(event);
    log({ node: options.id, timeMs: Date.now(), event: { type: 'started', message } });
    node.events.subscribe(log);
    await runUntil(node, requested);
    log({ node: options.id, timeMs: Date.now(), event: { type: 'stopped' } });
  } catch (cause) {
    const error =
      options !== undefined && isSynodError(cause) && cause.code === 'INCARNATION_LOST'
        ? lostDiskError(
            { ...joinFlagsOf(options, cause instanceof IncarnationLostError ? cause.peer : ''), ...flags },
            cause,
          )
        : cause;
    report({
      type: 'failed',
      code: isSynodError(error) ? error.code : 'INTERNAL',
      message: describeError(error),
    });
    throw error;
  }
}

function openLog({ logFormat = process.stdout.isTTY ? 'text' : 'json' }: Flags, threshold: LogThreshold) {
  const format = logFormat === 'text' ? formatText : formatJson;
  return (document: FeedEvent): void => {
    const line = logLineOf(document.event);
    if (isEnabled(line.level, threshold)) printLine(format(document, line));
  };
}

/** Returns the options that an initial member would need to join the cluster through `peer`, or else another node. */
function joinFlagsOf({ id, peers, clientUrls, ...listeners }: NodeOptions, peer: string) {
  const { hostname } = new URL(peers.find((each) => each.id === id)?.url ?? '');
  const isAdvertised = isWildcard(listeners.peer.host) || isWildcard(listeners.client.host);
  return {
    join: clientUrls.get(peer) ?? [...clientUrls].find(([other]) => other !== id)?.[1],
    listen: `${hostname}:${listeners.peer.port}`,
    advertise: isAdvertised ? hostname.replace(/^\[|\]$/g, '') : undefined,
  };
}

function report(message: NodeReport): void {
  if (process.connected) process.send?.(message);
}
