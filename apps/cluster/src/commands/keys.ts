/** `synod put`, `synod get` and `synod del`: write, read and delete keys. */

import { InvalidArgumentError } from '@synod/core';
import type { DeleteDocument, RangeDocument } from '@synod/telemetry/internal';
import { formatAmount, formatBytes } from '@synod/telemetry/internal';
import { type Command, Option } from 'commander';
import type { RestClient } from '../api/rest-client.js';
import { addEndpointFlags, type EndpointFlags, requestOnce, withClient } from './endpoint.js';
import { failure, outputDrained, paint, printLine, printLines, writeOutput } from './terminal.js';

interface KeyFlags extends EndpointFlags {
  readonly stale?: boolean;
  readonly prefix?: boolean;
  readonly keysOnly?: boolean;
}

/** The upper limit of the setting `requestBytesMax`. */
const valueBytesMax = 32 * 2 ** 20;

/** Adds the three commands. */
export function addKeyCommands(program: Command): void {
  addEndpointFlags(
    program
      .command('put <key> <value>')
      .description('set a key; use - to read the value from standard input'),
  )
    .addHelpText(
      'after',
      '\nExample:\n  $ synod put colour green\n  $ synod put photo - < photo.jpg\n  $ synod put -- flags -h        (a key or value that begins with a dash)',
    )
    .action(put);
  addEndpointFlags(program.command('get <key>').description('print the value of a key'))
    .option('--prefix', 'print all keys that begin with <key>, each followed by a line with its value')
    .addOption(new Option('--keys-only', 'like --prefix, but without the values').implies({ prefix: true }))
    .option('--stale', 'read one key from the state of one node, which may be out of date')
    .option('--json', 'print the response as JSON; a list has one line for each key')
    .addHelpText(
      'after',
      '\nExample:\n  $ synod get colour\n  $ synod get colour --endpoint http://10.0.0.1:8701,http://10.0.0.2:8701\n\nExit code 3: the key does not exist.',
    )
    .action(get);
  addEndpointFlags(program.command('del <key>').description('delete a key'))
    .option('--prefix', 'delete all keys that begin with <key>, which must not be empty')
    .addHelpText('after', '\nExample:\n  $ synod del colour\n  $ synod del --prefix sessions/')
    .action(remove);
}

async function put(key: string, value: string, flags: EndpointFlags): Promise<void> {
  const bytes = value === '-' ? await readValue() : Buffer.from(value);
  const { document, node } = await withClient(flags, (client) => client.put(key, bytes));
  printLine(`ok ${note(`revision ${document.revision}, committed by ${node}`)}`);
}

/** Reads standard input. Stops as soon as no node could accept the value, because the input may have no end. */
async function readValue(): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > valueBytesMax)
      throw failure(
        'TOO_LARGE',
        `standard input has more than ${formatBytes(valueBytesMax)}, the highest possible --request-bytes-max: store large values in parts`,
      );
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

async function get(key: string, flags: KeyFlags): Promise<void> {
  if (flags.stale && flags.prefix)
    throw new InvalidArgumentError(
      '--stale reads one key, but --prefix and --keys-only list keys: omit --stale',
    );
  const consistency = flags.stale === true ? 'stale' : 'linearizable';
  if (flags.prefix === true) return await withClient(flags, (client) => list(client, key, flags));
  const { document, node } = await withClient(flags, (client) => client.get(key, consistency));
  if (flags.json === true) return printLine(JSON.stringify({ ...document, node }));
  const value = Buffer.from(document.valueBase64, 'base64');
  // A file or pipe gets the value unchanged. A terminal would execute the control characters in it.
  if (!process.stdout.isTTY) return writeOutput(value);
  printLines(value.toString().split(/\r?\n/));
  printLine(note(`revision ${document.modRevision}, ${consistency}, answered by ${node}`));
}

/** Half of the room that a server has for the URL and the headers. */
const targetLengthMax = 8 * 1024;

/** Prints the keys with a prefix. They are read in pages, and each page may come from a different revision. */
async function list(client: RestClient, prefix: string, { keysOnly = false, json }: KeyFlags): Promise<void> {
  const query = new URLSearchParams({ prefix, limit: '1000', keysOnly: String(keysOnly) });
  for (let afterBase64 = ''; ; await outputDrained()) {
    const { keys, more } = await readPage(client, query, afterBase64);
    for (const each of keys) {
      const fields = 'valueBase64' in each ? [each.keyBase64, each.valueBase64] : [each.keyBase64];
      if (json) printLine(JSON.stringify(each));
      else if (process.stdout.isTTY)
        printLines(fields.map((field) => Buffer.from(field, 'base64').toString()));
      else writeOutput(Buffer.from(`${fields.map(atob).join('\n')}\n`, 'latin1'));
      afterBase64 = each.keyBase64;
    }
    if (!more) return;
  }
}

/** Prefers GET, because the client repeats that on another endpoint. A long key fits only into the body of a POST. */
async function readPage(
  client: RestClient,
  query: URLSearchParams,
  afterBase64: string,
): Promise<RangeDocument> {
  const target = `/v1/kv?${query}&${new URLSearchParams({ afterBase64 })}`;
  const { document } = await (target.length <= targetLengthMax
    ? client.request<RangeDocument>('GET', target, 'keys')
    : client.request<RangeDocument>('POST', `/v1/kv?${query}`, 'keys', { afterBase64 }));
  return document;
}

async function remove(key: string, flags: KeyFlags): Promise<void> {
  const target = (flags.prefix === true ? '/v1/kv?prefix=' : '/v1/kv/') + encodeURIComponent(key);
  const { document, node } = await requestOnce<DeleteDocument>(flags, 'DELETE', target, 'deleted');
  const ofOne = document.deleted === 0 ? 'the key did not exist' : 'deleted';
  const what = flags.prefix === true ? `deleted ${formatAmount(document.deleted, 'key')}` : ofOne;
  printLine(`${what} ${note(`revision ${document.revision}, committed by ${node}`)}`);
}

function note(text: string): string {
  return paint.dim(`(${text})`);
}
