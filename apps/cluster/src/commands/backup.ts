/**
 * `synod backup` and `synod restore`: write the state of a cluster to a file, and create a new cluster from that file.
 */

import { InvalidArgumentError } from '@synod/core';
import { parseInteger, parseNodeId } from '@synod/core/toolkit';
import { formatTerm } from '@synod/node';
import {
  applicationKind,
  type BackupSummary,
  describeKind,
  type NewCluster,
  readBackupHeader,
  writeBackupFile,
} from '@synod/node/internal';
import { formatAmount } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import { parseIds } from '../addresses.js';
import { parseEngineKind } from '../config/node-flags.js';
import type { ClusterIdentity } from '../local/cluster-directory.js';
import { nodesMax } from '../local/local-cluster.js';
import { makeOfflineBackup } from '../offline/offline-backup.js';
import { restoreCluster, verifyBackupFile } from '../offline/store-backup.js';
import { addEndpointFlags, downloadFrom, type EndpointFlags } from './keys.js';
import { paintFor, printLine } from './terminal.js';

interface BackupFlags extends EndpointFlags {
  readonly data?: string;
}

/** The options that {@link addNewClusterFlags} adds. */
export interface NewClusterFlags {
  readonly data: string;
  readonly nodes: string;
  readonly ids?: string;
  readonly engine?: string;
  readonly cluster?: string;
}

/** Adds the commands. */
export function addBackupCommands(program: Command): void {
  const backup = addEndpointFlags(
    program
      .command('backup [file]')
      .description(
        'write the state of a cluster to one file, from running nodes or from the disks of stopped ones',
      ),
  )
    .option(
      '--data <dir>',
      'data directory of a stopped node or cluster; reads the disks instead of --endpoint',
    )
    .addHelpText('after', backupHelp)
    .action(createBackup);
  backup
    .command('verify <file>')
    .description('check every byte of a backup, and that a store can be restored from it')
    .addHelpText(
      'after',
      '\nExit code 18: the backup is damaged. The message names the offset and the reason.',
    )
    .action(verifyBackup);
  addNewClusterFlags(program.command('restore <file>'), 'the engine of the backup')
    .description('create the directories of a new cluster from a backup')
    .option(
      '--bump-revision <n>',
      'raise the revision by more than the number of lost writes, such as 1000000000',
    )
    .addHelpText('after', restoreHelp)
    .action(restore);
}

/** Adds the options that describe a new cluster, and returns the same command. */
export function addNewClusterFlags(command: Command, defaultEngine: string): Command {
  return command
    .requiredOption('--data <dir>', 'directory of the new cluster; it must be empty or not exist')
    .option('--nodes <n>', `number of nodes, 1 to ${nodesMax}; their ids are n1, n2 and so on`, '3')
    .option('--ids <list>', 'ids of the nodes, as a,b,c, instead of --nodes')
    .option('--engine <name>', `engine, raft or paxos (default: ${defaultEngine})`)
    .option('--cluster <name>', 'name of the new cluster (default: a random name)');
}

const backupHelp = `
The file is renamed to its final name when it is complete and durable. An interrupted backup is removed.

From running nodes (--endpoint, a gateway or a node): the backup is linearizable, so it contains every write that was
acknowledged before the command began. It is a consistent snapshot. Writes continue meanwhile.

From disks (--data): the disks are not changed. With the directory of a cluster, the command uses all readable disks. If
these are a majority, the backup contains every write that was ever acknowledged. With fewer disks, or with the directory
of a single node, it contains the entries that are known to be committed, and the command prints how many entries follow.

A backup contains all keys with their revisions, the revision of the store, and open sessions. It does not contain the log,
votes, or the ids, incarnations and addresses of nodes.

For a node of the package synod, --endpoint is the URL of its request handler, and --data needs a node that was closed.

Exit codes: 5 endpoint unreachable, 6 no leader, 10 no disk can be read, 13 a node is running on --data, 18 received data
was damaged.

Example:
  $ synod backup monday.backup --endpoint http://127.0.0.1:8700
  $ synod backup monday.backup --data ./synod-data
  $ synod backup verify monday.backup`;

const restoreHelp = `
The whole backup is checked first. If it is damaged, nothing is created, and the error names the offset and the reason. The
directory is renamed to its final name when it is complete and durable.

The new cluster has the keys with their revisions, the revision of the store, and the open sessions of the backup. So a
client that retries a command of its session gets the first result. Writes after the backup are lost, and their revisions
are used again unless you pass --bump-revision. Pass it if clients use locks, elections, watches or caches: fencing tokens
then keep growing, and watches from before the restore are canceled, so that their clients read the keys again.

The cluster and its nodes get a new identity, so nodes of the old cluster are refused. Stop the old nodes, so that no
client writes to them.

Example:
  $ synod restore monday.backup --data ./restored --nodes 3
  $ synod up --data ./restored

On several machines: move the directory of each node to its machine, and start synod node with the --cluster that this
command prints.`;

async function createBackup(file: string | undefined, flags: BackupFlags): Promise<void> {
  if (file === undefined) throw new InvalidArgumentError('the backup file is missing: use synod backup FILE');
  if (flags.data !== undefined) return await backupDisks(file, flags.data);
  printSummary(file, await writeBackupFile(file, downloadFrom(flags, '/v1/backup')));
}

async function backupDisks(file: string, data: string): Promise<void> {
  const backup = await makeOfflineBackup({ data, file, nowMs: Date.now() });
  const paint = paintFor(process.stdout);
  printSummary(file, backup);
  for (const [node, why] of backup.unreadable) printLine(paint.red(`  not used: ${node}: ${why}`));
  if (backup.confirmed)
    return printLine(
      '  complete: it contains every acknowledged write, because the disks of a majority were read',
    );
  printLine(
    paint.red(
      `  possibly incomplete: the available disks are not a majority. ${backup.entriesAfter} later entries on ${backup.header.node}, which may have been acknowledged, are not included`,
    ),
  );
}

async function verifyBackup(file: string): Promise<void> {
  if (await isOfApplication(file)) {
    const { cluster, node, createdMs, version, bytes } = await (await import('synod')).verifyBackup(file);
    printLine(`${paintFor(process.stdout).bold(file)}: ${bytes} bytes`);
    printLine(`  state     ${describeKind(applicationKind)}, version ${version}`);
    printLine(`  cluster   ${cluster}, backed up from ${node}, ${new Date(createdMs).toISOString()}`);
  } else {
    const verified = await verifyBackupFile(file);
    printSummary(file, verified);
    printLine(`  sessions  ${verified.sessions}`);
    printLine(`  digest    ${verified.hash}`);
  }
  printLine('valid: all checksums match, and the state can be restored');
}

async function isOfApplication(file: string): Promise<boolean> {
  return (await readBackupHeader(file)).machineKind === applicationKind;
}

function printSummary(file: string, { header, trailer, fileBytes }: BackupSummary): void {
  const paint = paintFor(process.stdout);
  const { cluster, node, engine, index, term, revision, keys, createdMs, membership } = header;
  printLine(`${paint.bold(file)}: ${fileBytes} bytes`);
  const state =
    header.machineKind === undefined
      ? `revision ${revision}, ${formatAmount(keys, 'key')}`
      : describeKind(header.machineKind);
  printLine(`  state     ${state}, index ${index}, ${formatTerm(engine, term)}`);
  printLine(
    `  cluster   ${cluster} (${engine}), backed up from ${node}, ${new Date(createdMs).toISOString()}`,
  );
  printLine(`  members   ${membership.members.map((member) => `${member.id} (${member.role})`).join(', ')}`);
  printLine(`  checksum  crc32c ${trailer.checksum.toString(16).padStart(8, '0')} of ${trailer.bytes} bytes`);
}

async function restore(
  file: string,
  flags: NewClusterFlags & { readonly bumpRevision?: string },
): Promise<void> {
  const bumpRevision =
    flags.bumpRevision === undefined
      ? undefined
      : parseInteger(Number(flags.bumpRevision), '--bump-revision', 1, 2 ** 50);
  if (await isOfApplication(file)) {
    if (bumpRevision !== undefined)
      throw new InvalidArgumentError(
        `--bump-revision is for the key-value store, but ${file} holds the state of an application, whose fencing tokens always keep growing: leave it out`,
      );
    const options = { file, ...parseNewCluster(flags) };
    const { cluster, engine } = await (await import('synod')).restore(options);
    printLine(
      `${paintFor(process.stdout).green('restored')}: ${cluster} (${engine}), ${options.ids.join(', ')}`,
    );
    return printLine(
      `  start     open each node with directory: '${flags.data}/ID', cluster: '${cluster}', engine: '${engine}'`,
    );
  }
  const { identity, machine } = await restoreCluster({ file, bumpRevision, ...parseNewCluster(flags) });
  const { cluster, engine, nodes } = identity;
  const { revision, keys } = machine.stats();
  const paint = paintFor(process.stdout);
  printLine(
    `${paint.green('restored')}: ${cluster} (${engine}), ${nodes.join(', ')}, revision ${revision}, ${formatAmount(keys, 'key')}`,
  );
  printStartCommand(flags.data, identity);
}

/** Checks and converts the options of a new cluster. */
export function parseNewCluster(flags: NewClusterFlags): NewCluster {
  const count = parseInteger(Number(flags.nodes), '--nodes', 1, nodesMax);
  const ids =
    flags.ids === undefined
      ? Array.from({ length: count }, (_, position) => parseNodeId(`n${position + 1}`, '--nodes'))
      : parseIds(flags.ids, '--ids');
  return {
    directory: flags.data,
    ids,
    engine: flags.engine === undefined ? undefined : parseEngineKind(flags.engine),
    cluster: flags.cluster,
  };
}

/** Prints how to start a new cluster. */
export function printStartCommand(data: string, { engine }: ClusterIdentity): void {
  printLine(`  start     synod up --data ${data}${engine === 'raft' ? '' : ` --engine ${engine}`}`);
}
