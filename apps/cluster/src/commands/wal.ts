/** `synod wal`: inspects the log of a stopped node. */

import * as path from 'node:path';
import { base64Of, MemberNames } from '@synod/etcd-server/internal';
import { parseIntegerText } from '@synod/etcd-server/internal/http';
import {
  doubtsOf,
  type FoundDoubt,
  markRefusal,
  readMachineKind,
  storeKind,
  withDirectory,
} from '@synod/node/internal';
import { type ClearMarkOptions, clearMark } from '@synod/node/system';
import { inspectWal, readWalMarks, useWalDirectory, type WalInspection } from '@synod/storage-wal';
import type { Command } from 'commander';
import { dumpDocuments, dumpLines, inspectionLines } from '../offline/wal-report.js';
import { failure, outputDrained, printJson, printLine, printLines } from './terminal.js';

interface VerifyFlags {
  readonly json?: boolean;
}

interface DumpFlags extends VerifyFlags {
  readonly from?: string;
}

const clearMarkRisk = `If the mark is right, the node has forgotten votes and writes that it had acknowledged. Without the mark, the cluster
can lose acknowledged writes, and hand out revisions and fencing tokens again. Clear it only if the directory is the
node's newest, and the newer data that a peer has seen came from a copy that you do not want. That peer stays refused,
and must be replaced. While a majority runs, replace the marked node instead.
After RECOVERY_REFUSED or EPOCH_ENDED, first stop all nodes of the other cluster. Its writes since the recovery are lost.
After STATE_DIVERGED, the node serves its state again, although the other nodes have outvoted it. Clear that mark only to
recover or back up this state. While a majority runs, use synod resync instead.`;

/** Adds the command. */
export function addWalCommand(program: Command): void {
  const wal = program.command('wal').description('inspect the log of a stopped node');
  addVerify(wal);
  addDump(wal);
  addClearMark(wal);
}

function addVerify(wal: Command): void {
  wal
    .command('verify <dir>')
    .description("check every byte of a node's directory; changes nothing")
    .option('--json', 'print the result as JSON')
    .addHelpText(
      'after',
      `
Reads the identity, every batch of the log and every snapshot of a stopped node. Explains each finding and what to do:

  torn tail     A crash interrupted the write of the last batch. Nothing in it was ever acknowledged, because writes are
                acknowledged only when their batch is durable. The node removes it at the next start.
  corruption    Acknowledged data is damaged or missing. With three or more voters, the node repairs it from its peers
                when it starts. Without an intact majority, use synod recover-quorum, or restore a backup.
  leftover      An incomplete or replaced file that a crash left. The node removes it when it is no longer needed.
  mark          The node has recorded that its data may be wrong or outdated, for example that its state has diverged.

Exit codes: 0 intact, 19 torn tail, 10 corruption, 13 a node is running on it, 2 not the directory of a node.
A mark gives the exit code of its error: 1, 10, 11, 17 or 21.

Example:
  $ synod wal verify ./synod-data/n1`,
    )
    .action(verify);
}

function addDump(wal: Command): void {
  wal
    .command('dump <dir>')
    .description("print a node's log, record by record; changes nothing")
    .option('--from <index>', 'print only entries from this index on')
    .option('--json', 'print one JSON document per record, with the data of entries in base64')
    .addHelpText(
      'after',
      `
Prints for each batch: file, offset, length and whether its checksum is valid; and for each record: offset, what it
discards or truncates, the hard state (term and vote, or promises), and the entries with a summary of their commands.
Continues after damage. Also prints entries that were overwritten or discarded later.

Example:
  $ synod wal dump ./synod-data/n1 --from 100
  $ synod wal dump ./synod-data/n1 --json | jq -r '.entries[]?.summary'`,
    )
    .action(dump);
}

function addClearMark(wal: Command): void {
  wal
    .command('clear-mark <dir>')
    .description('remove a mark that keeps a node from starting, or from being recovered')
    .option('--accept-data-loss', 'remove the mark; without this, only print it')
    .addHelpText('after', `\n${clearMarkRisk}\n\nExample:\n  $ synod wal clear-mark ./synod-data/n1`)
    .action(async (directory: string, { acceptDataLoss }: ClearMarkOptions) => {
      const mark = await clearMark(directory, { acceptDataLoss });
      if (mark === undefined) return printLine('The directory has no such mark.');
      const outcome = acceptDataLoss
        ? 'The mark was removed.'
        : 'Nothing was changed. Use --accept-data-loss to remove the mark.';
      printLines([
        ...mark.split('\n').map((each) => `Mark: ${each}`),
        '',
        ...clearMarkRisk.split('\n'),
        '',
        outcome,
      ]);
    });
}

async function verify(directory: string, flags: VerifyFlags): Promise<void> {
  const { inspection, doubts } = await useWalDirectory(directory, async (fileSystem) => ({
    inspection: await inspectWal(fileSystem),
    doubts: doubtsOf(await readWalMarks(fileSystem)),
  }));
  const names = await MemberNames.read(directory);
  if (flags.json === true) printJson(documentOf(inspection, doubts));
  else
    for (const line of inspectionLines(inspection, doubts))
      printLine(withDirectory(names.inText(line), directory));
  const [doubt] = doubts;
  if (doubt !== undefined && inspection.verdict !== 'corrupt')
    throw failure(doubt.code, withDirectory(markRefusal(directory, doubt).message, directory));
  failUnlessIntact(directory, inspection);
}

function failUnlessIntact(directory: string, { verdict, findings }: WalInspection): void {
  if (verdict === 'whole') return;
  const [worst] = findings;
  const where = `${path.join(directory, worst?.file ?? '')} at offset ${worst?.offset ?? 0}`;
  if (verdict === 'torn')
    throw failure(
      'TORN_TAIL',
      `${where}: a crash interrupted a write that was never acknowledged. No action is needed: the node removes it at its next start`,
    );
  throw failure('STORAGE_CORRUPT', `${where}: acknowledged data is damaged or missing`);
}

/** Converts byte arrays and maps, which JSON cannot represent. */
function documentOf({ identity, log, ...rest }: WalInspection, doubts: readonly FoundDoubt[]): object {
  const { hardState, ...state } = log;
  return {
    ...rest,
    identity: identity && { ...identity, peers: Object.fromEntries(identity.peers) },
    log: { ...state, hardStateBase64: hardState && base64Of(hardState) },
    marks: doubts.map(({ name, text, code, meaning, wayOut }) => ({
      name,
      text,
      code,
      meaning,
      advice: wayOut,
    })),
  };
}

async function dump(directory: string, flags: DumpFlags): Promise<void> {
  const filter = {
    from: flags.from === undefined ? undefined : parseIntegerText(flags.from, '--from', 0),
    isForeign: ((await readMachineKind(directory)) ?? storeKind) !== storeKind,
  };
  const names = await MemberNames.read(directory);
  await useWalDirectory(directory, (fileSystem) =>
    inspectWal(fileSystem, async (section) => {
      if (flags.json === true)
        for (const document of dumpDocuments(section, filter)) printLine(JSON.stringify(document));
      else for (const line of dumpLines(section, filter)) printLine(names.inText(line));
      await outputDrained();
    }),
  );
}
