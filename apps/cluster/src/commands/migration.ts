/** `synod import` and `synod export`: move data from and to etcd. */
import { InvalidArgumentError } from '@synod/core';
import {
  copyFromEtcd,
  copyToEtcd,
  createEtcdSnapshot,
  type EtcdEndpoint,
  readEtcdSnapshot,
} from '@synod/etcd-server';
import type { KvStateMachine } from '@synod/kv';
import { checkAbsent, writeNewFile } from '@synod/node/internal';
import { formatAmount } from '@synod/telemetry/internal';
import type { Command } from 'commander';
import { parseUrl } from '../addresses.js';
import { createCluster, loadBackup } from '../offline/store-backup.js';
import { readSecurityFile, readTlsFiles } from '../security/security-files.js';
import { addNewClusterFlags, type NewClusterFlags, parseNewCluster, printStartCommand } from './backup.js';
import { addEndpointFlags, downloadFrom, type EndpointFlags } from './keys.js';
import { paintFor, printLine } from './terminal.js';

interface EtcdFlags {
  readonly etcdCacert?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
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
empty, and gets only the current keys, with new revisions, and the leases. Stop all writers first.

Example:
  $ synod export snapshot.db && etcdctl snapshot restore snapshot.db
  $ synod export http://127.0.0.1:2379`;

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
  const { machine } = await loadBackup(downloadFrom(flags, '/v1/backup'));
  if (etcd === undefined) await writeNewFile(target, (await createEtcdSnapshot(machine)).chunks);
  else await copyToEtcd(machine, etcd);
  printResult('exported', machine);
  printLine(
    etcd === undefined
      ? `  restore   etcdctl snapshot restore ${target}`
      : '  not copied: revisions, history, users and roles. Export to a file to keep them',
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
