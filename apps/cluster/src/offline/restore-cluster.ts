/**
 * Creates a new cluster from a backup. Its nodes start with the backup as their snapshot, at its original log index, so
 * revisions and sessions continue from there. The identity is new: the cluster's name, and the incarnation of each
 * node, which all other nodes have recorded from the start. So no node of the old cluster can join by mistake, and the
 * first start needs only a majority of the nodes instead of all.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import {
  createMembership,
  type EngineKind,
  type GroupStorage,
  InvalidArgumentError,
  invariant,
  type LogPosition,
  type NodeId,
  type NodeIdentity,
  type SnapshotWriter,
  type Term,
} from '@synod/core';
import type { KvStateMachine } from '@synod/kv';
import { createDirectory, openWalDirectory, type WalStorage } from '@synod/storage-wal';
import {
  checkAbsent,
  readBackupFile,
  syncDirectory,
  type VerifiedBackup,
  verifyBackupFile,
} from '../backup/backup-file.js';
import { type ClusterIdentity, writeClusterIdentity } from '../node/cluster-directory.js';

/** Options of a restore. */
export interface RestoreOptions {
  /** Path of the backup file. */
  readonly file: string;
  /** Directory of the new cluster. It must be empty or not exist. */
  readonly directory: string;
  /** Ids of the new cluster's nodes. */
  readonly ids: readonly NodeId[];
  /** Engine of the new cluster. Default: the engine of the backup. */
  readonly engine: EngineKind | undefined;
  /** Name of the new cluster. Default: a random name. */
  readonly cluster: string | undefined;
}

/** A restored cluster. */
export interface RestoredCluster {
  /** Name, nodes and engine of the cluster. */
  readonly identity: ClusterIdentity;
  /** The backup that it was created from. */
  readonly backup: VerifiedBackup;
}

/** The only group of this program's nodes. */
const group = 0;

/** Suffix of the directory name while the directory is being created. */
const unfinishedSuffix = '.restoring';

/** Number of ordinals per Paxos round. The lowest digits of a ballot contain the ordinal of the member that made it. */
const ordinalsPerRound = 1_024;

/**
 * Creates the directories of a new cluster. They are renamed to their final name once all of them are complete and
 * durable.
 *
 * @param options - Backup file, target directory and identity.
 * @throws BackupDamagedError when the backup is damaged; nothing is created then.
 * @throws InvalidArgumentError when the target directory exists and is not empty.
 */
export async function restoreCluster(options: RestoreOptions): Promise<RestoredCluster> {
  const directory = path.resolve(options.directory);
  createMembership([...options.ids].sort());
  const unfinished = directory + unfinishedSuffix;
  await checkEmpty(directory);
  await checkAbsent(unfinished);
  const backup = await verifyBackupFile(options.file);
  const engine = options.engine ?? backup.header.engine;
  const cluster = options.cluster ?? `synod-${randomBytes(4).toString('hex')}`;
  const identity = { cluster, nodes: options.ids, engine };
  await createDirectory(unfinished);
  try {
    await createNodes(unfinished, options, backup, identity);
    await writeClusterIdentity(unfinished, identity);
    await syncDirectory(unfinished);
    // Removes the directory only if it is empty. If files were added to it meanwhile, the rename fails and so does the
    // restore.
    await fs.rmdir(directory).catch(() => undefined);
    await fs.rename(unfinished, directory);
    await syncDirectory(path.dirname(directory));
  } catch (error) {
    await fs.rm(unfinished, { recursive: true, force: true });
    throw error;
  }
  return { identity, backup };
}

/**
 * Stores the initial state of one founding member. Each founder must get the same state. A directory that already has a
 * log is not changed.
 *
 * @param directory - Data directory of the node.
 * @param founders - The founding members.
 * @param engine - Engine of the cluster.
 * @param machine - The state.
 */
export async function seedNode(
  directory: string,
  founders: readonly NodeId[],
  engine: EngineKind,
  machine: KvStateMachine,
): Promise<void> {
  const storage = await openWalDirectory(directory);
  try {
    const log = storage.group(group);
    if (log.recover().identity !== undefined) return;
    const at = { index: 1, term: termFor(engine, { engine: 'raft', term: 1 }) };
    const writer = await log.beginSnapshot({ ...at, membership: createMembership([...founders].sort()) });
    for (const chunk of machine.snapshot()) await writer.write(chunk);
    await writer.commit();
    await startLogAt(log, at, engine);
  } finally {
    await storage.close();
  }
}

async function createNodes(
  parent: string,
  { file, ids }: RestoreOptions,
  { header }: VerifiedBackup,
  { cluster, engine }: ClusterIdentity & { readonly engine: EngineKind },
): Promise<void> {
  const storages = new Map<NodeId, WalStorage>();
  try {
    for (const id of ids) storages.set(id, await openWalDirectory(path.join(parent, id)));
    const at: LogPosition = { index: header.index, term: termFor(engine, header) };
    const founders = [...ids].sort();
    const membership = createMembership(founders);
    const writers: SnapshotWriter[] = [];
    for (const storage of storages.values())
      writers.push(await storage.group(group).beginSnapshot({ ...at, membership }));
    await copyState(file, writers);
    for (const id of storages.keys())
      await initializeStorage({ id, founders, clusterId: cluster }, engine, storages, at);
  } finally {
    for (const storage of storages.values()) await storage.close();
  }
}

/** Reads the backup again and streams it to the storage of each node. */
async function copyState(file: string, writers: readonly SnapshotWriter[]): Promise<void> {
  for (const writer of writers) {
    const chunks: Uint8Array[] = [];
    let written = Promise.resolve();
    await readBackupFile(file, {
      chunk: (bytes) => {
        chunks.push(bytes.slice());
        written = written.then(async () => {
          const chunk = chunks.shift();
          invariant(chunk !== undefined, 'there is a chunk for every write');
          await writer.write(chunk);
        });
      },
      // Waits for the writes of one read before the next read, to limit memory use.
      pause: () => written,
    });
    await written;
    await writer.commit();
  }
}

/**
 * Initializes a node's storage: discards the log up to the snapshot, records the incarnations of the other nodes, and
 * admits this node to voting.
 */
async function initializeStorage(
  node: NodeIdentity,
  engine: EngineKind,
  storages: ReadonlyMap<NodeId, WalStorage>,
  at: LogPosition,
): Promise<void> {
  const storage = storages.get(node.id);
  invariant(storage !== undefined, `the storage of ${node.id} is open`);
  await startLogAt(storage.group(group), at, engine);
  for (const [peer, { incarnations }] of storages)
    if (peer !== node.id) await storage.incarnations.record(peer, incarnations.own);
  await storage.incarnations.admit(node);
}

function startLogAt(log: GroupStorage, at: LogPosition, engine: EngineKind): Promise<void> {
  return log.save({
    receipt: { sequence: 1, last: undefined },
    discardThrough: at,
    entries: [],
    identity: { engine, promisedMs: 0 },
  });
}

/**
 * Converts the term of a Raft backup for Paxos: a ballot of the first member, in the round with the number of the term.
 */
function termFor(engine: EngineKind, header: { readonly engine: EngineKind; readonly term: Term }): Term {
  if (engine === header.engine || engine === 'raft') return header.term;
  return header.term * ordinalsPerRound + 1;
}

async function checkEmpty(directory: string): Promise<void> {
  const names = await fs.readdir(directory).catch((): undefined => undefined);
  if (names === undefined) return await checkAbsent(directory);
  if (names.length === 0) return;
  throw new InvalidArgumentError(
    `${directory} is not empty: a backup can only be restored to an empty directory, so that no data is overwritten`,
  );
}
