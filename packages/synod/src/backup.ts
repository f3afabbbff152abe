/** Checks and restores the backups of `embed` and `open`, and recovers their quorum. The code is loaded at the first use. */
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { parseChoice, parseKnown } from '@synod/core/toolkit';
import type { CallOptions } from '@synod/node';
import type { CreatedCluster, NewCluster, Recovery } from '@synod/node/backup';
import { type LimitedTask, limitTask, loadCode, typedSystemError } from '@synod/node/internal/tasks';

type Backups = typeof import('@synod/node/backup');

/** Describes a backup. */
export interface BackupInfo {
  /** Name of the cluster that it comes from. */
  readonly cluster: string;
  /** The node that took it. */
  readonly node: NodeId;
  /** When it was taken, in milliseconds since 1970. */
  readonly createdMs: number;
  /** Version of the machine that the state belongs to; 0 for the key-value store. */
  readonly version: number;
  /** Size of the file. */
  readonly bytes: number;
}

/** Options of {@link restore}. */
export interface RestoreOptions extends Omit<NewCluster, 'keepsNumbers'> {
  /** Path of the backup. */
  readonly file: string;
}

/** The options that `open` needs for the nodes of a restored cluster. */
export type RestoredCluster = Pick<CreatedCluster, 'cluster' | 'engine'>;

/** Options of {@link recoverQuorum}. */
export interface RecoveryOptions {
  /** Data directory of the node that continues. It must be closed. */
  readonly directory: string;
  /** All nodes that still have their data. The recovery is refused if they are a quorum. Default: only this node. */
  readonly survivors?: readonly NodeId[] | undefined;
  /** Changes nothing, and only checks and describes the directory. Default `false`. */
  readonly dryRun?: boolean | undefined;
}

/**
 * Creates the directories of a new cluster from a backup of `embed` or `open`. This begins a new epoch: nodes of the old
 * cluster are refused, and revisions, `context.index` and all fencing tokens continue above those of the old cluster,
 * including those from after the backup, provided that the clock of this machine is right. Counters in a machine's state
 * go back. So do the positions of its events, which therefore get a new `epoch`.
 *
 * @param limits - Time limit and signal. Default: none. After they are exceeded, all directories appear or none.
 * @throws SynodError `BACKUP_DAMAGED`, and InvalidArgumentError when the directory is not empty. Nothing is created then.
 *
 * @example
 * ```ts
 * const restored = await restore({ file: 'monday.backup', directory: 'restored', ids: ['n1', 'n2', 'n3'] });
 * const node = await open({ machine, id: 'n1', directory: 'restored/n1', peers, token, ...restored });
 * ```
 */
export async function restore(options: RestoreOptions, limits?: CallOptions): Promise<RestoredCluster> {
  const { file, directory } = parseKnown(options, 'options', [
    'file',
    'directory',
    'ids',
    'cluster',
    'engine',
  ]);
  const { cluster, engine } = await withBackups(
    { what: 'restore', directory },
    limits,
    async (code, signal) =>
      code.restore({ ...options, machine: (await machineFor(code, file)).machine }, { signal }),
  );
  return { cluster, engine };
}

/**
 * Checks every byte of a backup of `embed` or `open`, and that its state can be read.
 *
 * @throws SynodError `BACKUP_DAMAGED`, and InvalidArgumentError when the file is missing.
 */
export async function verifyBackup(file: string, limits?: CallOptions): Promise<BackupInfo> {
  return await withBackups({ what: 'verifyBackup', effect: 'none' }, limits, async (code, signal) => {
    const { machine, version } = await machineFor(code, file);
    const { header, fileBytes } = await code.readBackup(file, machine, { signal });
    const { cluster, node, createdMs } = header;
    return { cluster, node, createdMs, version: version(), bytes: fileBytes };
  });
}

/**
 * Makes one node of `embed` or `open` the only member, after a majority of its cluster was lost permanently. Like
 * {@link restore}, this begins a new epoch. Open the node with its usual options afterwards, and let other nodes join with
 * empty directories.
 *
 * **It can lose acknowledged writes**: those that only other nodes have stored. The writes at the end of this node's log
 * take effect, even if they were never acknowledged. Of a damaged log, the writes from the first damage on are lost too:
 * call it with `dryRun` first, and look at `damage` and `lostThrough` in the result.
 *
 * @param limits - Time limit and signal. Default: none. A recovery that has begun to write is completed after them.
 * @throws InvalidArgumentError when the directory is not that of a member, or the survivors are still a quorum, and a
 * SynodError `STORAGE_LOCKED` when the node is running.
 */
export async function recoverQuorum(options: RecoveryOptions, limits?: CallOptions): Promise<Recovery> {
  const { dryRun = false, ...target } = parseKnown(options, 'options', ['directory', 'survivors', 'dryRun']);
  const { directory } = target;
  const effect = parseChoice(dryRun, 'dryRun', [true, false]) ? 'none' : 'unknown';
  return await withBackups({ what: 'recoverQuorum', directory, effect }, limits, async (code, signal) => {
    const recovery = await code.recoverQuorum(target, { signal });
    if (dryRun) return recovery;
    const kinds = await loadCode('the recovery', () => import('@synod/node/internal'));
    const { machine } = await emptyMachine(await kinds.readMachineKind(directory), directory);
    return await code.recoverQuorum({ ...target, machine }, { signal });
  });
}

/** Loads the code for backup files, and runs a task within limits. An error of the file system has the effect of the task. */
async function withBackups<Value>(
  task: LimitedTask,
  limits: CallOptions | undefined,
  use: (code: Backups, signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const load = () => loadCode('the code for backup files', () => import('@synod/node/backup'));
  return await limitTask(task, limits, async (signal) => use(await load(), signal)).catch(
    (error: unknown) => {
      throw typedSystemError(error, task.directory ?? 'the backup', task.effect ?? 'unknown');
    },
  );
}

/** Returns a state machine that can read a backup. */
async function machineFor(code: Backups, file: string) {
  const { machineKind } = await code.readBackupHeader(file).catch((error: unknown) => {
    throw typedSystemError(error, file);
  });
  return await emptyMachine(machineKind, file);
}

/** Returns a state machine for the data at a path, and the version of the state once it has read it. */
async function emptyMachine(kind: string | undefined, path: string) {
  if (kind === 'kv') {
    const code = await loadCode('the store', () => import('@synod/etcd-server/internal/embed'));
    return { machine: new code.KvStateMachine(), version: () => 0 };
  }
  if (kind !== 'synod')
    throw new InvalidArgumentError(
      `${path} contains a state machine of your own: pass it to @synod/node/backup`,
    );
  const code = await loadCode('the state of machines', () => import('./machine/replicated-machine.js'));
  const machine = new code.ReplicatedMachine();
  return { machine, version: () => machine.root.version };
}
