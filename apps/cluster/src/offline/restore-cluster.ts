/** Creates a cluster of the key-value store, in a directory for `synod up`. */
import type { KvStateMachine } from '@synod/kv';
import {
  createNodeDirectories,
  type InitialState,
  type NewCluster,
  readBackupFile,
  storeKind,
} from '@synod/node/internal';
import { loadBackup } from '../backup/store-backup.js';
import { type ClusterIdentity, writeClusterIdentity } from '../node/cluster-directory.js';

/** A restored cluster. */
export interface RestoredCluster {
  /** Name, nodes and engine of the cluster. */
  readonly identity: ClusterIdentity;
  /** Its initial state. */
  readonly machine: KvStateMachine;
}

/** Creates a cluster from a backup file. If the backup is damaged, nothing is created. */
export function restoreCluster(options: NewCluster & { readonly file: string }): Promise<RestoredCluster> {
  return createCluster(options, () => loadBackup(readBackupFile(options.file)));
}

/** Creates a cluster with the store that `load` returns. */
export function createCluster(
  options: NewCluster,
  load: () => Promise<InitialState & { readonly machine: KvStateMachine }>,
): Promise<RestoredCluster> {
  return createNodeDirectories(options, storeKind, load, writeClusterIdentity);
}
