/** The last segment has another name while a new owner copies it (see `disk/takeover.ts`), and a crash can leave it so. */
import type { FileSystem } from '@synod/core';
import { listIfExists, temporarySuffix } from '../files/file-operations.js';
import { withReserve } from '../files/reserve.js';
import { isSegmentWith, walDirectory } from './segment.js';

/** Ends the name of the last segment while it is copied. */
export const asideSuffix = '.aside';
/** Name of a copy until it is complete. */
export const copyName = `synod-copy${temporarySuffix}`;
/** The same in format version 2. Only a segment that is aside shows that such a file is a copy. */
const version2CopyName = `copy${temporarySuffix}`;

/** Deletes a segment that was put aside if its copy is complete, and otherwise gives it its name back. */
export async function restoreLastSegment(fileSystem: FileSystem): Promise<void> {
  const names = await listIfExists(fileSystem, walDirectory);
  for (const name of names.filter((name) => isSegmentWith(name, asideSuffix))) {
    const original = name.slice(0, -asideSuffix.length);
    const aside = `${walDirectory}/${name}`;
    // On some file systems a rename needs room, which an unfinished copy may have taken.
    for (const copy of [copyName, version2CopyName]) await fileSystem.remove(`${walDirectory}/${copy}`);
    // Without this sync, a power cut could keep the deletion, and lose the name of the copy.
    await fileSystem.syncDirectory(walDirectory);
    if (names.includes(original)) await fileSystem.remove(aside);
    else await withReserve(fileSystem, () => fileSystem.rename(aside, `${walDirectory}/${original}`));
    await fileSystem.syncDirectory(walDirectory);
  }
}
