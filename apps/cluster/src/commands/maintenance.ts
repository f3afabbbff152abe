/** `synod alarm`, `compact`, `log-level` and `resync`: maintenance of a running cluster. */

import { InvalidArgumentError } from '@synod/core';
import type { AlarmsDocument } from '@synod/etcd-server/internal/http';
import { parseIntegerText } from '@synod/etcd-server/internal/http';
import type { ResyncDocument } from '@synod/telemetry';
import { type LogThreshold, logLevels } from '@synod/telemetry/internal';
import { Argument, type Command } from 'commander';
import { addEndpointFlags, type EndpointFlags, parseEndpoints, requestOnce, withClient } from './endpoint.js';
import { printLine } from './terminal.js';

/** Adds `synod alarm` and `synod compact`. */
export function addSpaceCommands(program: Command): void {
  addEndpointFlags(program.command('alarm').description('list or clear the alarms NOSPACE and CORRUPT'))
    .addArgument(
      new Argument('[action]', 'disarm clears all alarms; remove their cause first').choices([
        'list',
        'disarm',
      ]),
    )
    .addHelpText('after', '\nExample:\n  $ synod alarm list\n  $ synod alarm disarm')
    .action(alarm);
  addEndpointFlags(program.command('compact').description('free the space of deleted and overwritten values'))
    .argument('[revision]', 'oldest revision that can still be read and watched (default: keep no history)')
    .addHelpText('after', '\nExample:\n  $ synod del --prefix sessions/ && synod compact')
    .action(compact);
}

async function alarm(action: string | undefined, flags: EndpointFlags): Promise<void> {
  const [method, state] = action === 'disarm' ? ['DELETE', 'disarmed'] : ['GET', 'active'];
  const { alarms } = (await requestOnce<AlarmsDocument>(flags, method, '/v1/alarms', 'alarms')).document;
  for (const { type, node } of alarms) printLine(`${type} of ${node}: ${state}`);
  if (alarms.length === 0) printLine('no alarm is active');
}

async function compact(revision: string | undefined, flags: EndpointFlags): Promise<void> {
  const query = revision === undefined ? '' : `?revision=${parseIntegerText(revision, 'the revision', 1)}`;
  const answer = await requestOnce<{ message: string }>(flags, 'POST', `/v1/compact${query}`, 'message');
  printLine(`compacted: ${answer.document.message}`);
}

/** Adds `synod log-level`. */
export function addLogLevelCommand(program: Command): void {
  addEndpointFlags(program.command('log-level').description('show or change the log level of a running node'))
    .addArgument(new Argument('[level]', 'the level until the node is restarted').choices(logLevels))
    .addHelpText('after', '\nExample:\n  $ synod log-level debug --endpoint http://127.0.0.1:8701')
    .action(async (level: string | undefined, flags: EndpointFlags) => {
      const [method, body] = level === undefined ? ['GET'] : ['PUT', { level }];
      await withClient(flags, async (client) => {
        const { document } = await client.request<LogThreshold>(method, '/v1/log-level', 'level', body);
        printLine(parseEndpoints(flags).length > 1 ? `${document.level} at ${client.url}` : document.level);
      });
    });
}

/** Adds `synod resync`, which replaces the state of a diverged node with a snapshot from the leader. */
export function addResyncCommand(program: Command): void {
  addEndpointFlags(
    program.command('resync').description('replace the state of one node with a snapshot from the leader'),
  )
    .option(
      '--keep',
      'instead, declare the state of this voter correct if no majority agrees on one, or only diverged voters do',
    )
    .addHelpText(
      'after',
      `
Use this for a node whose status says that its state differs from the others. --endpoint is the address of that node, not of
the gateway. The node continues to vote meanwhile. Without --keep, the command works only with Raft.
The node refuses while a voter has not been compared and no majority has confirmed the leader's state.
The state that is replaced can be the correct one, so follow "When replicas hold different states" in the guide
"Troubleshooting".

Example:
  $ synod resync --endpoint http://127.0.0.1:8703`,
    )
    .action(resync);
}

async function resync(flags: EndpointFlags & { readonly keep?: boolean }): Promise<void> {
  const urls = parseEndpoints(flags);
  // With several URLs, the client could fail over to a healthy node and replace that node's state instead.
  if (urls.length > 1)
    throw new InvalidArgumentError(
      `--endpoint has ${urls.length} URLs, but resync replaces the state of one node: give only the URL of that node`,
    );
  const target = flags.keep ? '/v1/resync?keep' : '/v1/resync';
  const { document } = await requestOnce<ResyncDocument>(flags, 'POST', target, 'requested');
  if (flags.keep)
    return printLine(`${document.node} serves its state; synod explain shows which nodes to repair`);
  printLine(
    `${document.node} has requested a snapshot from the leader; synod status shows when it is available again. An election cancels the request`,
  );
}
