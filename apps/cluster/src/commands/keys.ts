/** `synod put`, `synod get` and `synod del`: write, read and delete keys. */

import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { parseInteger } from '@synod/core/toolkit';
import { type Command, Option } from 'commander';
import { parseUrl } from '../addresses.js';
import { encodeKey } from '../api/key-encoding.js';
import { RestClient } from '../api/rest-client.js';
import type { DeleteDocument } from '../api/rest-documents.js';
import { addClientSecurityFlags } from '../config/shared-flags.js';
import { readClientSecurity, type SecurityFlags } from '../security/security-options.js';
import { paintFor, printLine, writeOutput } from './terminal.js';

/** Options of every command that connects to a cluster, as parsed from the command line. */
export interface EndpointFlags extends SecurityFlags {
  readonly endpoint: string;
  readonly timeoutMs: string;
  /** Only for commands that can print their response as JSON. */
  readonly json?: boolean;
  /** Only for the commands for diagnosis. */
  readonly user?: string;
}

interface GetFlags extends EndpointFlags {
  readonly stale?: boolean;
}

/** Adds the options of every command that connects to a cluster. */
export function addEndpointFlags(command: Command): Command {
  const endpoint = process.env.SYNOD_ENDPOINT ?? 'http://127.0.0.1:8700';
  return addClientSecurityFlags(
    command
      .option('--endpoint <url>', 'URL of a gateway or node (environment: SYNOD_ENDPOINT)', endpoint)
      .option('--timeout-ms <ms>', 'timeout of a request in milliseconds', '5000'),
  );
}

/** Adds the options of a command for diagnosis, which must work without a leader, and so without a login. */
export function addDiagnosisFlags(command: Command): Command {
  const description = "user with the role root, if etcd's authentication is enabled";
  return addEndpointFlags(command).addOption(
    new Option('--user <name:password>', description).env('SYNOD_USER'),
  );
}

/** Streams the response to a GET request from the endpoint that the options name. */
export function downloadFrom(
  flags: EndpointFlags,
  target: string,
  onEnd?: (response: IncomingMessage) => void,
): AsyncIterable<Uint8Array> {
  return clientOf(flags).download(target, onEnd);
}

/** Runs a function with a client of the endpoint that the options name, and closes the client afterwards. */
export async function withClient<Value>(
  flags: EndpointFlags,
  use: (client: RestClient) => Promise<Value>,
): Promise<Value> {
  const client = clientOf(flags);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

function clientOf(flags: EndpointFlags): RestClient {
  const timeoutMs = parseInteger(Number(flags.timeoutMs), '--timeout-ms', 1, 60_000);
  return new RestClient(
    parseUrl(flags.endpoint, '--endpoint', 'http', 'https'),
    timeoutMs,
    readClientSecurity(flags),
    flags.user,
  );
}

/** Adds the three commands. */
export function addKeyCommands(program: Command): void {
  addEndpointFlags(
    program
      .command('put <key> <value>')
      .description('set a key; use - to read the value from standard input'),
  )
    .addHelpText('after', '\nExample:\n  $ synod put color green\n  $ synod put photo - < photo.jpg')
    .action(put);
  addEndpointFlags(program.command('get <key>').description('print the value of a key'))
    .option('--stale', 'read the state of one node, which may be out of date')
    .option('--json', 'print the whole response as JSON')
    .addHelpText('after', '\nExample:\n  $ synod get color\n\nExit code 3: the key does not exist.')
    .action(get);
  addEndpointFlags(program.command('del <key>').description('delete a key'))
    .addHelpText('after', '\nExample:\n  $ synod del color')
    .action(remove);
}

async function put(key: string, value: string, flags: EndpointFlags): Promise<void> {
  const bytes = value === '-' ? await buffer(process.stdin) : Buffer.from(value);
  const { document, node } = await withClient(flags, (client) => client.put(Buffer.from(key), bytes));
  printLine(`ok ${note(`revision ${document.revision}, committed by ${node}`)}`);
}

async function get(key: string, flags: GetFlags): Promise<void> {
  const consistency = flags.stale === true ? 'stale' : 'linearizable';
  const { document, node } = await withClient(flags, (client) => client.get(Buffer.from(key), consistency));
  if (flags.json === true) {
    printLine(JSON.stringify({ ...document, node }));
    return;
  }
  // Prints the value unchanged, so that it can be redirected to a file. The extra line is only for terminals.
  writeOutput(Buffer.from(document.valueBase64, 'base64'));
  if (process.stdout.isTTY)
    printLine(`\n${note(`revision ${document.modRevision}, ${consistency}, answered by ${node}`)}`);
}

async function remove(key: string, flags: EndpointFlags): Promise<void> {
  const { document, node } = await withClient(flags, (client) =>
    client.request<DeleteDocument>('DELETE', `/v1/kv/${encodeKey(Buffer.from(key))}`, 'deleted'),
  );
  const what = document.deleted === 0 ? 'the key did not exist' : 'deleted';
  printLine(`${what} ${note(`revision ${document.revision}, committed by ${node}`)}`);
}

function note(text: string): string {
  return paintFor(process.stdout).dim(`(${text})`);
}
