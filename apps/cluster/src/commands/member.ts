/** `synod member` and `synod transfer-leadership`: show and change the members of a cluster. */

import { hideCredentials, parseNodeId } from '@synod/core/toolkit';
import { parseIntegerText } from '@synod/etcd-server/internal/http';
import type { MemberRequest } from '@synod/node/internal';
import type { MembersDocument } from '@synod/telemetry';
import type { Command } from 'commander';
import { parseUrl } from '../addresses.js';
import type { RestClient } from '../api/rest-client.js';
import { addEndpointFlags, type EndpointFlags, withClient } from './endpoint.js';
import { failure, printJson, printMessage, printTable } from './terminal.js';

interface ChangeFlags extends EndpointFlags {
  readonly waitS: string;
  readonly learner?: boolean;
}

type Change = Extract<MemberRequest, { type: 'set' | 'remove' }>;

/** Adds the commands. */
export function addMemberCommands(program: Command): void {
  const member = program.command('member').description('show and change the members of a cluster');
  withJson(member.command('list').description('show the members')).action(async (flags: EndpointFlags) =>
    print(await withClient(flags, (client) => client.members({ type: 'list' })), flags),
  );
  withChangeFlags(
    member
      .command('add <node>')
      .description('add a node, specified as ID=URL; it becomes a voter when it has caught up'),
  )
    .option('--learner', 'add the node as a learner, without a vote')
    .addHelpText('after', addHelp)
    .action((node: string, flags: ChangeFlags) =>
      change(flags, { type: 'set', ...nodeOf(node), role: flags.learner === true ? 'learner' : 'voter' }),
    );
  withChangeFlags(member.command('remove <id>').description('remove a node')).action(
    (id: string, flags: ChangeFlags) => change(flags, { type: 'remove', id: parseNodeId(id, 'the node') }),
  );
  withChangeFlags(
    member.command('promote <id>').description('make a learner a voter when it has caught up'),
  ).action((id: string, flags: ChangeFlags) =>
    change(flags, { type: 'set', id: parseNodeId(id, 'the node'), role: 'voter', urls: {} }),
  );
  withChangeFlags(
    member.command('replace <old> <new>').description('replace a node with a new one, specified as ID=URL'),
  )
    .addHelpText('after', replaceHelp)
    .action((old: string, node: string, flags: ChangeFlags) =>
      change(flags, { type: 'set', ...nodeOf(node), replaces: parseNodeId(old, 'the old node') }),
    );
  withJson(
    program
      .command('transfer-leadership [id]')
      .description('make another node the leader; without an id, the most suitable one'),
  ).action(async (id: string | undefined, flags: EndpointFlags) => {
    const to = id === undefined ? {} : { to: parseNodeId(id, 'the node') };
    print(await withClient(flags, (client) => client.members({ type: 'transfer', ...to })), flags);
  });
}

const addHelp = `
URL is the address of the new node for peers. Omit it for a node that was started with --join.

Example:
  $ synod node --id n4 --join http://127.0.0.1:8701 --data ./n4 --listen 127.0.0.1:8754 --client-listen 127.0.0.1:8704
  $ synod member add n4                 (in another terminal)`;

const replaceHelp = `
The new node needs a new id and an empty directory, because a node whose disk was lost no longer knows its votes.

Example, if the disk of n3 was lost:
  $ synod node --id n4 --join http://127.0.0.1:8701 --data ./n4 --listen 127.0.0.1:8754 --client-listen 127.0.0.1:8704
  $ synod member replace n3 n4          (in another terminal)`;

function withJson(command: Command): Command {
  return addEndpointFlags(command).option('--json', 'print the whole response as JSON');
}

function withChangeFlags(command: Command): Command {
  return withJson(command).option(
    '--wait-s <seconds>',
    'maximum time for a new node to catch up, in seconds',
    '600',
  );
}

/** Reads `ID` or `ID=URL`. */
function nodeOf(text: string): { readonly id: string; readonly urls: { readonly peer?: string } } {
  const [id = '', ...url] = text.split('=');
  // A colon means that the user gave a URL without `ID=`. Hide its password, because the error quotes the text.
  parseNodeId(id.includes(':') ? hideCredentials(text) : id, 'the new node');
  const peer = url.length === 0 ? {} : { peer: parseUrl(url.join('='), 'the new node', 'ws', 'wss') };
  return { id, urls: peer };
}

async function change(flags: ChangeFlags, request: Change): Promise<void> {
  const waitS = parseIntegerText(flags.waitS, '--wait-s', 0, 1_000_000);
  print(await withClient(flags, (client) => complete(client, request, waitS)), flags);
}

/**
 * Repeats the request until the change is complete, because a change can take several steps. With `ifIndex`, the
 * cluster refuses a request if the members have changed since the previous response.
 */
async function complete(client: RestClient, request: Change, waitS: number): Promise<MembersDocument> {
  const endMs = performance.now() + waitS * 1_000;
  let { index } = await client.members({ type: 'list' });
  let printed = '';
  for (;;) {
    const document = await client.members({ ...request, ifIndex: index });
    const { waitsFor } = document;
    if (waitsFor === undefined) return document;
    ({ index } = document);
    if (performance.now() > endMs) {
      const message = `the change is not complete after ${waitS} s: ${waitsFor}. Run the same command again to continue`;
      throw failure('TIMED_OUT', message);
    }
    const withoutNumbers = waitsFor.replaceAll(/\d+/g, '#');
    if (withoutNumbers !== printed) printMessage(`waiting: ${waitsFor}`);
    printed = withoutNumbers;
  }
}

function print(document: MembersDocument, flags: EndpointFlags): void {
  if (flags.json === true) return printJson(document);
  const rows = document.members.map(({ id, role, peerUrl = '-', clientUrl = '-' }) => [
    id,
    id === document.leader ? 'leader' : role,
    peerUrl,
    clientUrl,
  ]);
  printTable([['node', 'role', 'peers', 'clients'], ...rows]);
  const { waitsFor } = document;
  if (waitsFor !== undefined)
    printMessage(`pending: ${waitsFor}. Do not stop a removed voter until the change is complete`);
}
