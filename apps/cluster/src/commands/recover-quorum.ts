/** `synod recover-quorum`: lets a node continue after a majority of the cluster was lost permanently. */

import * as path from 'node:path';
import { createMembership, InvalidArgumentError, type NodeId } from '@synod/core';
import { MemberNames } from '@synod/etcd-server/internal';
import { type QuorumRecovery, recoverQuorum } from '@synod/raft';
import { openWalDirectory } from '@synod/storage-wal';
import type { Command } from 'commander';
import { parseIds } from '../addresses.js';
import { isNodeDirectory } from '../offline/node-directory.js';
import { paintFor, printLine } from './terminal.js';

interface RecoverFlags {
  readonly data: string;
  readonly members: string;
  readonly yes?: boolean;
}

/** Adds the command. */
export function addRecoverQuorumCommand(program: Command): void {
  program
    .command('recover-quorum')
    .description(
      'make the remaining nodes the only members after a majority was lost permanently; can lose acknowledged writes',
    )
    .requiredOption('--data <dir>', 'data directory of one remaining node, which must be stopped')
    .requiredOption(
      '--members <list>',
      'ids or names of all remaining nodes, as n1,n2; they become the only members',
    )
    .option('--yes', 'apply the change; without this option the command only prints it')
    .addHelpText(
      'after',
      `
If the disks of a majority of the nodes are lost permanently, the remaining nodes cannot elect a leader, and no write or
linearizable read succeeds. This command makes the nodes in --members the only members.

Use it only if there is no alternative:
  - If a majority can be started, start it instead. Nothing is lost then, and this command refuses to run.
  - Acknowledged writes that only the lost nodes had are lost. Unacknowledged writes in the log of this node take effect.
  - Never start the lost nodes with their old data again: they could form a second cluster.

If several nodes remain:
  1. Stop them all, and copy their directories.
  2. Run the command for each of them without --yes, and compare the lines "log ends at". Choose the node with the highest
     term and, among equal terms, the highest index.
  3. Run it with --yes for this node only. The others get the new members from it.
  4. Start all remaining nodes. New nodes can join later with new ids.

Example, if only n1 remains:
  $ synod recover-quorum --data ./synod-data/n1 --members n1
  $ synod recover-quorum --data ./synod-data/n1 --members n1 --yes`,
    )
    .action(run);
}

async function run(flags: RecoverFlags): Promise<void> {
  const directory = path.resolve(flags.data);
  const names = await MemberNames.read(directory);
  const survivors = parseIds(flags.members, '--members').map((name) => names.idOf(name));
  // Detects a mistyped path. Without this check, opening the storage would silently create a new data directory.
  if (!(await isNodeDirectory(directory)))
    throw new InvalidArgumentError(
      `--data: ${directory} is not the data directory of a node, because it has no subdirectory wal: use one such as ./synod-data/n1`,
    );
  const storage = await openWalDirectory(directory);
  try {
    const { admitted, identity } = storage.incarnations;
    if (!admitted || identity === undefined)
      throw new InvalidArgumentError(
        `--data: the node in ${directory} was never admitted to the cluster, so it has no state to recover. Use the directory of another node`,
      );
    const recovered = storage.recover();
    if (recovered.identity?.engine === 'paxos')
      throw new InvalidArgumentError(
        '--data has a log of Multi-Paxos, but this command supports only Raft: use "synod backup --data" and "synod restore"',
      );
    const { id, founders } = identity;
    const recovery = recoverQuorum({ id, membership: createMembership(founders), recovered, survivors });
    const { before, after, logEnd, commitIndex, entry } = recovery;
    printRecovery(names.inText(id), { ...names.inDocument({ before, after }), logEnd, commitIndex, entry });
    if (flags.yes !== true) return printLine('\nNothing was changed. Use --yes to apply the change.');
    await storage.save(recovery.write);
    const started = names.inText(survivors.join(', '));
    printLine(`\nDone. Start ${started}. Never start the other nodes with their old data again.`);
  } catch (error) {
    throw names.inError(error);
  } finally {
    await storage.close();
  }
}

function printRecovery(
  id: NodeId,
  { before, after, logEnd, commitIndex, entry }: Omit<QuorumRecovery, 'write'>,
): void {
  const paint = paintFor(process.stdout);
  const left = after.members.map((member) => member.id);
  const lost = before.members.map((member) => member.id).filter((each) => !left.includes(each));
  printLine(`${paint.bold(id)}: log ends at index ${logEnd.index}, term ${logEnd.term}`);
  printLine(`  old members    ${before.members.map((member) => `${member.id} (${member.role})`).join(', ')}`);
  printLine(`  new members    ${left.join(', ')}, from index ${entry.index}, term ${entry.term}`);
  printLine(`  removed        ${paint.red(lost.join(', '))}`);
  printLine(
    `  committed through index ${commitIndex} as known to this node; ${uncertain(logEnd.index - commitIndex)}`,
  );
}

function uncertain(entries: number): string {
  if (entries === 0) return 'no entries follow';
  const subject =
    entries === 1 ? 'the entry that follows becomes' : `the ${entries} entries that follow become`;
  return `${subject} committed, even if not acknowledged`;
}
