/**
 * The owner of a data directory. A node refuses a directory that belongs to another node or cluster; this file says so in
 * the terms of the command line.
 */
import * as fs from 'node:fs/promises';
import { InvalidArgumentError, isSynodError, SynodError } from '@synod/core';
import { IdentityMismatchError, PeersMismatchError } from '@synod/node';
import { UnprotectedNodeError } from '@synod/node/system';

/** Rewrites an error of a node's start so that the message names the options of the command line. */
export function withOptionNames(error: unknown, data: string): unknown {
  if (error instanceof UnprotectedNodeError)
    return new InvalidArgumentError(
      `other machines can reach the peer port at ${error.host}, so anyone could join the cluster, read all data and remove ` +
        'all members: add --peer-token-file or --peer-cert. On a network that you trust completely, add --insecure-allow-any-peer',
    );
  const message = describeMismatch(error, data);
  return message === undefined
    ? withDataOption(error, data)
    : new SynodError({ code: 'IDENTITY_MISMATCH', message });
}

function describeMismatch(error: unknown, data: string): string | undefined {
  if (error instanceof PeersMismatchError)
    return (
      `--peers contains ${error.given}, but the cluster of ${data} was created with ${error.recorded}: members are stored in the log, and ` +
      `--peers cannot change them. Set --peers to these nodes, then use "synod member add ID=URL" or "synod member ` +
      'remove ID". To combine nodes that were created as separate clusters, keep the directory of one of them, and start the ' +
      'others with empty directories and --join URL'
    );
  if (!(error instanceof IdentityMismatchError)) return undefined;
  const { option, given, recorded } = error;
  if (option === 'id')
    return (
      `--id is ${given}, but ${data} is the directory of ${recorded}: directories were swapped or copied. ` +
      `Set --data to the directory of ${given}`
    );
  if (option === 'clusterId')
    return (
      `--cluster is ${given}, but ${data} belongs to cluster ${recorded}: use --cluster ` +
      `${recorded}, or set --data to the directory of a node of ${given}, or to an empty directory to join it`
    );
  if (option !== 'engine') return undefined;
  return (
    `--engine is ${given}, but ${recorded} wrote the log in ${data}: use --engine ${recorded}. To change ` +
    `the engine, write the state to a file with "synod backup FILE" and create a new cluster from it with "synod restore ` +
    `FILE --data DIR --engine ${given}"`
  );
}

/** System errors for paths that cannot be used as a data directory. */
const unusableCodes: readonly unknown[] = ['EEXIST', 'ENOTDIR', 'ENOENT', 'EACCES', 'EPERM', 'EROFS'];

/**
 * Rewrites a system error about the data directory so that the message names the option `--data`.
 *
 * @param error - The error that was caught when the directory was opened.
 * @returns An InvalidArgumentError, or the unchanged error if it does not mean that the path is unusable.
 */
export function withDataOption(error: unknown, data: string): unknown {
  if (isSynodError(error) || !(error instanceof Error) || !('code' in error)) return error;
  if (!unusableCodes.includes(error.code)) return error;
  return new InvalidArgumentError(
    `--data: ${data} cannot be used (${error.message}): use a directory that this user can write to`,
  );
}

/** Returns whether a directory contains the log of a node. */
export async function isNodeDirectory(directory: string): Promise<boolean> {
  const names = await fs.readdir(directory).catch((): string[] => []);
  return names.includes('wal');
}
