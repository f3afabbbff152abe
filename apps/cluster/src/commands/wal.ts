/** `synod wal`: inspects the log of a stopped node and repairs what can be repaired. */

import * as path from 'node:path';
import { InvalidArgumentError } from '@synod/core';
import { MemberNames } from '@synod/etcd-server/internal';
import { parseIntegerText } from '@synod/etcd-server/internal/http';
import { readMachineKind, storeKind } from '@synod/node/internal';
import { type ClearMarkOptions, clearMark } from '@synod/node/system';
import {
  inspectWal,
  planWalRepair,
  type RepairPlan,
  type RepairReport,
  type RepairStep,
  repairWal,
  useWalDirectory,
  type WalInspection,
} from '@synod/storage-wal';
import type { Command } from 'commander';
import { base64Of } from '../api/key-encoding.js';
import { dumpDocuments, dumpLines, findingLines, inspectionLines } from '../offline/wal-report.js';
import { failure, outputDrained, printLine } from './terminal.js';

interface VerifyFlags {
  readonly json?: boolean;
}

interface DumpFlags extends VerifyFlags {
  readonly from?: string;
}

interface RepairFlags {
  readonly yes?: boolean;
  readonly discardAcknowledged?: boolean;
}

const clearMarkRisk = `If the mark is right, the node has forgotten votes and writes that it had acknowledged. Without the mark, the cluster
can lose acknowledged writes, and hand out revisions and fencing tokens again. Clear it only if the directory is the
node's newest, and the newer data that a peer has seen came from a copy that you do not want. That peer stays refused,
and must be replaced. While a majority runs, replace the marked node instead: that has no risk.`;

/** Adds the command. */
export function addWalCommand(program: Command): void {
  const wal = program.command('wal').description('inspect and repair the log of a stopped node');
  addVerify(wal);
  addDump(wal);
  addRepair(wal);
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
  corruption    Acknowledged data is damaged or missing. The node refuses to start, because votes and entries that other
                nodes rely on may be lost. Replace it with a new member with an empty directory, or restore a backup.
  leftover      An incomplete file that a crash left. The node removes it at the next start.
  retired       Acknowledged data was discarded with synod wal repair. No node can use the directory again.

Exit codes: 0 intact, 19 torn tail, 10 corruption, 17 retired, 13 a node is running on it, 2 not the directory of a node.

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

function addRepair(wal: Command): void {
  wal
    .command('repair <dir>')
    .description('remove a torn tail and leftover files; without --yes, only print the changes')
    .option('--yes', 'apply the changes')
    .option('--discard-acknowledged', 'also discard damaged acknowledged data, and retire the directory')
    .addHelpText(
      'after',
      `
By default, the command makes only safe changes: it removes a torn tail and incomplete files, a damaged clean-close mark if
the log is intact, and a damaged snapshot if the log still contains all of its entries. Removed data is kept in the
subdirectory set-aside. A node makes the first two changes itself when it starts, so a repair is rarely needed.

If acknowledged data is damaged, the command refuses. With --discard-acknowledged, it truncates the log at the damage, prints
what is lost, and retires the directory: no node can use it again. The lost data may include votes and entries that other
nodes rely on, and a voter without them can make the cluster lose data. The remaining data can be read with
synod backup --data. To continue:
  - if a majority of the other nodes is running, replace the node with a new member with a new id and an empty directory;
  - otherwise, restore the newest backup with synod restore. It can be one that was created from this directory.

Exit codes: 0 success or nothing to repair, 10 refused, 13 a node is running on it.

Example:
  $ synod wal repair ./synod-data/n1
  $ synod wal repair ./synod-data/n1 --yes`,
    )
    .action(repair);
}

function addClearMark(wal: Command): void {
  wal
    .command('clear-mark <dir>')
    .description('let a node start again that has stopped with DATA_LOST or INCARNATION_LOST')
    .option('--accept-data-loss', 'remove the mark; without this, only print it')
    .addHelpText('after', `\n${clearMarkRisk}\n\nExample:\n  $ synod wal clear-mark ./synod-data/n1`)
    .action(async (directory: string, { acceptDataLoss }: ClearMarkOptions) => {
      const mark = await clearMark(directory, { acceptDataLoss });
      if (mark === undefined) return printLine('The directory has no such mark.');
      const outcome = acceptDataLoss
        ? 'The mark was removed.'
        : 'Nothing was changed. Use --accept-data-loss to remove the mark.';
      printLine(`Mark: ${mark}\n\n${clearMarkRisk}\n\n${outcome}`);
    });
}

async function verify(directory: string, flags: VerifyFlags): Promise<void> {
  const inspection = await useWalDirectory(directory, (fileSystem) => inspectWal(fileSystem));
  const names = await MemberNames.read(directory);
  if (flags.json === true) printLine(JSON.stringify(documentOf(inspection), null, 2));
  else for (const line of inspectionLines(inspection)) printLine(names.inText(line));
  failUnlessIntact(directory, inspection);
}

function failUnlessIntact(directory: string, { verdict, findings }: WalInspection): void {
  if (verdict === 'whole') return;
  const [worst] = findings;
  const where = `${path.join(directory, worst?.file ?? '')} at offset ${worst?.offset ?? 0}`;
  if (verdict === 'torn')
    throw failure(
      'TORN_TAIL',
      `${where}: a crash interrupted a write that was never acknowledged. No action is needed. To remove it now, run "synod wal repair DIR --yes"`,
    );
  if (worst?.kind === 'retired')
    throw failure('STORAGE_RETIRED', `${where}: acknowledged data was discarded in this directory`);
  throw failure('STORAGE_CORRUPT', `${where}: acknowledged data is damaged or missing`);
}

/** Converts byte arrays and maps, which JSON cannot represent. */
function documentOf({ identity, log, ...rest }: WalInspection): object {
  const { hardState, ...state } = log;
  return {
    ...rest,
    identity: identity && { ...identity, peers: Object.fromEntries(identity.peers) },
    log: { ...state, hardStateBase64: hardState && base64Of(hardState) },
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

async function repair(directory: string, flags: RepairFlags): Promise<void> {
  const options = { discardAcknowledged: flags.discardAcknowledged === true };
  const plan = await useWalDirectory(directory, (fileSystem) => planWalRepair(fileSystem, options));
  printPlan(plan);
  const [unrepaired] = plan.unrepaired;
  if (unrepaired !== undefined) {
    const more = options.discardAcknowledged
      ? 'it cannot be repaired, even by discarding acknowledged data'
      : 'use --discard-acknowledged to see what a repair would discard';
    throw failure('STORAGE_CORRUPT', `acknowledged data is damaged, and nothing was changed; ${more}`);
  }
  if (plan.steps.length === 0) return printLine('Nothing to repair.');
  if (flags.yes !== true) return printLine('\nNothing was changed. Use --yes to apply the changes.');
  printReport(await useWalDirectory(directory, (fileSystem) => repairWal(fileSystem, options)));
}

function printPlan(plan: RepairPlan): void {
  const { inspection, steps, unrepaired, discardsAcknowledged, lost, lostBytesUnreadable } = plan;
  for (const finding of inspection.findings) for (const line of findingLines(finding)) printLine(line);
  if (unrepaired.length > 0) return;
  for (const step of steps) printLine(`step: ${describeStep(step)}`);
  if (!discardsAcknowledged) return;
  printLine('This discards acknowledged data, and no node can use this directory again.');
  const range = lost.entries === 0 ? '' : `, index ${lost.firstIndex} to ${lost.lastIndex}`;
  printLine(
    `lost, as far as readable: ${lost.entries} entries${range}, ${lost.hardStates} votes or promises`,
  );
  if (lostBytesUnreadable > 0) printLine(`also lost: the content of ${lostBytesUnreadable} unreadable bytes`);
}

function describeStep(step: RepairStep): string {
  switch (step.type) {
    case 'cut':
      return `truncate ${step.file} at offset ${step.offset}, which removes ${step.bytes} bytes: ${step.reason}`;
    case 'remove':
      return `remove ${step.file}: ${step.reason}`;
    case 'setAside':
      return `move ${step.file} to set-aside: ${step.reason}`;
    case 'rebuildIdentity':
      return `rebuild the identity of storage ${step.own}: ${step.reason}`;
    case 'retire':
      return `retire the directory: ${step.reason}`;
  }
}

function printReport({ kept, after }: RepairReport): void {
  for (const file of kept) printLine(`kept: ${file}`);
  const isRepaired = after.findings.every(({ kind }) => kind === 'retired');
  if (!isRepaired)
    throw new InvalidArgumentError(
      'the repair succeeded, but there is more to repair: run the command again',
    );
  printLine(
    after.verdict === 'whole'
      ? 'Done: the storage is intact.'
      : 'Done: the remaining data can be read with "synod backup FILE --data DIR".',
  );
}
