/**
 * Checks that a node's data directory belongs to the node and cluster given on the command line. The directory records
 * its owner when the node is first admitted, so swapped volumes, copied directories and mistyped lists are detected
 * before any message is sent.
 */
import * as fs from 'node:fs/promises';
import {
  type EngineKind,
  InvalidArgumentError,
  isSynodError,
  type Membership,
  type NodeId,
  type NodeIdentity,
  SynodError,
} from '@synod/core';
import { openWalDirectory } from '@synod/storage-wal';
import type { MembersDocument } from '../rest/rest-documents.js';
import type { NodeOptions } from './node-options.js';

/** The data directory belongs to a different node or cluster than the command line says. Nothing was changed in it. */
export class WrongDirectoryError extends SynodError {
  /** @param message - Names the option, its value, the value in the directory, and the remedy. */
  constructor(message: string) {
    super({ code: 'IDENTITY_MISMATCH', message });
  }
}

/**
 * Compares the owner of a data directory with the command line.
 *
 * @param recorded - Identity stored in the directory; `undefined` when the directory is new, or was created before
 * identities were stored.
 * @returns The founding members, or `undefined` when the node joins a cluster and does not know them yet.
 * @throws WrongDirectoryError when the directory belongs to another node or cluster.
 */
export function foundersFor(
  recorded: NodeIdentity | undefined,
  { id, cluster, data, founders }: Pick<NodeOptions, 'id' | 'cluster' | 'data' | 'founders'>,
): readonly NodeId[] | undefined {
  if (recorded === undefined) return founders;
  if (recorded.id !== id) {
    throw new WrongDirectoryError(
      `--id is ${id}, but ${data} is the directory of ${recorded.id}: directories were swapped or copied. ` +
        `Set --data to the directory of ${id}`,
    );
  }
  if (recorded.clusterId !== undefined && recorded.clusterId !== cluster) {
    throw new WrongDirectoryError(
      `--cluster is ${cluster}, but ${data} belongs to cluster ${recorded.clusterId}: use --cluster ` +
        `${recorded.clusterId}, or set --data to the directory of a node of ${cluster}`,
    );
  }
  return recorded.founders;
}

/**
 * Checks a directory before its node is added to a cluster. If the directory belonged to another cluster, the node
 * would resume its role there, and could acknowledge writes as that cluster's leader.
 *
 * @param id - Value of `--id`.
 * @param data - The directory. It is created if it does not exist.
 * @param joined - The cluster at the address of `--join`.
 * @throws WrongDirectoryError when the directory belongs to another node or cluster.
 */
export async function checkJoiningDirectory(
  id: NodeId,
  data: string,
  { cluster, founders }: MembersDocument,
): Promise<void> {
  const storage = await openWalDirectory(data).catch((error: unknown) => {
    throw withDataOption(error, data);
  });
  const { identity } = storage.incarnations;
  await storage.close();
  if (identity === undefined) return;
  const recorded = `${identity.id} of cluster ${identity.clusterId ?? cluster}, created with ${listOf(identity.founders)}`;
  const given = `${id} of cluster ${cluster}, created with ${listOf(founders)}`;
  if (recorded === given) return;
  throw new WrongDirectoryError(
    `--join would start ${given}, but ${data} is the directory of ${recorded}: set --data to an empty directory`,
  );
}

/**
 * Compares `--peers` with the members in the log. The option only provides addresses and cannot change the members. A
 * differing list is refused, because the operator probably meant it as a membership change.
 *
 * @param founders - The founding members.
 * @param membership - Current members according to the local log.
 * @param options - Options from the command line.
 * @throws WrongDirectoryError when the list matches neither the founding nor the current members.
 */
export function checkPeers(
  founders: readonly NodeId[],
  membership: Membership,
  { id, data, peers }: Pick<NodeOptions, 'id' | 'data' | 'peers'>,
): void {
  // A node that joined later may list any nodes that it knows.
  if (peers.length === 0 || !founders.includes(id)) return;
  const configured = listOf(peers.map((peer) => peer.id));
  const members = listOf(membership.members.map((member) => member.id));
  if (configured === listOf(founders) || configured === members) return;
  const recorded =
    members === listOf(founders) ? members : `${listOf(founders)} and now has the members ${members}`;
  throw new WrongDirectoryError(
    `--peers contains ${configured}, but the cluster of ${data} was created with ${recorded}: members are stored in the log, and ` +
      `--peers cannot change them. Set --peers to these nodes, then use "synod member add ID=URL" or "synod member ` +
      'remove ID". To combine nodes that were created as separate clusters, keep the directory of one of them, and start the ' +
      'others with empty directories and --join URL',
  );
}

/**
 * Returns the error for a log that was written by a different engine than `--engine` says.
 *
 * @param recorded - The engine that wrote the log.
 * @param engine - Value of `--engine`.
 * @param data - The directory.
 */
export function wrongEngine(recorded: string, engine: EngineKind, data: string): WrongDirectoryError {
  return new WrongDirectoryError(
    `--engine is ${engine}, but ${recorded} wrote the log in ${data}: use --engine ${recorded}. To change ` +
      `the engine, write the state to a file with "synod backup FILE" and create a new cluster from it with "synod restore ` +
      `FILE --data DIR --engine ${engine}"`,
  );
}

/** System errors for paths that cannot be used as a data directory. */
const unusableCodes: readonly unknown[] = ['EEXIST', 'ENOTDIR', 'ENOENT', 'EACCES', 'EPERM', 'EROFS'];

/**
 * Rewrites a system error about the data directory so that the message names the option `--data`.
 *
 * @param error - The error that was caught when the directory was opened.
 * @param data - The directory.
 * @returns An InvalidArgumentError, or the unchanged error if it does not mean that the path is unusable.
 */
export function withDataOption(error: unknown, data: string): unknown {
  if (isSynodError(error) || !(error instanceof Error) || !('code' in error)) return error;
  if (!unusableCodes.includes(error.code)) return error;
  return new InvalidArgumentError(
    `--data: ${data} cannot be used (${error.message}): use a directory that this user can write to`,
  );
}

function listOf(ids: readonly NodeId[]): string {
  return [...ids].sort().join(', ');
}

/**
 * Returns the identity that is stored in a data directory.
 *
 * @param recorded - The identity as read from the directory.
 * @param directory - Path of the directory, for error messages.
 * @throws InvalidArgumentError when the directory was created before identities were stored.
 */
export function ownerOf(recorded: NodeIdentity | undefined, directory: string): NodeIdentity {
  if (recorded !== undefined) return recorded;
  throw new InvalidArgumentError(
    `--data: ${directory} has no stored identity, because it was only used by an older release: start "synod node" on it ` +
      'once with this release, stop it, and try again',
  );
}

/** Returns whether a directory contains the log of a node. */
export async function isNodeDirectory(directory: string): Promise<boolean> {
  const names = await fs.readdir(directory).catch((): string[] => []);
  return names.includes('wal');
}
