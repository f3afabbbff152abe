/** Formats the result of a storage inspection as text. */
import type { InspectedGroup, WalFinding, WalInspection } from '@synod/storage-wal';
import { formatHardState } from './log-dump.js';

/** Descriptions of the verdicts. */
const verdicts: Readonly<Record<WalInspection['verdict'], string>> = {
  whole: 'intact: no acknowledged data is missing',
  torn: 'torn: the last write was interrupted by a crash; no acknowledged data is missing',
  corrupt: 'corrupt: acknowledged data is damaged, missing or discarded, and no node can use the directory',
};

/**
 * Formats an inspection as lines of text.
 *
 * @param inspection - The result of the inspection.
 */
export function inspectionLines(inspection: WalInspection): readonly string[] {
  const { identity, segments, snapshots, groups, findings, closedMark, verdict } = inspection;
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
    ...groups.map(groupLine),
    closedMark ? 'closed cleanly' : 'not closed cleanly: the process was killed or crashed',
    ...findings.flatMap(findingLines),
    verdicts[verdict],
  ];
}

/** Formats a finding as lines of text. */
export function findingLines({ kind, file, offset, expected, found, meaning, advice }: WalFinding): string[] {
  const what = expected === undefined ? found : `expected ${expected}, found ${found}`;
  const name = { tornTail: 'torn tail', corruption: 'corruption', leftover: 'leftover', retired: 'retired' }[
    kind
  ];
  return [`${name}: ${file} at offset ${offset}: ${what}`, `  meaning: ${meaning}`, `  to do: ${advice}`];
}

function groupLine({ group, discarded, entries, hardState }: InspectedGroup): string {
  const stored =
    entries === undefined
      ? 'no entries'
      : `${entries.count} entries, ${entries.first.index} (term ${entries.first.term}) to ${entries.last.index} (term ${entries.last.term})`;
  const begin = discarded.index === 0 ? '' : `, discarded through ${discarded.index}`;
  return `group ${group}: ${stored}${begin}${hardState === undefined ? '' : `; ${formatHardState(hardState)}`}`;
}
