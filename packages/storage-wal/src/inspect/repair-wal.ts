/**
 * Plans a repair before anything is changed, and executes the plan. Safe steps delete no acknowledged data. Steps that
 * delete such data are planned only on request, and the plan then also retires the storage, so that no node can start
 * on it: a node that has lost a vote must not vote again (Paxos Made Live §5.1).
 */

import { type FileHandle, type FileSystem, InvalidArgumentError } from '@synod/core';
import { parseKnown } from '@synod/core/toolkit';
import { directoryOf, listIfExists, replaceFile, rootDirectory, withFile } from '../files/file-operations.js';
import { encodeIdentity, identityPath } from '../files/identity-file.js';
import { retire } from '../files/marks.js';
import { logEndPath } from '../log/log-end.js';
import { segmentHeaderBytes, segmentPath, segmentSequence, walDirectory } from '../log/segment.js';
import { snapshotsDirectory } from '../snapshots/snapshot-format.js';
import { firstDamage, inspectWal, isBefore } from './inspect-wal.js';
import type {
  InspectedSection,
  LogContent,
  SegmentPosition,
  WalFinding,
  WalInspection,
} from './inspection.js';

/** One step of a repair. */
export type RepairStep =
  /** Truncates a file, after saving a copy of the removed bytes. */
  | {
      readonly type: 'cut';
      readonly file: string;
      readonly offset: number;
      readonly bytes: number;
      readonly reason: string;
    }
  /** Deletes a file that is no longer needed. */
  | { readonly type: 'remove'; readonly file: string; readonly reason: string }
  /** Moves a file to the directory `set-aside`. */
  | { readonly type: 'setAside'; readonly file: string; readonly reason: string }
  /**
   * Creates the identity file again, with the incarnation from the segment headers. The new file lists no peers and
   * marks the node as not admitted.
   */
  | { readonly type: 'rebuildIdentity'; readonly own: string; readonly reason: string }
  /** Retires the storage: no node may run on it again. */
  | { readonly type: 'retire'; readonly file: string; readonly reason: string };

/** Steps of a repair, and the data that they would delete. */
export interface RepairPlan {
  /** Inspection that the plan is based on. */
  readonly inspection: WalInspection;
  /** Steps in order; empty when there is nothing to do. */
  readonly steps: readonly RepairStep[];
  /** Findings that these steps do not repair. If there are any, the storage stays unreadable. */
  readonly unrepaired: readonly WalFinding[];
  /** Whether the steps delete acknowledged data. */
  readonly discardsAcknowledged: boolean;
  /** The readable log data that the repair would delete. */
  readonly lost: LogContent;
  /** Number of damaged log bytes that the repair would delete. Their content is unknown. */
  readonly lostBytesUnreadable: number;
}

/** Options of a repair. */
export interface RepairOptions {
  /**
   * Whether acknowledged data may be deleted, so that the rest becomes readable for an offline backup. The storage is
   * then retired. Default `false`.
   */
  readonly discardAcknowledged?: boolean;
}

/**
 * Plans a repair without changing anything.
 *
 * @param fileSystem - File system of the storage, which must not be open.
 * @param options - Whether acknowledged data may be deleted.
 * @returns The steps, the findings that remain, and the data that would be deleted.
 * @throws The errors of {@link inspectWal}.
 */
export async function planWalRepair(
  fileSystem: FileSystem,
  options: RepairOptions = {},
): Promise<RepairPlan> {
  parseKnown(options, 'options', ['discardAcknowledged']);
  const sections: SectionSummary[] = [];
  const inspection = await inspectWal(fileSystem, (section) => sections.push(summaryOf(section)));
  const hasLogEnd = (await fileSystem.list(rootDirectory)).includes(logEndPath);
  return new Planner(inspection, sections, options.discardAcknowledged === true, hasLogEnd).plan();
}

/** A range of the log without its bytes. */
interface SectionSummary {
  readonly position: SegmentPosition;
  readonly end: number;
  readonly isWhole: boolean;
  readonly endsSegment: boolean;
  readonly contents: readonly LogContent[];
}

const noContent: LogContent = { entries: 0, firstIndex: 0, lastIndex: 0, hardStates: 0 };

class Planner {
  readonly #inspection: WalInspection;
  readonly #sections: readonly SectionSummary[];
  readonly #mayDiscard: boolean;
  readonly #hasLogEnd: boolean;
  readonly #steps: RepairStep[] = [];
  readonly #unrepaired: WalFinding[] = [];
  #discards = false;
  #cut: SegmentPosition | undefined;

  constructor(
    inspection: WalInspection,
    sections: readonly SectionSummary[],
    mayDiscard: boolean,
    hasLogEnd: boolean,
  ) {
    this.#hasLogEnd = hasLogEnd;
    this.#inspection = inspection;
    this.#sections = sections;
    this.#mayDiscard = mayDiscard;
  }

  plan(): RepairPlan {
    const { findings } = this.#inspection;
    for (const finding of findings) this.#planFor(finding);
    this.#planCut();
    if (this.#discards && this.#unrepaired.length === 0) this.#retire();
    // Delete acknowledged data only if that repairs the storage completely.
    const steps = this.#discards && this.#unrepaired.length > 0 ? [] : this.#steps;
    const lost = this.#sections.filter(({ position }) => !isBefore(position, this.#cut));
    return {
      inspection: this.#inspection,
      steps,
      unrepaired: this.#unrepaired,
      discardsAcknowledged: this.#discards && steps.length > 0,
      lost: lost.flatMap(({ contents }) => contents).reduce(addContents, noContent),
      lostBytesUnreadable: lost.reduce((bytes, section) => bytes + bytesOf(section), 0),
    };
  }

  #planFor(finding: WalFinding): void {
    const { kind, file, offset, bytes = 0 } = finding;
    if (kind === 'retired') return;
    if (kind === 'leftover') this.#steps.push({ type: 'remove', file, reason: finding.found });
    else if (kind === 'tornTail') {
      const reason = 'a crash interrupted the write of this batch; it was never acknowledged';
      this.#steps.push({ type: 'cut', file, offset, bytes, reason });
    } else if (file.startsWith(`${snapshotsDirectory}/`)) this.#planSnapshot(finding);
    else if (file === identityPath) this.#planIdentity(finding);
    else this.#planLog(finding);
  }

  /**
   * A damaged snapshot can be removed if the log still contains every entry, starting at index 1: the state is then
   * rebuilt from the log.
   */
  #planSnapshot(finding: WalFinding): void {
    const { log, snapshots } = this.#inspection;
    const damaged = snapshots.find(({ file }) => file === finding.file);
    const logWhole = firstDamage(this.#inspection.findings) === undefined;
    const { entries } = log;
    const contiguous =
      entries !== undefined && entries.last.index - entries.first.index + 1 === entries.count;
    const covers =
      damaged !== undefined &&
      log.discarded.index === 0 &&
      contiguous &&
      entries.first.index === 1 &&
      entries.last.index >= damaged.position.index;
    if (!covers || !logWhole) {
      this.#unrepaired.push(finding);
      return;
    }
    const reason = 'the log still contains all entries, so the state can be rebuilt from it';
    this.#steps.push({ type: 'setAside', file: finding.file, reason });
  }

  #planIdentity(finding: WalFinding): void {
    const own = this.#inspection.incarnationOfLog;
    if (!this.#mayDiscard || own === undefined) {
      this.#unrepaired.push(finding);
      return;
    }
    this.#discards = true;
    const reason =
      'the incarnation is recovered from the log; the known peers, and whether this node may vote, are lost';
    if (!finding.found.includes('no such file'))
      this.#steps.push({ type: 'setAside', file: identityPath, reason });
    this.#steps.push({ type: 'rebuildIdentity', own, reason });
  }

  #planLog(finding: WalFinding): void {
    if (this.#mayDiscard && this.#cutPosition() !== undefined) this.#discards = true;
    else this.#unrepaired.push(finding);
  }

  /**
   * Returns the position at which to truncate the log. This is normally the start of the damage. If a whole segment is
   * lost, the position is just before the previous segment's end record, which refers to the lost segment.
   */
  #cutPosition(): SegmentPosition | undefined {
    const damage = firstDamage(this.#inspection.findings);
    if (damage === undefined) return undefined;
    const exists = this.#inspection.segments.some(({ sequence }) => sequence === damage.sequence);
    if (damage.offset >= segmentHeaderBytes && exists) return damage;
    // The whole segment is removed or missing. The previous segment's end record refers to this segment, so that record
    // must be removed too.
    return this.#sections.find(
      ({ position, endsSegment }) => endsSegment && position.sequence === damage.sequence - 1,
    )?.position;
  }

  #planCut(): void {
    const cut = this.#discards ? this.#cutPosition() : undefined;
    if (cut === undefined) return;
    this.#cut = cut;
    const { segments } = this.#inspection;
    const file = segmentPath(cut.sequence);
    const reason = 'acknowledged data is damaged from here on';
    for (const step of this.#steps.splice(0)) if (step.type !== 'cut') this.#steps.push(step);
    for (const { sequence, file } of segments) {
      if (sequence > cut.sequence) this.#steps.push({ type: 'setAside', file, reason });
    }
    const length = segments.find(({ sequence }) => sequence === cut.sequence)?.bytes ?? cut.offset;
    this.#steps.push({ type: 'cut', file, offset: cut.offset, bytes: length - cut.offset, reason });
    if (this.#hasLogEnd)
      this.#steps.push({
        type: 'setAside',
        file: logEndPath,
        reason: 'it counts batches that are discarded',
      });
  }

  /** Adds the step that retires the storage. It comes first, so that no node can start on a half-repaired storage. */
  #retire(): void {
    // This run resumes an interrupted repair, so keep the existing marker file and its reason.
    if (this.#inspection.findings.some(({ kind }) => kind === 'retired')) return;
    const places = this.#inspection.findings
      .filter(({ kind }) => kind === 'corruption')
      .map(({ file, offset }) => `${file} at offset ${offset}`);
    this.#steps.unshift({ type: 'retire', file: 'retired', reason: `damage in ${places.join(', ')}` });
  }
}

function bytesOf({ position, end, isWhole }: SectionSummary): number {
  return isWhole ? 0 : end - position.offset;
}

function summaryOf(section: InspectedSection): SectionSummary {
  const sequence = segmentSequence(section.file.slice(walDirectory.length + 1));
  if (sequence === undefined) throw new InvalidArgumentError(`${section.file} is not a segment`);
  const position = { sequence, offset: section.offset };
  const end = section.offset + section.bytes;
  if (section.type === 'broken') return { position, end, isWhole: false, endsSegment: false, contents: [] };
  const endsSegment = section.records.some(({ record }) => record.type === 'segmentEnd');
  const contents = section.records.flatMap(({ record }) => {
    if (record.type !== 'write') return [];
    const { entries, hardState } = record.change;
    const indexes = entries.map(({ index }) => index);
    const firstIndex = indexes[0] ?? 0;
    const lastIndex = indexes.at(-1) ?? 0;
    const hardStates = hardState === undefined ? 0 : 1;
    return [{ entries: entries.length, firstIndex, lastIndex, hardStates }];
  });
  return { position, end, isWhole: true, endsSegment, contents };
}

function addContents(before: LogContent, content: LogContent): LogContent {
  const firsts = [before.firstIndex, content.firstIndex].filter((index) => index > 0);
  return {
    entries: before.entries + content.entries,
    firstIndex: firsts.length === 0 ? 0 : Math.min(...firsts),
    lastIndex: Math.max(before.lastIndex, content.lastIndex),
    hardStates: before.hardStates + content.hardStates,
  };
}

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
 * also cuts the log where acknowledged data is damaged, and retires the storage. Removed data is first copied durably
 * to `set-aside/`, so a repair can be undone by hand. Only files that are no longer needed are deleted without a copy.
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
  return await withFile(fileSystem, file, 'existing', async (source) => {
    const aside = await copyAside(fileSystem, source, offset, `${plainName(file)}.from-${offset}`);
    await source.truncate(offset);
    await source.dataSync();
    return aside;
  });
}

async function setAside(fileSystem: FileSystem, file: string): Promise<string> {
  const aside = await withFile(fileSystem, file, 'existing', (source) =>
    copyAside(fileSystem, source, 0, plainName(file)),
  );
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
  await withFile(fileSystem, aside, 'create', async (target) => {
    const bytes = await source.size();
    for (let from = offset; from < bytes; from += copyBytes)
      await target.write([await source.read(from, Math.min(copyBytes, bytes - from))], from - offset);
    await target.dataSync();
  });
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
