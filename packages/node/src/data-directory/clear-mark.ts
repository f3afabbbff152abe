/**
 * A node that detects that its disk has lost data may store a mark (a durable flag), which keeps it from starting.
 * This file lets an operator remove the mark.
 */
import { access } from 'node:fs/promises';
import { join } from 'node:path';
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseKnown } from '@synod/core/toolkit';
import { openWalDirectory } from '@synod/storage-wal';
import { lossMarks, recordedLoss } from '../identity/incarnations.js';

/** Options of {@link clearMark}. */
export interface ClearMarkOptions {
  /** Removes the mark. Default `false`, which only reports it. */
  readonly acceptDataLoss?: boolean | undefined;
}

/**
 * Removes the mark with which a node refuses to start after `DATA_LOST`, `INCARNATION_LOST`, `RECOVERY_REFUSED` or
 * `EPOCH_ENDED`. The node must be stopped. After the last two, first stop the other cluster, whose writes are given up.
 *
 * @remarks If the mark was right, the node has forgotten votes and writes that it had acknowledged. The cluster can then
 * lose acknowledged writes, and hand out revisions and fencing tokens again. Replacing the node has no such risk.
 * @returns The message of the error that the mark causes; `undefined` if there is no such mark.
 * @throws InvalidArgumentError when the directory is not that of a node, and the errors of `openWalDirectory`.
 */
export async function clearMark(
  directory: string,
  options: ClearMarkOptions = {},
): Promise<string | undefined> {
  const { acceptDataLoss } = parseKnown(options, 'options', ['acceptDataLoss']);
  // Checks for the file `identity` first, because `openWalDirectory` creates a new storage if it finds none.
  if (typeof directory !== 'string' || (await access(join(directory, 'identity')).catch(() => true)))
    throw new InvalidArgumentError(`${describeValue(directory)} is not the data directory of a node`);
  const storage = await openWalDirectory(directory);
  try {
    const { incarnations } = storage;
    const loss = recordedLoss(incarnations.identity?.id ?? 'this node', new Map(incarnations.marks));
    if (acceptDataLoss === true) for (const name of lossMarks) await incarnations.mark?.(name, undefined);
    return loss?.message;
  } finally {
    await storage.close();
  }
}
