/**
 * Marks are small files, named `NAME.mark`, in which a node records facts about its data, such as a diverged state.
 * Each consists of one checksummed header with a string. A damaged mark still counts as present.
 */

import type { FileSystem } from '@synod/core';
import { wellFormed } from '@synod/core/toolkit';
import { readWhole, replaceFile, rootDirectory } from './file-operations.js';
import { type FileFormat, openHeaderFile, sealHeader } from './sealed-header.js';

const markFormat: FileFormat = { kind: 'synod-mark', version: 1 };
const markSuffix = '.mark';

/** Returns whether a mark can have this name. */
export function isMarkName(name: string): boolean {
  return /^[a-z0-9-]{1,64}$/.test(name);
}

/** Returns whether a name in the root directory of the storage is that of a mark's file. */
export function isMarkFile(name: string): boolean {
  return name.endsWith(markSuffix) && isMarkName(name.slice(0, -markSuffix.length));
}

/** Durably sets a mark, or removes it if `text` is `undefined`. */
export async function writeMark(
  fileSystem: FileSystem,
  name: string,
  text: string | undefined,
): Promise<void> {
  const path = name + markSuffix;
  if (text !== undefined) return writeText(fileSystem, path, text);
  await fileSystem.remove(path);
  await fileSystem.syncDirectory(rootDirectory);
}

/**
 * Returns the text of each mark, by name.
 *
 * @param names - Names in the root directory of the storage.
 */
export async function readMarks(
  fileSystem: FileSystem,
  names: readonly string[],
): Promise<Map<string, string>> {
  const marks = new Map<string, string>();
  for (const path of names.filter(isMarkFile).sort())
    marks.set(path.slice(0, -markSuffix.length), await readText(fileSystem, path));
  return marks;
}

function writeText(fileSystem: FileSystem, path: string, text: string): Promise<void> {
  const contents = sealHeader(markFormat, (writer) => writer.string(wellFormed(text)));
  return replaceFile(fileSystem, path, contents);
}

async function readText(fileSystem: FileSystem, path: string): Promise<string> {
  try {
    return openHeaderFile(await readWhole(fileSystem, path), markFormat, path, (reader) => reader.string());
  } catch {
    return 'the mark is damaged, so the reason is unknown';
  }
}
