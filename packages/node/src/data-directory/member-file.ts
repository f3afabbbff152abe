/** The file `members.json` in a data directory: the node's cluster, and the addresses of its members. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isNodeId } from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import { ownerOnly, retryWhileInUse } from '@synod/storage-wal';
import type { SavedMembers } from '../contracts/addresses.js';
import { isMemberList } from '../contracts/member-request.js';
import { isShortage, typedSystemError } from '../tasks/system-errors.js';

const name = 'members.json';

/**
 * Returns what a node has saved in its data directory. A node saves it once its peers have admitted it.
 *
 * @returns `undefined` if there is no such file, or it is damaged.
 */
export async function readMemberFile(directory: string): Promise<SavedMembers | undefined> {
  try {
    const saved = JSON.parse(await readFile(join(directory, name), 'utf8')) as SavedMembers;
    return isMemberList(saved) && isNodeId(saved.id) ? saved : undefined;
  } catch (error) {
    // A lack of file descriptors or memory must not be mistaken for a missing file, because the node would then start
    // without its saved addresses.
    if (isShortage(error)) throw typedSystemError(error, join(directory, name));
    return undefined;
  }
}

/** Replaces the file atomically. For tools that prepare the directory of a node. */
export async function writeMemberFile(directory: string, saved: SavedMembers): Promise<void> {
  const text = `${JSON.stringify(parseObject(saved, 'the members'), null, 2)}\n`;
  const file = join(directory, name);
  await writeFile(`${file}.new`, text, { mode: ownerOnly.file, flush: true });
  await retryWhileInUse(() => rename(`${file}.new`, file));
}
