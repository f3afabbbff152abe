/** The file `machine` in a data directory. It names the kind of state machine that can interpret the log. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { InvalidArgumentError, SynodError } from '@synod/core';
import { ownerOnly, retryWhileInUse } from '@synod/storage-wal';

/** Kind of the key-value store, which the program `synod` runs. */
export const storeKind = 'kv';
/** Kind of all state machines that applications define with the npm package `synod`. */
export const applicationKind = 'synod';

const name = 'machine';

/** Returns the kind that a directory records; `undefined` if it records none. */
export async function readMachineKind(directory: string): Promise<string | undefined> {
  try {
    return (await readFile(join(directory, name), 'utf8')).trim();
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(Object(error).code)) return undefined;
    throw error;
  }
}

/** Records the kind atomically. */
export async function writeMachineKind(directory: string, kind: string): Promise<void> {
  const file = join(directory, name);
  await writeFile(`${file}.new`, `${kind}\n`, { mode: ownerOnly.file, flush: true });
  await retryWhileInUse(() => rename(`${file}.new`, file));
}

/**
 * Records `kind` in a directory that the caller has locked. Throws if `isUsed` is set and another kind is recorded.
 * An application may give its machine a kind later. Synod's own machines always have one, so they also refuse a used
 * directory that records none.
 *
 * @param isUsed - Whether the directory belongs to a node that was admitted to a cluster.
 */
export async function claimDirectory(directory: string, kind: string, isUsed: boolean): Promise<void> {
  const recorded = await readMachineKind(directory);
  if (recorded === kind) return;
  const isNamedLater = recorded === undefined && kind !== storeKind && kind !== applicationKind;
  if (isNamedLater || !isUsed) return await writeMachineKind(directory, kind);
  const message =
    `${directory} contains ${describeKind(recorded ?? '')}, but this node runs ${describeKind(kind)}: ` +
    'use another directory, or open this one with the program that wrote it' +
    (recorded === undefined ? `. If its file "${name}" was deleted, create it with the content ${kind}` : '');
  throw new SynodError({ code: 'IDENTITY_MISMATCH', message });
}

/** Throws if the kind of the data (`found`) differs from that of the machine (`needed`), unless either is missing. */
export function checkKind(subject: string, found: string | undefined, needed: string | undefined): void {
  if (!found || !needed || found === needed) return;
  throw new InvalidArgumentError(
    `${subject} contains ${describeKind(found)}, but this operation needs ${describeKind(needed)}`,
  );
}

/** Returns a description of a kind, for use in messages. */
export function describeKind(kind: string): string {
  if (kind === storeKind) return 'the key-value store of the program synod';
  if (kind === '') return 'a state machine that names no kind';
  return kind === applicationKind ? 'a machine of the package synod' : `a state machine of the kind ${kind}`;
}
