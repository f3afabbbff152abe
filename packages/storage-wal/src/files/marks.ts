/**
 * Marks are small files, named `NAME.mark`, in which a node records facts about its data, such as a diverged state.
 * Each consists of one checksummed header with a string. A damaged mark of a node still counts as present.
 */

import type { FileSystem } from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import { readWhole, replaceFile, rootDirectory } from './file-operations.js';
import { type FileFormat, openHeaderFile, sealHeader } from './sealed-header.js';

const markFormat: FileFormat = { kind: 'synod-mark', version: 1 };
const markSuffix = '.mark';

/**
 * The marks whose names lack the prefix `synod-`. Stored data has them, so the list never changes. `@synod/node` has the
 * table of all marks, which does not compile unless it agrees with this list.
 */
const unprefixedMarks = [
  ...(['lost', 'wiped', 'damaged', 'diverged', 'disputed', 'disowned', 'outlived', 'superseded'] as const),
  ...(['recovering', 'former-epochs', 'former-members', 'recovery-served', 'seeded-epoch'] as const),
  ...(['has-peers', 'peer-addresses', 'peer-writes', 'auth-enabled', 'leases-left', 'making-room'] as const),
];

/**
 * Name of a node's mark that does not begin with `synod-`.
 *
 * @internal
 */
export type UnprefixedMark = (typeof unprefixedMarks)[number];

/** Returns whether a name has the form of a mark's name. */
function isMarkName(name: string): boolean {
  return /^[a-z0-9-]{1,64}$/.test(name);
}

/** Returns whether a name in the root directory of the storage is that of a mark's file. */
export function isMarkFile(name: string): boolean {
  return name.endsWith(markSuffix) && isMarkName(name.slice(0, -markSuffix.length));
}

/** Returns whether a mark with this name is recognized even if its file is damaged. No other mark may be set. */
export function isNodeMark(name: string): boolean {
  return unprefixedMarks.some((known) => known === name) || (name.startsWith('synod-') && isMarkName(name));
}

/** Returns the path of a mark's file. */
export function markPath(name: string): string {
  return name + markSuffix;
}

/** Durably sets a mark, or removes it if `text` is `undefined`. */
export async function writeMark(
  fileSystem: FileSystem,
  name: string,
  text: string | undefined,
): Promise<void> {
  const path = markPath(name);
  if (text !== undefined) return writeText(fileSystem, path, text);
  await fileSystem.remove(path);
  await fileSystem.syncDirectory(rootDirectory);
}

/**
 * Durably removes a mark from a closed storage, even if its log is damaged.
 *
 * @internal
 */
export async function removeWalMark(fileSystem: FileSystem, name: string): Promise<void> {
  if ((await readWalMarks(fileSystem)).has(name)) await writeMark(fileSystem, name, undefined);
}

/**
 * Returns the marks of a closed storage, even if its log is damaged.
 *
 * @internal
 */
export async function readWalMarks(fileSystem: FileSystem): Promise<Map<string, string>> {
  return await readMarks(fileSystem, await parseObject(fileSystem, 'fileSystem').list(rootDirectory));
}

/**
 * Returns the text of each mark, by name. A file that has neither the content of a mark nor the name of a node's mark
 * is the application's.
 *
 * @param names - Names in the root directory of the storage.
 */
export async function readMarks(
  fileSystem: FileSystem,
  names: readonly string[],
): Promise<Map<string, string>> {
  const marks = new Map<string, string>();
  for (const path of names.filter(isMarkFile).sort()) {
    const name = path.slice(0, -markSuffix.length);
    const text = await readText(fileSystem, path).catch(() => undefined);
    if (text !== undefined || isNodeMark(name))
      marks.set(name, text ?? 'the mark is damaged, so the reason is unknown');
  }
  return marks;
}

function writeText(fileSystem: FileSystem, path: string, text: string): Promise<void> {
  const contents = sealHeader(markFormat, (writer) => writer.string(text.toWellFormed()));
  return replaceFile(fileSystem, path, contents);
}

async function readText(fileSystem: FileSystem, path: string): Promise<string> {
  return openHeaderFile(await readWhole(fileSystem, path), markFormat, path, (reader) => reader.string());
}
