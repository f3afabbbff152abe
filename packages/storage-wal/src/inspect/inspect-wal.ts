/**
 * Inspects a closed storage. The inspection runs the same checks as opening the storage, but continues after the first
 * damage, and also reads the chunks of all snapshots. Changes nothing.
 */
import { type FileSystem, type GroupId, type Incarnation, InvalidArgumentError } from '@synod/core';
import { closedMarkPath } from '../closed-mark.js';
import { StorageCorruptError } from '../errors.js';
import { decodeIdentity, type Identity, identityPath } from '../identity-file.js';
import { readIdentity, readInterruptedCreation } from '../open-wal.js';
import { RecoveredEntries } from '../recovered-entries.js';
import { listSegments, type RecoveredLog, recoverLog } from '../recovery.js';
import { readWhole, rootDirectory, temporarySuffix } from '../replace-file.js';
import { readRetired } from '../retired-mark.js';
import { segmentPath, segmentSequence, walDirectory } from '../segment.js';
import { snapshotsDirectory } from '../snapshot-format.js';
import { checkCovered } from '../snapshot-recovery.js';
import { byWeight, corruptionFinding, leftoverFinding, retiredFinding, tornTailFinding } from './findings.js';
import type {
  InspectedGroup,
  InspectedSection,
  InspectedSegment,
  SegmentPosition,
  WalFinding,
  WalInspection,
} from './inspection.js';
import { listIfExists } from './list-if-exists.js';
import { incarnationOfSegment, type SectionVisitor, walkSegment } from './segment-walk.js';
import { type WalkedSnapshot, walkSnapshots } from './snapshot-walk.js';

/** Placeholder incarnation for when no segment header is valid. The salt derived from it matches no frame. */
const noIncarnation = '0'.repeat(32);

/**
 * Inspects a storage: checks every batch, snapshot and marker file, and returns a verdict.
 *
 * @remarks Read-only. The storage must not be open meanwhile; for a directory of the real disk, {@link useWalDirectory}
 * ensures this. Needs as much memory as opening the storage (the live entries), plus one segment.
 * @param fileSystem - File system of the storage.
 * @param visit - Called for each range of the log in order: a batch with its records, or invalid bytes.
 * @returns The findings. The verdict is `whole` or `torn` if and only if the storage can be opened and the newest
 * snapshot of every group is readable.
 * @throws InvalidArgumentError when there is no storage.
 * @throws {@link StorageVersionError} when a file has a later format.
 *
 * @example
 * ```ts
 * const { verdict, findings } = await useWalDirectory('data/n1', (fileSystem) => inspectWal(fileSystem));
 * if (verdict === 'corrupt') for (const { file, offset, advice } of findings) console.log(file, offset, advice);
 * ```
 */
export async function inspectWal(
  fileSystem: FileSystem,
  visit: SectionVisitor = () => undefined,
): Promise<WalInspection> {
  return await new Inspector(fileSystem, visit).inspect();
}

class Inspector {
  readonly #fileSystem: FileSystem;
  readonly #visit: SectionVisitor;
  readonly #findings: WalFinding[] = [];
  #sequences: readonly number[] = [];
  #closedMark = false;

  constructor(fileSystem: FileSystem, visit: SectionVisitor) {
    this.#fileSystem = fileSystem;
    this.#visit = visit;
  }

  async inspect(): Promise<WalInspection> {
    const names = await listIfExists(this.#fileSystem, rootDirectory);
    if (!names.includes(walDirectory) && !names.includes(identityPath)) throw noStorageError();
    const walNames = await listIfExists(this.#fileSystem, walDirectory);
    this.#sequences = names.includes(walDirectory) ? await listSegments(this.#fileSystem) : [];
    this.#closedMark = walNames.includes(closedMarkPath.slice(walDirectory.length + 1));
    const retired = await readRetired(this.#fileSystem, names);
    if (retired !== undefined) this.#findings.push(retiredFinding(retired));
    if (names.includes(identityPath + temporarySuffix)) this.#addLeftover(identityPath + temporarySuffix);
    const identity = await this.#readIdentity(names);
    const incarnationOfLog = await this.#incarnationOfLog();
    const incarnation = identity?.own ?? incarnationOfLog;
    const log = await this.#readLog(incarnation);
    const { segments, groups } = await this.#walkLog(incarnation, log);
    const snapshots = await this.#readSnapshots(names.includes(snapshotsDirectory), groups);
    const findings = byWeight(this.#findings);
    return {
      verdict: verdictOf(findings),
      findings,
      closedMark: this.#closedMark,
      ...(identity === undefined ? {} : { identity }),
      ...(incarnationOfLog === undefined ? {} : { incarnationOfLog }),
      segments,
      snapshots: snapshots.map(({ damage: _, ...snapshot }) => snapshot),
      groups,
    };
  }

  async #readIdentity(names: readonly string[]): Promise<Identity | undefined> {
    await this.#recordCorruption(async () => {
      const identity = await readIdentity(this.#fileSystem, names);
      if (identity === undefined && this.#sequences.length > 0)
        await readInterruptedCreation(this.#fileSystem);
    });
    if (!names.includes(identityPath)) return undefined;
    try {
      return decodeIdentity(await readWhole(this.#fileSystem, identityPath));
    } catch (error) {
      if (error instanceof StorageCorruptError) return undefined;
      throw error;
    }
  }

  async #incarnationOfLog(): Promise<Incarnation | undefined> {
    for (const sequence of this.#sequences) {
      const incarnation = await incarnationOfSegment(this.#fileSystem, sequence);
      if (incarnation !== undefined) return incarnation;
    }
    return undefined;
  }

  async #readLog(incarnation: Incarnation | undefined): Promise<RecoveredLog | undefined> {
    if (incarnation === undefined || this.#sequences.length === 0) return undefined;
    const log = await this.#recordCorruption(() => recoverLog(this.#fileSystem, incarnation));
    if (log?.tornTail !== undefined) this.#findings.push(tornTailFinding(log.tornTail));
    for (const file of log?.leftovers ?? []) this.#addLeftover(file);
    return log;
  }

  /**
   * Reads all segments. The state of the groups comes from the recovered log. If the log is damaged, the state comes
   * from the batches before the damage.
   */
  async #walkLog(
    incarnation: Incarnation | undefined,
    log: RecoveredLog | undefined,
  ): Promise<{ readonly segments: readonly InspectedSegment[]; readonly groups: readonly InspectedGroup[] }> {
    const damage = log === undefined ? firstDamage(this.#findings) : undefined;
    const replayed = new Map<GroupId, RecoveredEntries>();
    const segments: InspectedSegment[] = [];
    for (const sequence of this.#sequences) {
      const segment = await walkSegment(
        this.#fileSystem,
        sequence,
        incarnation ?? noIncarnation,
        async (section) => {
          if (section.type === 'broken') this.#addBroken(sequence, section);
          else if (log === undefined && isBefore({ sequence, offset: section.offset }, damage))
            replay(replayed, section);
          await this.#visit(section);
        },
      );
      if (!segment.headerGood) this.#addBrokenHeader(segment);
      segments.push(segment);
    }
    const entries =
      log === undefined
        ? [...replayed]
        : [...log.groups].map(([group, recovered]) => [group, recovered.entries] as const);
    const groups = entries.map(([group, recovered]) => inspectedGroup(group, recovered));
    return { segments, groups: groups.sort((left, right) => left.group - right.group) };
  }

  async #readSnapshots(
    exists: boolean,
    groups: readonly InspectedGroup[],
  ): Promise<readonly WalkedSnapshot[]> {
    const snapshots = exists ? await walkSnapshots(this.#fileSystem) : [];
    for (const { file, newest, damage } of snapshots) {
      if (!newest) this.#addLeftover(file);
      else if (damage !== undefined) this.#findings.push(corruptionFinding(damage));
    }
    for (const { group, discarded } of groups) {
      const newest = snapshots.find((snapshot) => snapshot.group === group && snapshot.newest);
      if (newest?.damage !== undefined) continue;
      const meta = newest && { ...newest.position, membership: { members: [], outgoingVoters: [] } };
      await this.#recordCorruption(async () => checkCovered(group, discarded, meta));
    }
    for (const group of exists ? await listIfExists(this.#fileSystem, snapshotsDirectory) : []) {
      const directory = `${snapshotsDirectory}/${group}`;
      for (const name of await listIfExists(this.#fileSystem, directory))
        if (name.endsWith(temporarySuffix)) this.#addLeftover(`${directory}/${name}`);
    }
    return snapshots;
  }

  #addLeftover(file: string): void {
    this.#findings.push(leftoverFinding(file));
  }

  /** Reports further damage. Recovery stops at the first damage, so it has not seen the rest. */
  #addBroken(sequence: number, section: InspectedSection & { readonly type: 'broken' }): void {
    const { file, offset, bytes, found } = section;
    if (this.#isKnown(file, offset)) return;
    const atEnd = sequence === this.#sequences.at(-1) && !this.#closedMark;
    const corrupt = () => corruptionFinding({ file, offset, expected: 'a batch, or the end', found }, bytes);
    this.#findings.push(atEnd ? tornTailFinding({ file, offset, bytes }) : corrupt());
  }

  #addBrokenHeader({ file }: InspectedSegment): void {
    if (this.#isKnown(file, 0)) return;
    const found = 'a damaged batch';
    this.#findings.push(corruptionFinding({ file, offset: 0, expected: 'the header of a segment', found }));
  }

  #isKnown(file: string, offset: number): boolean {
    return this.#findings.some((finding) => finding.file === file && finding.offset === offset);
  }

  /**
   * Runs one of the checks that are made when the storage is opened. Corruption becomes a finding instead of an error.
   */
  async #recordCorruption<Value>(work: () => Promise<Value>): Promise<Value | undefined> {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof StorageCorruptError)) throw error;
      this.#findings.push(corruptionFinding(error));
      return undefined;
    }
  }
}

function noStorageError(): InvalidArgumentError {
  return new InvalidArgumentError(
    'the directory contains no storage ("wal" and "identity" are both missing): pass a node\'s data directory',
  );
}

function verdictOf(findings: readonly WalFinding[]): WalInspection['verdict'] {
  const kinds = findings.map(({ kind }) => kind);
  if (kinds.includes('corruption') || kinds.includes('retired')) return 'corrupt';
  return kinds.includes('tornTail') ? 'torn' : 'whole';
}

/**
 * Returns the position of the first damage in the log.
 *
 * @param findings - All findings.
 * @returns `undefined` when no segment is damaged.
 */
export function firstDamage(findings: readonly WalFinding[]): SegmentPosition | undefined {
  let first: SegmentPosition | undefined;
  for (const { kind, file, offset } of findings) {
    const sequence = segmentSequence(file.slice(walDirectory.length + 1));
    if (kind !== 'corruption' || sequence === undefined || file !== segmentPath(sequence)) continue;
    if (first === undefined || isBefore({ sequence, offset }, first)) first = { sequence, offset };
  }
  return first;
}

/**
 * Returns whether a position in the log is before another one.
 *
 * @param place - The position.
 * @param other - The other position; every position is before `undefined`.
 */
export function isBefore(place: SegmentPosition, other: SegmentPosition | undefined): boolean {
  if (other === undefined) return true;
  return (
    place.sequence < other.sequence || (place.sequence === other.sequence && place.offset < other.offset)
  );
}

function replay(
  groups: Map<GroupId, RecoveredEntries>,
  section: InspectedSection & { readonly type: 'batch' },
): void {
  for (const { record } of section.records) {
    if (record.type !== 'write') continue;
    const entries = groups.get(record.group) ?? new RecoveredEntries();
    groups.set(record.group, entries);
    entries.apply(record.change);
  }
}

function inspectedGroup(group: GroupId, recovered: RecoveredEntries): InspectedGroup {
  const { discarded, entries, hardState, identity } = recovered.take();
  const [first] = entries;
  const last = entries.at(-1);
  return {
    group,
    discarded,
    ...(hardState === undefined ? {} : { hardState }),
    ...(identity === undefined ? {} : { identity }),
    ...(first === undefined || last === undefined
      ? {}
      : {
          entries: {
            first: { index: first.index, term: first.term },
            last: { index: last.index, term: last.term },
            count: entries.length,
          },
        }),
  };
}
