/**
 * Formats the output of `synod wal`: the result of an inspection as text, and the records of a log as text or JSON.
 */

import type { Entry } from '@synod/core';
import { base64Of, describeCommand } from '@synod/etcd-server/internal';
import type { FoundDoubt } from '@synod/node/internal';
import { decodeHardState as decodePaxosState, formatBallot } from '@synod/paxos';
import { decodeHardState as decodeRaftState } from '@synod/raft';
import type {
  InspectedLog,
  InspectedRecord,
  InspectedSection,
  WalFinding,
  WalInspection,
} from '@synod/storage-wal';
import { describeEntry } from '@synod/telemetry/internal';

/** Selects the records to show. */
export interface DumpFilter {
  /** Index of the first entry to show. Default: all entries. */
  readonly from: number | undefined;
  /** Whether the log belongs to another state machine than the key-value store, so that its commands cannot be described. */
  readonly isForeign: boolean;
}

/** Descriptions of the verdicts. */
const verdicts: Readonly<Record<WalInspection['verdict'], string>> = {
  whole: 'intact: no data acknowledged in this epoch is missing',
  torn: 'torn: the last write was interrupted by a crash; no data acknowledged in this epoch is missing',
  corrupt: 'corrupt: acknowledged data is damaged or missing',
};

/** Formats an inspection, and the doubts among the marks of the disk, as lines of text. */
export function inspectionLines(inspection: WalInspection, doubts: readonly FoundDoubt[]): readonly string[] {
  const { identity, segments, snapshots, log, findings, closedMark, verdict } = inspection;
  return [
    ...(identity === undefined
      ? []
      : [
          `storage ${identity.own}, ${identity.admitted ? 'admitted to vote' : 'not admitted yet'}, knows ${identity.peers.size} peers`,
        ]),
    ...segments.map(
      ({ file, bytes, batches, batchNumbers, entries, brokenBytes }) =>
        `${file}  ${bytes} bytes, ${batches} batches${batchNumbers === undefined ? '' : ` (${batchNumbers.first} to ${batchNumbers.last})`}, ` +
        `${entries} entries${brokenBytes === 0 ? '' : `, ${brokenBytes} bytes damaged`}`,
    ),
    ...snapshots.map(
      ({ file, bytes, position, checksumGood, newest }) =>
        `${file}  ${bytes} bytes, through index ${position.index}, checksum ${checksumGood ? 'valid' : 'INVALID'}${newest ? '' : ', superseded'}`,
    ),
    logLine(log),
    closedMark ? 'closed cleanly' : 'not closed cleanly: the process was killed or crashed',
    ...findings.flatMap(findingLines),
    ...doubts.flatMap(({ name, text, meaning, wayOut }) => [
      `mark: ${name} (${text})`,
      `  meaning: ${meaning}`,
      `  to do: ${wayOut}`,
    ]),
    doubts.length > 0 && verdict !== 'corrupt'
      ? 'marked: the files are readable, but the node has recorded that its data may be wrong or outdated'
      : verdicts[verdict],
  ];
}

/** Formats a finding as lines of text. */
function findingLines({ kind, file, offset, expected, found, meaning, advice }: WalFinding): string[] {
  const what = expected === undefined ? found : `expected ${expected}, found ${found}`;
  const name = { tornTail: 'torn tail', corruption: 'corruption', leftover: 'leftover' }[kind];
  return [`${name}: ${file} at offset ${offset}: ${what}`, `  meaning: ${meaning}`, `  to do: ${advice}`];
}

function logLine({ discarded, entries, hardState }: InspectedLog): string {
  const stored =
    entries === undefined
      ? 'no entries'
      : `${entries.count} entries, ${entries.first.index} (term ${entries.first.term}) to ${entries.last.index} (term ${entries.last.term})`;
  const begin = discarded.index === 0 ? '' : `, discarded through ${discarded.index}`;
  return `log: ${stored}${begin}${hardState === undefined ? '' : `; ${formatHardState(hardState)}`}`;
}

/**
 * Formats a section of the log as lines of text.
 *
 * @param section - A batch, or bytes that are not a valid batch.
 * @returns The lines; none when the filter excludes everything.
 */
export function dumpLines(section: InspectedSection, filter: DumpFilter): readonly string[] {
  const { file, offset, bytes } = section;
  if (section.type === 'broken')
    return [`${file} ${offset}: ${bytes} bytes, checksum INVALID: ${section.found}`];
  const records = section.records.flatMap((record) => recordLines(record, filter));
  if (records.length === 0) return [];
  return [`${file} ${offset}: batch ${section.number}, ${bytes} bytes, checksum valid`, ...records];
}

/**
 * Converts a section of the log to JSON-compatible values.
 *
 * @param section - A batch, or bytes that are not a valid batch.
 */
export function dumpDocuments(section: InspectedSection, filter: DumpFilter): readonly object[] {
  const { file, offset, bytes } = section;
  if (section.type === 'broken')
    return [{ type: 'broken', file, offset, bytes, checksum: 'bad', found: section.found }];
  const batch = { file, batch: section.number, checksum: 'good' };
  return section.records.flatMap(({ offset, bytes, record }): readonly object[] => {
    if (!isShown(record, filter)) return [];
    if (record.type !== 'write') return [{ ...batch, offset, bytes, ...record }];
    const { discardThrough, truncateFrom, hardState } = record.change;
    // JSON leaves out the fields that are undefined.
    const states = hardState && {
      hardStateBase64: base64Of(hardState),
      hardState: formatHardState(hardState),
    };
    const entries = shownEntries(record.change.entries, filter).map(({ data, ...entry }) => ({
      ...entry,
      bytes: data.length,
      summary: summaryOf({ kind: entry.kind, data }, filter),
      dataBase64: base64Of(data),
    }));
    const change = { discardThrough, truncateFrom, ...states, entries };
    return [{ ...batch, offset, bytes, type: 'write', ...change }];
  });
}

function summaryOf({ kind, data }: Pick<Entry, 'kind' | 'data'>, { isForeign }: DumpFilter): string {
  return describeEntry(
    kind,
    data,
    isForeign ? () => 'data that only its application can interpret' : describeCommand,
  );
}

function recordLines({ offset, bytes, record }: InspectedRecord, filter: DumpFilter): readonly string[] {
  if (!isShown(record, filter)) return [];
  if (record.type === 'logBegins')
    return [`  ${offset}: start of the log in segment ${record.segment}, ${bytes} bytes`];
  if (record.type === 'segmentEnd')
    return [`  ${offset}: continued in segment ${record.next}, ${bytes} bytes`];
  const { discardThrough, truncateFrom, hardState } = record.change;
  const lines = [`  ${offset}: write, ${bytes} bytes`];
  if (discardThrough !== undefined)
    lines.push(`    discard through index ${discardThrough.index}, term ${discardThrough.term}`);
  if (truncateFrom !== undefined) lines.push(`    truncate from index ${truncateFrom}`);
  if (hardState !== undefined) lines.push(`    hard state ${formatHardState(hardState)}`);
  for (const { index, term, kind, data } of shownEntries(record.change.entries, filter))
    lines.push(
      `    entry ${index}, term ${term}, ${kind} of ${data.length} bytes: ${summaryOf({ kind, data }, filter)}`,
    );
  return lines;
}

/** If `filter.from` is set, a write is shown only if it contains an entry at or after that index. */
function isShown(record: InspectedRecord['record'], filter: DumpFilter): boolean {
  if (record.type !== 'write') return filter.from === undefined;
  return filter.from === undefined || shownEntries(record.change.entries, filter).length > 0;
}

function shownEntries(entries: readonly Entry[], { from = 0 }: DumpFilter): readonly Entry[] {
  return from === 0 ? entries : entries.filter(({ index }) => index >= from);
}

/**
 * Formats a hard state as text.
 *
 * @param bytes - The hard state of Raft or Paxos. Their encodings begin differently, so the wrong decoder throws.
 */
function formatHardState(bytes: Uint8Array): string {
  try {
    const { term, votedFor, commitIndex, startNumber } = decodeRaftState(bytes);
    return `raft: term ${term}, vote ${votedFor === undefined ? 'none' : `for ${votedFor}`}, committed through ${commitIndex}, start number ${startNumber}`;
  } catch {
    return formatPaxosState(bytes);
  }
}

function formatPaxosState(bytes: Uint8Array): string {
  try {
    const { promised, decided, startNumber, votesAgain } = decodePaxosState(bytes);
    const again = votesAgain.length === 0 ? '' : `, ${votesAgain.length} ranges voted for again`;
    return `paxos: promised ballot ${formatBallot(promised)}, decided through ${decided}, start number ${startNumber}${again}`;
  } catch {
    return `${bytes.length} bytes of an unknown engine: ${Buffer.from(bytes).toString('hex')}`;
  }
}
