/**
 * Creates a new cluster from a backup. Its nodes start with the backup as their snapshot. The snapshot keeps its
 * original log index, so the log continues from there. The cluster gets a new name and each node a new
 * incarnation (storage directory id), so no node of the old cluster can join by mistake. Each directory already records
 * the incarnations of all other nodes, so the first start needs only a majority of the nodes.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import {
  createMembership,
  type EngineKind,
  InvalidArgumentError,
  type LogPosition,
  type NodeId,
  type Term,
} from '@synod/core';
import { createDirectory, openWalDirectory, type WalStorage } from '@synod/storage-wal';
import { nextEpoch } from '../../identity/epoch.js';
import { writeMachineKind } from '../machine-kind.js';
import { checkAbsent, syncDirectory } from './backup-file.js';

/** Options of a new cluster. */
export interface NewCluster {
  /** Directory of the new cluster. It must be empty or not exist. */
  readonly directory: string;
  /** Ids of the new cluster's nodes. */
  readonly ids: readonly NodeId[];
  /** Engine of the new cluster. Default: the engine of the backup. */
  readonly engine: EngineKind | undefined;
  /** Name of the new cluster. Default: a random name. */
  readonly cluster: string | undefined;
}

/** Name, nodes and engine of a cluster that was created. */
export interface CreatedCluster {
  readonly cluster: string;
  readonly nodes: readonly NodeId[];
  readonly engine: EngineKind;
}

/** The state from which a cluster starts. */
export interface InitialState {
  readonly machine: { snapshot(): Iterable<Uint8Array> };
  /** Log position of the state in the cluster that it comes from. Default: {@link firstEntry}. */
  readonly header?: LogPosition & { readonly engine: EngineKind };
}

/** The log position that is given to a state imported from etcd. */
const firstEntry = { index: 1, term: 1, engine: 'raft' } as const;

/** Suffix of the directory name while the directory is being created, or its name inside an existing directory. */
const unfinishedSuffix = '.restoring';

/**
 * A Paxos ballot is its round times this value, plus the ordinal (a small unique number) of the member that created the
 * ballot.
 */
const ordinalsPerRound = 1_024;

/**
 * Creates the directories of a new cluster. They are renamed to their final name once all of them are complete and
 * durable.
 *
 * @param load - Returns the initial state. Called after the options have been checked.
 * @param addFiles - Adds files to the directory before it is renamed.
 * @throws InvalidArgumentError when the target directory exists and is not empty.
 */
export async function createNodeDirectories<State extends InitialState>(
  options: NewCluster,
  kind: string,
  load: () => Promise<State>,
  addFiles?: (directory: string, identity: CreatedCluster) => Promise<void>,
): Promise<State & { readonly identity: CreatedCluster }> {
  const directory = path.resolve(options.directory);
  createMembership([...options.ids].sort());
  // An existing directory may be a mounted volume, which cannot be replaced, and whose parent may be read-only.
  const exists = await checkEmpty(directory);
  const unfinished = exists ? path.join(directory, unfinishedSuffix) : directory + unfinishedSuffix;
  await checkAbsent(unfinished);
  const state = await load();
  const { machine, header = firstEntry } = state;
  const engine = options.engine ?? header.engine;
  if (options.cluster === '')
    throw new InvalidArgumentError('the name of the cluster is empty: give a name, or leave it out');
  const cluster = options.cluster ?? `synod-${randomBytes(4).toString('hex')}`;
  const identity = { cluster, nodes: options.ids, engine };
  await createDirectory(unfinished);
  try {
    await createNodes(unfinished, identity, { machine, header });
    for (const id of options.ids) await writeMachineKind(path.join(unfinished, id), kind);
    await addFiles?.(unfinished, identity);
    await syncDirectory(unfinished);
    await (exists ? moveUp(unfinished) : fs.rename(unfinished, directory));
    await syncDirectory(path.dirname(unfinished));
  } catch (error) {
    await fs.rm(unfinished, { recursive: true, force: true });
    throw error;
  }
  return { ...state, identity };
}

/**
 * Stores the initial state of one founding member. Each founder must get the same state. A directory that already has a
 * log is not changed.
 */
export async function seedNode(
  directory: string,
  founders: readonly NodeId[],
  engine: EngineKind,
  machine: InitialState['machine'],
): Promise<void> {
  const storage = await openWalDirectory(directory);
  try {
    if (storage.recover().identity !== undefined) return;
    await storeState(storage, founders, engine, { machine, header: firstEntry });
  } finally {
    await storage.close();
  }
}

async function createNodes(
  parent: string,
  { cluster, nodes, engine }: CreatedCluster,
  state: Required<InitialState>,
): Promise<void> {
  const storages = new Map<NodeId, WalStorage>();
  const founders = [...nodes].sort();
  const epoch = nextEpoch();
  try {
    for (const id of nodes) storages.set(id, await openWalDirectory(path.join(parent, id)));
    for (const [id, storage] of storages) {
      await storeState(storage, founders, engine, state);
      for (const [peer, { incarnations }] of storages)
        if (peer !== id) await storage.incarnations.record(peer, incarnations.own);
      await storage.incarnations.admit({ id, founders, clusterId: cluster, epoch });
    }
  } finally {
    for (const storage of storages.values()) await storage.close();
  }
}

/** Stores a state as the snapshot of an empty log. The log then continues at the index after the snapshot. */
async function storeState(
  log: WalStorage,
  founders: readonly NodeId[],
  engine: EngineKind,
  { machine, header }: Required<InitialState>,
): Promise<void> {
  const at: LogPosition = { index: header.index, term: termFor(engine, header) };
  const writer = await log.beginSnapshot({ ...at, membership: createMembership([...founders].sort()) });
  for (const chunk of machine.snapshot()) await writer.write(chunk);
  await writer.commit();
  await log.save({
    receipt: { sequence: 1, last: undefined },
    discardThrough: at,
    entries: [],
    identity: { engine, promisedMs: 0 },
  });
}

/**
 * Converts the term of a Raft backup to a Paxos ballot. The ballot's round equals the term, and its proposer is the
 * first member.
 */
function termFor(engine: EngineKind, header: { readonly engine: EngineKind; readonly term: Term }): Term {
  if (engine === header.engine || engine === 'raft') return header.term;
  return header.term * ordinalsPerRound + 1;
}

/** Moves the contents of a directory into its parent. Files come last, because they describe the nodes' directories. */
async function moveUp(directory: string): Promise<void> {
  const entries = await fs.readdir(directory, { withFileTypes: true });
  for (const { name } of entries.sort((a, b) => Number(a.isFile()) - Number(b.isFile()))) {
    const target = path.join(directory, '..', name);
    await checkAbsent(target);
    await fs.rename(path.join(directory, name), target);
  }
  await fs.rmdir(directory);
}

/** Returns whether the directory exists. A new volume counts as empty, although it has the folder `lost+found`. */
async function checkEmpty(directory: string): Promise<boolean> {
  const names = await fs.readdir(directory).catch((): undefined => undefined);
  if (names === undefined) return await checkAbsent(directory).then(() => false);
  if (names.every((name) => name === 'lost+found' || name === unfinishedSuffix)) return true;
  throw new InvalidArgumentError(
    `${directory} is not empty: a cluster can only be created in an empty directory, so that no data is overwritten`,
  );
}
