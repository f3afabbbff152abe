/** `synod node`: runs one node in this process, in the foreground. */

import {
  type FeedEvent,
  formatJson,
  formatText,
  isEnabled,
  type LogLevel,
  logLevels,
  logLineOf,
} from '@synod/telemetry/internal';
import { type Command, Option } from 'commander';
import { lostDiskError } from '../config/lost-disk.js';
import { type NodeFlags, readNodeOptions } from '../config/node-flags.js';
import { addClientPortFlags, addEngineFlags, addPeerSecurityFlags } from '../config/shared-flags.js';
import { describeError } from '../exit-codes.js';
import type { NodeReport } from '../local/node-process.js';
import { runNode } from './run-node.js';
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
    .action(run);
}

interface Flags extends NodeFlags {
  readonly logLevel: LogLevel;
  readonly logFormat?: 'text' | 'json';
}

async function run(flags: Flags): Promise<void> {
  // A programming error ends the process with a stack trace. The reason is also sent to the parent process.
  process.once('uncaughtExceptionMonitor', (error) =>
    report({ type: 'failed', message: error.stack ?? String(error) }),
  );
  const { data, logLevel, logFormat = process.stdout.isTTY ? 'text' : 'json' } = flags;
  const threshold = { level: logLevel };
  const log = (event: FeedEvent): void => {
    const line = logLineOf(event.event);
    if (isEnabled(line.level, threshold))
      printLine((logFormat === 'text' ? formatText : formatJson)(event, line));
  };
  await runNode({
    data,
    threshold,
    log,
    readOptions: () => readNodeOptions(flags),
    onStart: ({ clientUrls: [clientUrl], peerUrl }, { id, cluster }) => {
      report({ type: 'listening' });
      const message = `node ${id} of ${cluster}: clients at ${clientUrl}, peers at ${peerUrl}, data in ${data}`;
      log({ node: id, timeMs: Date.now(), event: { type: 'started', message } });
      return undefined;
    },
    lostDiskError: (options, cause) => lostDiskError(flags, options, cause),
  }).catch((error: unknown) => {
    report({ type: 'failed', message: describeError(error) });
    throw error;
  });
}

function report(message: NodeReport): void {
  if (process.connected) process.send?.(message);
}
