/** `synod restore`: creates a new cluster from a backup, from a snapshot of etcd, or from a running etcd. */

import { InvalidArgumentError } from '@synod/core';
import { parseChoice, parseInteger, parseNodeId } from '@synod/core/toolkit';
import { copyFromEtcd, isEtcdSnapshot, readEtcdSnapshot } from '@synod/etcd-server/internal';
import { applicationKind } from '@synod/node/internal';
import { type NewCluster, readBackupFile, readBackupHeader } from '@synod/node/internal/backup';
import type { Command } from 'commander';
import { parseIds } from '../addresses.js';
import { nodesMax } from '../local/local-cluster.js';
import { describeStore, type LoadStore, loadBackup, restoreCluster } from '../offline/store-backup.js';
import { addEtcdFlags, type EtcdFlags, parseEtcd } from './endpoint.js';
import { withTemporaryDirectory } from './temporary-directory.js';
import { paintFor, printLine } from './terminal.js';

interface RestoreFlags extends EtcdFlags {
  readonly data: string;
  readonly nodes: string;
  readonly ids?: string;
  readonly engine?: string;
  readonly cluster?: string;
  readonly bumpRevision?: string;
}

/** Adds the command. */
export function addRestoreCommand(program: Command): void {
  const command = program
    .command('restore')
    .description('create the directories of a new cluster from a backup, an etcd snapshot or a running etcd')
    .argument('<source>', 'file from synod backup or etcdctl snapshot save, or URL of a running etcd')
    .requiredOption('--data <dir>', 'directory of the new cluster; it must be empty or not exist')
    .option('--nodes <n>', `number of nodes, 1 to ${nodesMax}; their ids are n1, n2 and so on`, '3')
    .option('--ids <list>', 'ids of the nodes, as a,b,c, instead of --nodes')
    .option('--engine <name>', 'engine, raft or paxos (default: that of the backup, or raft)')
    .option('--cluster <name>', 'name of the new cluster (default: a random name)')
    .option(
      '--bump-revision <n>',
      'raise the revision by more than the number of lost writes, such as 1000000000',
    );
  addEtcdFlags(command).addHelpText('after', help).action(restore);
}

const help = `
The kind of a file is recognized by its content. The whole source is checked first. If it is damaged, nothing is created,
and the error names the reason. The directory is renamed to its final name when it is complete and durable.

The new cluster has the keys with their history and revisions, the leases, and the users and roles. Later writes are lost,
so stop all writers of a running etcd first. The revisions of lost writes are used again unless you pass --bump-revision.
Pass it if clients use locks, elections, watches or caches: fencing tokens then keep growing, and watches from before the
restore are canceled, so that their clients read the keys again.

The cluster and its nodes get a new identity, so nodes of the old cluster are refused. Stop the old nodes, so that no
client writes to them.

Example:
  $ synod restore monday.backup --data ./restored --nodes 3
  $ synod restore snapshot.db --data ./restored                   from etcdctl snapshot save
  $ synod restore http://127.0.0.1:2379 --data ./restored         from a running etcd
  $ synod demo --bare --data ./restored                           run the new cluster on this machine

On several machines: move the directory of each node to its machine, and start synod node with the --cluster that this
command prints, and with --peers.

Exit code 18: the backup is damaged.`;

async function restore(source: string, flags: RestoreFlags): Promise<void> {
  const options = parseNewCluster(flags);
  const bumpRevision =
    flags.bumpRevision === undefined
      ? undefined
      : parseInteger(Number(flags.bumpRevision), '--bump-revision', 1, 2 ** 50);
  const load = await storeIn(source, flags);
  if (load === undefined) {
    if (bumpRevision === undefined) return await restoreApplication(source, options);
    throw new InvalidArgumentError(
      `--bump-revision is for the key-value store, but ${source} holds the state of an application, whose fencing tokens always keep growing: leave it out`,
    );
  }
  const { identity, machine } = await restoreCluster({ bumpRevision, ...options }, load);
  const { cluster, engine, nodes } = identity;
  printLine(
    `${paintFor(process.stdout).green('restored')}: ${cluster} (${engine}), ${nodes.join(', ')}, ${describeStore(machine)}`,
  );
  printLine(
    `  start     synod demo --bare --data ${flags.data}${engine === 'raft' ? '' : ` --engine ${engine}`}`,
  );
}

function parseNewCluster(flags: RestoreFlags): NewCluster {
  const count = parseInteger(Number(flags.nodes), '--nodes', 1, nodesMax);
  const ids =
    flags.ids === undefined
      ? Array.from({ length: count }, (_, position) => parseNodeId(`n${position + 1}`, '--nodes'))
      : parseIds(flags.ids, '--ids');
  return {
    directory: flags.data,
    ids,
    engine: flags.engine === undefined ? undefined : parseChoice(flags.engine, '--engine', ['raft', 'paxos']),
    cluster: flags.cluster,
  };
}

/** Returns a function that loads the key-value store from the source, or `undefined` for the backup of an application. */
async function storeIn(source: string, flags: EtcdFlags): Promise<LoadStore | undefined> {
  const etcd = parseEtcd(source, flags);
  if (etcd !== undefined)
    return async () => ({
      machine: await withTemporaryDirectory((directory) => copyFromEtcd(etcd, directory)),
    });
  if (await isEtcdSnapshot(source)) return async () => ({ machine: await readEtcdSnapshot(source) });
  if ((await readBackupHeader(source)).machineKind === applicationKind) return undefined;
  return () => loadBackup(readBackupFile(source));
}

async function restoreApplication(file: string, options: NewCluster): Promise<void> {
  const { cluster, engine } = await (await import('synod')).restore({ file, ...options });
  printLine(
    `${paintFor(process.stdout).green('restored')}: ${cluster} (${engine}), ${options.ids.join(', ')}`,
  );
  printLine(
    `  start     open each node with directory: '${options.directory}/ID', cluster: '${cluster}', engine: '${engine}'`,
  );
}
