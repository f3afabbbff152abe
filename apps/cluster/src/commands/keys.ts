/** `synod put`, `synod get` and `synod del`: write, read and delete keys. */

import { buffer } from 'node:stream/consumers';
import type { Command } from 'commander';
import type { DeleteDocument } from '../api/rest-documents.js';
import { addEndpointFlags, type EndpointFlags, withClient } from './endpoint.js';
import { paintFor, printLine, writeOutput } from './terminal.js';

interface GetFlags extends EndpointFlags {
  readonly stale?: boolean;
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
    .addHelpText(
      'after',
      '\nExample:\n  $ synod get color\n  $ synod get color --endpoint http://10.0.0.1:8701,http://10.0.0.2:8701\n\nExit code 3: the key does not exist.',
    )
    .action(get);
  addEndpointFlags(program.command('del <key>').description('delete a key'))
    .addHelpText('after', '\nExample:\n  $ synod del color')
    .action(remove);
}

async function put(key: string, value: string, flags: EndpointFlags): Promise<void> {
  const bytes = value === '-' ? await buffer(process.stdin) : Buffer.from(value);
  const { document, node } = await withClient(flags, (client) => client.put(key, bytes));
  printLine(`ok ${note(`revision ${document.revision}, committed by ${node}`)}`);
}

async function get(key: string, flags: GetFlags): Promise<void> {
  const consistency = flags.stale === true ? 'stale' : 'linearizable';
  const { document, node } = await withClient(flags, (client) => client.get(key, consistency));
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
    client.request<DeleteDocument>('DELETE', `/v1/kv/${encodeURIComponent(key)}`, 'deleted'),
  );
  const what = document.deleted === 0 ? 'the key did not exist' : 'deleted';
  printLine(`${what} ${note(`revision ${document.revision}, committed by ${node}`)}`);
}

function note(text: string): string {
  return paintFor(process.stdout).dim(`(${text})`);
}
