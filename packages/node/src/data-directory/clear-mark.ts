/**
 * Lets an operator remove the marks (durable flags) with which a node refuses to start, or a recovery refuses its disk.
 * The log is not opened, because it may be damaged, or in the middle of a recovery.
 */
import { access } from 'node:fs/promises';
import { join } from 'node:path';
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseKnown } from '@synod/core/toolkit';
import { readWalIdentity, readWalMarks, removeWalMark, useWalDirectory } from '@synod/storage-wal';
import { doubtsOf, markRefusal } from '../storage-faults/mark-table.js';

/** Options of {@link clearMark}. */
export interface ClearMarkOptions {
  /** Removes the mark. Default `false`, which only reports it. */
  readonly acceptDataLoss?: boolean | undefined;
}

/**
 * Removes the marks behind `DATA_LOST`, `INCARNATION_LOST`, `RECOVERY_REFUSED`, `EPOCH_ENDED` and `STATE_DIVERGED`, so
 * that the node can start, or be recovered. The node must be stopped. After `RECOVERY_REFUSED` or `EPOCH_ENDED`, first
 * stop the other cluster, whose writes are given up.
 *
 * @remarks If the mark was right, the node has forgotten votes and writes that it had acknowledged, or its state is wrong.
 * The cluster can then lose acknowledged writes, and hand out revisions and fencing tokens again. Replacing the node has
 * no such risk.
 * @returns The messages of the errors that these marks cause, one on each line; `undefined` if there is no such mark.
 * @throws InvalidArgumentError when the directory is not that of a node; a SynodError `STORAGE_LOCKED` when the node is
 * running; and `STORAGE_CORRUPT` when its file `identity` is damaged.
 */
export async function clearMark(
  directory: string,
  options: ClearMarkOptions = {},
): Promise<string | undefined> {
  const { acceptDataLoss } = parseKnown(options, 'options', ['acceptDataLoss']);
  if (typeof directory !== 'string' || (await access(join(directory, 'identity')).catch(() => true)))
    throw new InvalidArgumentError(`${describeValue(directory)} is not the data directory of a node`);
  return await useWalDirectory(directory, async (fileSystem) => {
    const id = (await readWalIdentity(fileSystem)).node?.id ?? 'this node';
    const doubts = doubtsOf(await readWalMarks(fileSystem)).filter(({ recovery }) => recovery === 'refuses');
    if (acceptDataLoss === true) for (const { name } of doubts) await removeWalMark(fileSystem, name);
    const errors = doubts.map((doubt) => doubt.startError?.(id, doubt.text) ?? markRefusal(id, doubt));
    return errors.map(({ message }) => message).join('\n') || undefined;
  });
}
