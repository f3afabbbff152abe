/**
 * Executes a planned repair. Removed data is first copied durably to `set-aside/`, so a repair can be undone by hand.
 * Only files that are no longer needed are deleted without a copy.
 */
import { type FileHandle, type FileSystem, InvalidArgumentError } from '@synod/core';
import { encodeIdentity, identityPath } from '../identity-file.js';
import { directoryOf, replaceFile, rootDirectory } from '../replace-file.js';
import { retire } from '../retired-mark.js';
import { inspectWal } from './inspect-wal.js';
import type { WalInspection } from './inspection.js';
import { listIfExists } from './list-if-exists.js';
import { planWalRepair, type RepairOptions, type RepairPlan, type RepairStep } from './repair-plan.js';

/** Directory for the removed data. */
const asideDirectory = 'set-aside';

/** Number of bytes copied at a time. */
const copyBytes = 1 << 20;

/** Result of a repair. */
export interface RepairReport {
  /** The plan that was executed. */
  readonly plan: RepairPlan;
  /** Paths of the files that contain the removed data. */
  readonly kept: readonly string[];
  /** Inspection of the storage after the repair. */
  readonly after: WalInspection;
}

/**
 * Repairs a storage: cuts off a torn write and deletes files that are no longer needed. With `discardAcknowledged`,
 * also cuts the log where acknowledged data is damaged, and retires the storage.
 *
 * @remarks Call {@link planWalRepair} first to see what would be done and lost. An interrupted repair can be run again.
 * @param fileSystem - File system of the storage, which must not be open.
 * @param options - Whether acknowledged data may be deleted.
 * @returns The executed plan, the copies of the removed data, and the new state of the storage.
 * @throws InvalidArgumentError when the options do not permit a necessary step; nothing is changed then.
 */
export async function repairWal(fileSystem: FileSystem, options: RepairOptions = {}): Promise<RepairReport> {
  const plan = await planWalRepair(fileSystem, options);
  const [first] = plan.unrepaired;
  if (first !== undefined) {
    throw new InvalidArgumentError(
      `${first.file} at offset ${first.offset} cannot be repaired without discarding acknowledged data` +
        `${options.discardAcknowledged === true ? ', and not even with discardAcknowledged' : ''}: ${first.advice}`,
    );
  }
  const kept: string[] = [];
  for (const step of plan.steps) kept.push(...(await executeStep(fileSystem, step)));
  return { plan, kept, after: await inspectWal(fileSystem) };
}

async function executeStep(fileSystem: FileSystem, step: RepairStep): Promise<readonly string[]> {
  switch (step.type) {
    case 'cut':
      return [await cut(fileSystem, step.file, step.offset)];
    case 'setAside':
      return [await setAside(fileSystem, step.file)];
    case 'remove':
      await fileSystem.remove(step.file);
      await fileSystem.syncDirectory(directoryOf(step.file));
      return [];
    case 'rebuildIdentity': {
      const identity = { own: step.own, admitted: false, peers: new Map<string, string>(), node: undefined };
      await replaceFile(fileSystem, identityPath, encodeIdentity(identity));
      return [];
    }
    case 'retire':
      await retire(fileSystem, step.reason);
      return [];
  }
}

async function cut(fileSystem: FileSystem, file: string, offset: number): Promise<string> {
  const source = await fileSystem.open(file, 'existing');
  try {
    const aside = await copyAside(fileSystem, source, offset, `${plainName(file)}.from-${offset}`);
    await source.truncate(offset);
    await source.dataSync();
    return aside;
  } finally {
    await source.close();
  }
}

async function setAside(fileSystem: FileSystem, file: string): Promise<string> {
  const source = await fileSystem.open(file, 'existing');
  let aside: string;
  try {
    aside = await copyAside(fileSystem, source, 0, plainName(file));
  } finally {
    await source.close();
  }
  await fileSystem.remove(file);
  await fileSystem.syncDirectory(directoryOf(file));
  return aside;
}

/**
 * Durably copies the part of a file that starts at an offset. If a crash interrupted an earlier copy, that copy stays
 * and the new copy gets a different number in its file name.
 */
async function copyAside(
  fileSystem: FileSystem,
  source: FileHandle,
  offset: number,
  wanted: string,
): Promise<string> {
  const aside = await freeName(fileSystem, wanted);
  const target = await fileSystem.open(aside, 'create');
  try {
    const bytes = await source.size();
    for (let from = offset; from < bytes; from += copyBytes)
      await target.write([await source.read(from, Math.min(copyBytes, bytes - from))], from - offset);
    await target.dataSync();
  } finally {
    await target.close();
  }
  await fileSystem.syncDirectory(asideDirectory);
  await fileSystem.syncDirectory(rootDirectory);
  return aside;
}

function plainName(file: string): string {
  return file.replaceAll('/', '-');
}

async function freeName(fileSystem: FileSystem, wanted: string): Promise<string> {
  await fileSystem.makeDirectory(asideDirectory);
  const taken = await listIfExists(fileSystem, asideDirectory);
  let name = wanted;
  for (let number = 2; taken.includes(name); number++) name = `${wanted}.${number}`;
  return `${asideDirectory}/${name}`;
}
