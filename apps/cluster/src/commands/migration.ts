/** `synod import`, `synod export` and `synod move`: bring data from and to etcd. */
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { InvalidArgumentError } from '@synod/core';
import {
  copyFromEtcd,
  copyToEtcd,
  createEtcdSnapshot,
  type EtcdEndpoint,
  prepareEtcd,
  readEtcdSnapshot,
} from '@synod/etcd-server';
import type { KvStateMachine } from '@synod/etcd-server/kv';
import { checkAbsent, readBackupFile, writeNewFile } from '@synod/node/internal';
import type { NodeStatusDocument } from '@synod/telemetry';
import { formatAmount } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import { parseUrl } from '../addresses.js';
import { makeOfflineBackup } from '../offline/offline-backup.js';
import { createCluster, loadBackup } from '../offline/store-backup.js';
import { readSecurityFile, readTlsFiles } from '../security/security-files.js';
import { addNewClusterFlags, type NewClusterFlags, parseNewCluster, printStartCommand } from './backup.js';
import { addEndpointFlags, downloadFrom, type EndpointFlags, withClient } from './keys.js';
import { paintFor, printLine } from './terminal.js';

interface EtcdFlags {
  readonly etcdCacert?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
}

interface MoveFlags extends EndpointFlags, EtcdFlags {
  readonly data?: string;
  readonly undo?: boolean;
}

/** Adds the commands. */
export function addMigrationCommands(program: Command): void {
  addEtcdFlags(addNewClusterFlags(program.command('import <file-or-url>'), 'raft'))
    .description('create the directories of a new cluster from an etcd snapshot, or from a running etcd')
    .addHelpText('after', importHelp)
    .action(importFromEtcd);
  addEtcdFlags(addEndpointFlags(program.command('export <file-or-url>')))
    .description('write the data of a running cluster to an etcd snapshot, or to a running etcd')
    .addHelpText('after', exportHelp)
    .action(exportToEtcd);
  addEtcdFlags(addEndpointFlags(program.command('move [file-or-url]')))
    .description('move the data to etcd for good, from a running store or from the disks of a stopped one')
    .option('--data <dir>', 'data directory of a stopped node, or one that contains those of a majority')
    .option('--undo', 'let a frozen store accept changes again')
    .addHelpText('after', moveHelp)
    .action(moveToEtcd);
}

const importHelp = `
The new cluster has the keys with their history and revisions, the leases, and the users and roles. Stop all writers
first: later writes are not copied.

Example:
  $ synod import http://127.0.0.1:2379 --data ./imported
  $ synod import snapshot.db --data ./imported
  $ synod up --data ./imported`;

const exportHelp = `
A snapshot has the keys with their history and revisions, the leases, and the users and roles. A running etcd must be
empty, and gets only the current keys, with new and larger revisions, and the leases. Stop all writers first, or use
synod move.

Example:
  $ synod export snapshot.db && etcdctl snapshot restore snapshot.db
  $ synod export http://127.0.0.1:2379`;

const moveHelp = `
Copies like synod export, but first freezes a running store: it then refuses all changes and renews no leases, so no
write is left behind and its locks end before etcd grants them again. Fencing tokens on etcd are larger than all earlier
ones. For an embedded store, --endpoint is the URL of its request handler, or of its port if that has an operatorToken.

Example:
  $ synod move http://127.0.0.1:2379 --endpoint http://127.0.0.1:8080/ops --token-file ops.token
  $ synod move http://127.0.0.1:2379 --data ./data`;

function addEtcdFlags(command: Command): Command {
  return command
    .option('--etcd-cacert <file>', 'certificate authorities of the running etcd, in PEM')
    .option('--etcd-cert <file>', 'client certificate to send to etcd, in PEM')
    .option('--etcd-key <file>', 'private key of that certificate, in PEM')
    .option('--etcd-user <name:password>', 'etcd user with the root role (environment: ETCDCTL_USER)');
}

async function importFromEtcd(source: string, flags: NewClusterFlags & EtcdFlags): Promise<void> {
  const etcd = parseEtcd(source, flags);
  const { identity, machine } = await createCluster(parseNewCluster(flags), async () => ({
    machine: await (etcd === undefined ? readEtcdSnapshot(source) : copyFromEtcd(etcd)),
  }));
  printResult('imported', machine);
  printLine(`  cluster   ${identity.cluster} (${identity.engine}), ${identity.nodes.join(', ')}`);
  printStartCommand(flags.data, identity);
}

async function exportToEtcd(target: string, flags: EndpointFlags & EtcdFlags): Promise<void> {
  const etcd = parseEtcd(target, flags);
  if (etcd === undefined) await checkAbsent(target);
  await writeToEtcd((await loadBackup(downloadFrom(flags, '/v1/backup'))).machine, target, etcd, 'exported');
}

async function moveToEtcd(target: string | undefined, flags: MoveFlags): Promise<void> {
  const setFrozen = (method: string) =>
    withClient(flags, (client) => client.request<{ frozen: boolean }>(method, '/v1/frozen', 'frozen'));
  if (flags.undo === true)
    return await setFrozen('DELETE').then(() => printLine('the store accepts changes again'));
  if (target === undefined)
    throw new InvalidArgumentError('the target is missing: use synod move URL_OF_ETCD, or a file');
  const etcd = parseEtcd(target, flags);
  if (etcd === undefined) await checkAbsent(target);
  if (flags.data !== undefined) return await writeToEtcd(await loadDisks(flags.data), target, etcd, 'moved');
  if (etcd !== undefined) {
    // Before the store is frozen, so that it keeps working meanwhile, and also if etcd cannot be used.
    const { document } = await withClient(flags, (client) =>
      client.request<NodeStatusDocument>('GET', '/v1/status', 'state'),
    );
    const revision = document.keyValue?.revision ?? 0;
    printLine(`raising the revision of etcd to ${revision}, so that fencing tokens keep growing`);
    await prepareEtcd(etcd, revision);
  }
  printLine('freezing the store. If the move fails, repeat it, or run the same command with --undo');
  await setFrozen('PUT');
  await writeToEtcd((await loadBackup(downloadFrom(flags, '/v1/backup'))).machine, target, etcd, 'moved');
}

/** Refuses a minority of the disks, because it can lack acknowledged writes and the latest fencing tokens. */
async function loadDisks(data: string): Promise<KvStateMachine> {
  const directory = await fs.mkdtemp(path.join(tmpdir(), 'synod-move-'));
  try {
    const file = path.join(directory, 'backup');
    const { confirmed, unreadable } = await makeOfflineBackup({ data, file, nowMs: Date.now() });
    if (confirmed) return (await loadBackup(readBackupFile(file))).machine;
    const reasons = [...unreadable].map(([node, why]) => ` (${node}: ${why})`).join('');
    throw new InvalidArgumentError(
      `--data: ${data} does not have the disks of a majority${reasons}, so acknowledged writes could be lost: ` +
        'copy the data directories of all nodes into one directory, or start the nodes and use --endpoint',
    );
  } finally {
    await fs.rm(directory, { recursive: true, force: true });
  }
}

async function writeToEtcd(
  machine: KvStateMachine,
  target: string,
  etcd: EtcdEndpoint | undefined,
  verb: string,
): Promise<void> {
  if (etcd === undefined) await writeNewFile(target, (await createEtcdSnapshot(machine)).chunks);
  else await copyToEtcd(machine, etcd);
  printResult(verb, machine);
  printLine(
    etcd === undefined
      ? `  restore   etcdctl snapshot restore ${target}`
      : '  not copied: history, users and roles; keys have new, larger revisions. A file would keep all of these',
  );
}

/** Returns undefined if the argument is a file. */
function parseEtcd(fileOrUrl: string, flags: EtcdFlags): EtcdEndpoint | undefined {
  if (!fileOrUrl.includes('://')) return undefined;
  const { etcdCacert, etcdCert: cert, etcdKey: key, etcdUser = process.env.ETCDCTL_USER } = flags;
  const own = readTlsFiles({ cert, key }, ['--etcd-cert', '--etcd-key']);
  const [name, ...password] = etcdUser?.split(':') ?? [];
  if (name && password.length === 0)
    throw new InvalidArgumentError('--etcd-user has no password: use NAME:PASSWORD');
  return {
    url: parseUrl(fileOrUrl, 'the URL of etcd', 'http', 'https'),
    tls: { cert: own?.cert, key: own?.key, ca: etcdCacert && readSecurityFile(etcdCacert, '--etcd-cacert') },
    user: name ? { name, password: password.join(':') } : undefined,
  };
}

function printResult(verb: string, machine: KvStateMachine): void {
  const { revision, keys } = machine.stats();
  const leases = [...machine.leaseIds()].length;
  printLine(
    `${paintFor(process.stdout).green(verb)}: revision ${revision}, ${formatAmount(keys, 'key')}, ${formatAmount(leases, 'lease')}`,
  );
}
