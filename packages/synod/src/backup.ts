/** Takes, checks and restores backups. The file format is loaded at the first use. */
import { DecodeError, type EngineKind, InvalidArgumentError, type NodeId } from '@synod/core';
import { describeValue, parseKnown, parseNodeId, parseString } from '@synod/core/toolkit';
import type { ClusterNode } from '@synod/node';
import type { ReplicatedMachine } from './machine/replicated-machine.js';
import { parseEngine } from './options.js';

/** Describes a backup. */
export interface BackupInfo {
  /** Name of the cluster that it comes from. */
  readonly cluster: string;
  /** The node that took it. */
  readonly node: NodeId;
  /** When it was taken, in milliseconds since 1970. */
  readonly createdMs: number;
  /** Version of the machine that the state belongs to. */
  readonly version: number;
  /** Size of the file. */
  readonly bytes: number;
}

/** Options of {@link restore}. */
export interface RestoreOptions {
  /** Path of the backup. */
  readonly file: string;
  /** An empty or missing directory. It gets one subdirectory for each node, named after its id. */
  readonly directory: string;
  /** Ids of the founding members of the new cluster. */
  readonly ids: readonly NodeId[];
  /** Name of the new cluster. Default: a random name. */
  readonly cluster?: string | undefined;
  /** Consensus protocol of the new cluster. Default: that of the backup. */
  readonly engine?: EngineKind | undefined;
}

/** The options that `open` needs for the nodes of a restored cluster. */
export interface RestoredCluster {
  /** Name of the cluster. */
  readonly cluster: string;
  /** Its consensus protocol. */
  readonly engine: EngineKind;
}

/**
 * After a restore, `context.index` continues from the time of day multiplied by this number. No cluster runs that many
 * handlers in a millisecond, so no earlier cluster has got as far, even if it was restored from the same backup.
 */
const indexesPerMs = 1000;

/**
 * Creates the directories of a new cluster from a backup, with the state, timers, sessions, idempotency keys and version.
 * `context.index` and the tokens of leader tasks continue above all numbers of the old cluster, including those from after
 * the backup, provided that the clock of this machine is right. Counters in the state go back. So do the positions of events,
 * which therefore get a new `epoch`.
 *
 * @throws SynodError `BACKUP_DAMAGED`, and InvalidArgumentError when the directory is not empty or the backup comes from
 * the key-value store. Nothing is created then.
 *
 * @example
 * ```ts
 * const restored = await restore({ file: 'monday.backup', directory: 'restored', ids: ['n1', 'n2', 'n3'] });
 * const node = await open({ machine, id: 'n1', directory: 'restored/n1', peers, token, ...restored });
 * ```
 */
export async function restore(options: RestoreOptions): Promise<RestoredCluster> {
  const { file, ids } = parseKnown(options, 'options', ['file', 'directory', 'ids', 'cluster', 'engine']);
  if (!Array.isArray(ids))
    throw new InvalidArgumentError(
      `ids is ${describeValue(ids)}: it must be an array such as ['n1', 'n2', 'n3']`,
    );
  const target = {
    directory: parseString(options.directory, 'directory'),
    ids: ids.map((id) => parseNodeId(id, 'an id in ids')),
    cluster: options.cluster === undefined ? undefined : parseString(options.cluster, 'cluster'),
    engine: options.engine === undefined ? undefined : parseEngine(options.engine),
  };
  const { applicationKind, createNodeDirectories } = await import('@synod/node/internal/backup');
  const { identity } = await createNodeDirectories(target, applicationKind, async () => {
    const { tree, root, header } = await load(file);
    const nowMs = Math.max(Date.now(), header.createdMs, root.nowMs);
    const index = Math.max(root.index + 1, nowMs * indexesPerMs);
    tree.set(root, 'index', index);
    tree.set(root, 'epoch', index);
    // No task of the old cluster is current any more.
    tree.delete(root, 'leaderToken');
    return { header, machine: { snapshot: () => tree.snapshot(root) } };
  });
  return { cluster: identity.cluster, engine: identity.engine };
}

/**
 * Checks every byte of a backup, and that its state can be read.
 *
 * @throws SynodError `BACKUP_DAMAGED`, and InvalidArgumentError when the file is missing or comes from the key-value store.
 */
export async function verifyBackup(file: string): Promise<BackupInfo> {
  const { header, root, fileBytes } = await load(file);
  const { cluster, node, createdMs } = header;
  return { cluster, node, createdMs, version: root.version, bytes: fileBytes };
}

/** Returns the bytes of a backup with every command that was answered before this call. Waits through elections. */
export async function streamBackup(
  node: ClusterNode<unknown>,
  machine: ReplicatedMachine,
  timeoutMs = node.requestTimeoutMs,
): Promise<{ readonly body: Iterable<Uint8Array> }> {
  const { applicationKind, takeBackup } = await import('@synod/node/internal/backup');
  const source = { node: node.id, cluster: node.cluster, engine: node.engine };
  const capture = () => ({ machineKind: applicationKind, revision: 0, keys: 0, content: machine.snapshot() });
  return await node.retry((leftMs) => takeBackup(source, node, capture, leftMs), { timeoutMs });
}

/** Writes a backup of a running node to a new file. */
export async function saveBackup(
  node: ClusterNode<unknown>,
  machine: ReplicatedMachine,
  file: string,
): Promise<void> {
  const { checkAbsent, writeBackupFile } = await import('@synod/node/internal/backup');
  await checkAbsent(parseString(file, 'file'));
  await writeBackupFile(file, (await streamBackup(node, machine)).body);
}

/** The part of the replicated data that can be interpreted without the machine. */
type StoredRoot = Readonly<Record<'version' | 'index' | 'nowMs', number>>;

async function load(file: string) {
  const { applicationKind, readBackup, readBackupFile } = await import('@synod/node/internal/backup');
  const { StateTree } = await import('./state/state-tree.js');
  const tree = new StateTree();
  let root: StoredRoot = { version: 0, index: 0, nowMs: 0 };
  const reader = tree.restore((read) => {
    if (Object.keys(root).some((name) => typeof Reflect.get(read, name) !== 'number'))
      throw new DecodeError('it is not the state of a machine');
    root = read as StoredRoot;
  });
  const summary = await readBackup(readBackupFile(parseString(file, 'file')), applicationKind, reader);
  return { ...summary, tree, root };
}
