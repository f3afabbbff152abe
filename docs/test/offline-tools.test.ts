/**
 * Output of the log and backup tools for the guides to backups and to the write-ahead log. The tests run
 * the built command line on directories with fixed contents. `vitest -u` updates the output.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Bytes, DurableWrite, Entry } from '@synod/core';
import { encodeTransaction } from '@synod/etcd-server/internal';
import { encodeHardState } from '@synod/raft';
import { nodeFileSystem, openWal } from '@synod/storage-wal';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, it } from 'vitest';
import { expectGeneratedPart } from '../../.config/generated-part.js';

const program = fileURLToPath(new URL('../../apps/cluster/dist/main.js', import.meta.url));
const storedBackup = new URL('../../apps/cluster/test/golden/backup-v1.hex', import.meta.url);
const log = 'n1/wal/00000001.log';

let folder: string;

beforeEach(async () => {
  folder = await temporaryDirectory('docs');
});

afterEach(cleanUp);

/** Creates the directory of a stopped node with four log entries. */
async function createNode(): Promise<void> {
  const root = path.join(folder, 'n1');
  await fs.mkdir(root);
  const incarnation = '00112233445566778899aabbccddeeff';
  const storage = await openWal({ fileSystem: nodeFileSystem(root), incarnation });
  await storage.incarnations.record('n2', '11'.repeat(16));
  await storage.incarnations.record('n3', '22'.repeat(16));
  await storage.incarnations.admit({ id: 'n1', founders: ['n1'] });
  const noop: Entry = { index: 1, term: 1, kind: 'noop', data: new Uint8Array(0) };
  await storage.save(
    writeOf(noop, encodeHardState({ term: 1, votedFor: 'n1', commitIndex: 0, startNumber: 1 })),
  );
  for (const [at, color] of ['red', 'green', 'blue'].entries()) {
    const data = encodeTransaction({ success: [{ type: 'put', key: 'color', value: color }] });
    const hardState = encodeHardState({ term: 1, votedFor: 'n1', commitIndex: at + 1, startNumber: 1 });
    await storage.save(writeOf({ index: at + 2, term: 1, kind: 'command', data }, hardState));
  }
  await storage.close();
}

function writeOf(entry: Entry, hardState: Bytes): DurableWrite {
  return { receipt: { sequence: 1 }, entries: [entry], hardState };
}

/** Runs a command and returns the text that a terminal would show. */
async function shown(...args: readonly string[]): Promise<string> {
  const synod = new Subprocess([process.execPath, program, ...args], { cwd: folder });
  const { code } = await synod.ended;
  return `$ synod ${args.join(' ')}\n${synod.output}${code === 0 ? '' : `(exit code ${code})\n`}`;
}

function expectOutput(guide: string, name: string, output: string): void {
  expectGeneratedPart(guide, name, ['```text', output.trimEnd(), '```'].join('\n'));
}

async function damage(change: (bytes: Buffer) => Buffer): Promise<void> {
  const file = path.join(folder, log);
  await fs.writeFile(file, change(await fs.readFile(file)));
}

it('an intact log is verified and printed', async () => {
  await createNode();
  const output = [await shown('wal', 'verify', 'n1'), await shown('wal', 'dump', 'n1', '--from', '3')];
  expectOutput('troubleshooting.md', 'wal-whole', output.join('\n'));
});

it('a torn tail is reported', async () => {
  await createNode();
  await fs.rm(path.join(folder, 'n1/log-end'));
  await damage((bytes) => bytes.subarray(0, -5));
  const output = [await shown('wal', 'verify', 'n1')];
  expectOutput('troubleshooting.md', 'wal-torn', output.join('\n'));
});

it('damaged acknowledged data is reported, with what a recovery would lose', async () => {
  await createNode();
  await damage((bytes) => {
    bytes[200] = (bytes[200] ?? 0) ^ 1;
    return bytes;
  });
  const output = [await shown('wal', 'verify', 'n1'), await shown('recover-quorum', '--data', 'n1')];
  expectOutput('troubleshooting.md', 'wal-corrupt', output.join('\n'));
});

it('a backup is verified, and a cluster is restored from it', async () => {
  const bytes = Buffer.from((await fs.readFile(storedBackup, 'utf8')).replaceAll('\n', ''), 'hex');
  await fs.writeFile(path.join(folder, 'monday.backup'), bytes);
  const output = [
    await shown('backup', 'verify', 'monday.backup'),
    await shown('restore', 'monday.backup', '--data', 'restored', '--nodes', '3', '--cluster', 'shop'),
  ];
  // The revision comes from the clock.
  const printed = output.join('\n').replace(/revision \d{16}/, 'revision 1798329600000000');
  expectOutput('backup.md', 'backup-restored', printed);
  bytes[100] = (bytes[100] ?? 0) ^ 1;
  await fs.writeFile(path.join(folder, 'tuesday.backup'), bytes);
  const refused = await shown('restore', 'tuesday.backup', '--data', 'never');
  expectOutput('backup.md', 'backup-damaged', refused);
});
