/**
 * Marks: small files whose presence records something that was found out about a storage. Each is one sealed header
 * with a string. A damaged mark still counts as present.
 *
 * The file `retired` marks a storage from which acknowledged data was deleted on purpose. A node started on such a
 * storage could contradict votes and promises that it no longer remembers, so the storage cannot be opened while this
 * file exists. Read-only tools still work. The files `NAME.mark` contain the marks of the runtime.
 */
import type { FileSystem } from '@synod/core';
import { readWhole, replaceFile, rootDirectory } from './file-operations.js';
import { type FileFormat, openHeaderFile, sealHeader } from './sealed-header.js';

/** Path of the file. */
export const retiredPath = 'retired';

const format: FileFormat = { kind: 'synod-retired', version: 1 };
const markFormat: FileFormat = { kind: 'synod-mark', version: 1 };
const markSuffix = '.mark';

/** Durably sets a mark of the runtime, or removes it if `text` is `undefined`. */
export async function writeMark(
  fileSystem: FileSystem,
  name: string,
  text: string | undefined,
): Promise<void> {
  const path = name + markSuffix;
  if (text !== undefined) return writeText(fileSystem, path, markFormat, text);
  await fileSystem.remove(path);
  await fileSystem.syncDirectory(rootDirectory);
}

/**
 * Reads the marks of the runtime.
 *
 * @param names - Names in the root directory of the storage.
 */
export async function readMarks(
  fileSystem: FileSystem,
  names: readonly string[],
): Promise<Map<string, string>> {
  const marks = new Map<string, string>();
  for (const path of names.filter((name) => name.endsWith(markSuffix)).sort())
    marks.set(path.slice(0, -markSuffix.length), await readText(fileSystem, path, markFormat));
  return marks;
}

/**
 * Durably marks a storage as retired.
 *
 * @param reason - Human-readable description of the deleted data.
 */
export async function retire(fileSystem: FileSystem, reason: string): Promise<void> {
  await writeText(fileSystem, retiredPath, format, reason);
}

/**
 * Reads the mark.
 *
 * @param names - Names in the root directory of the storage.
 * @returns The reason, or `undefined` if the storage is not retired. The storage counts as retired even if the file is
 * damaged.
 */
export async function readRetired(
  fileSystem: FileSystem,
  names: readonly string[],
): Promise<string | undefined> {
  return names.includes(retiredPath) ? await readText(fileSystem, retiredPath, format) : undefined;
}

function writeText(fileSystem: FileSystem, path: string, ofFile: FileFormat, text: string): Promise<void> {
  const contents = sealHeader(ofFile, (writer) => writer.string(text));
  return replaceFile(fileSystem, path, contents);
}

async function readText(fileSystem: FileSystem, path: string, ofFile: FileFormat): Promise<string> {
  try {
    return openHeaderFile(await readWhole(fileSystem, path), ofFile, path, (reader) => reader.string());
  } catch {
    return 'the mark is damaged, so the reason is unknown';
  }
}
