/**
 * Loads recordings from files, replays them, and describes the results. A recording contains the inputs (steps) of a
 * node's consensus engine. A run is a series of consecutive steps, without a restart or a gap.
 */

import * as fs from 'node:fs';
import * as path from 'node:path';
import type { EngineMessage, LogIndex } from '@synod/core';
import {
  type Divergence,
  findDivergence,
  groupByCluster,
  type RecordedRun,
  type ReplayedRun,
  readRecording,
  replayRun,
  type SkippedBytes,
} from '@synod/core/recording';
import { MemberNames, namesNote } from '@synod/etcd-server/internal';
import type { EngineChoice } from '@synod/node';
import { recordingExtension } from '@synod/telemetry/internal';
import { engineChoices } from './engines.js';

/** Selects the lines of a report. */
export interface LineSelection {
  /** Returns whether to include engine events of a type. The type `note` selects the messages that the node logged. */
  readonly includes: (type: string) => boolean;
  /** Range of steps to list individually, each with its input and the fingerprint of the engine's state after it. */
  readonly steps?: readonly [first: number, last: number] | undefined;
}

/** Result of a replay. */
export interface ReplayReport {
  readonly runs: readonly (RecordedRun & ReplayedRun)[];
  /** The selected lines in order of time. */
  readonly lines: readonly string[];
  readonly divergence: Divergence | undefined;
  /** Number of log indexes at which store hashes were compared. */
  readonly comparedIndexes: number;
  /** Parts of the files that could not be read. */
  readonly skipped: readonly SkippedBytes[];
  /** The member names found in the recordings, for display. The other fields identify nodes by id. */
  readonly names: MemberNames;
}

interface TimedLine {
  readonly atUs: number;
  readonly text: string;
}

/**
 * Returns the contents of recordings by path.
 *
 * @param paths - Files, or directories with recordings.
 * @throws Error of the file system.
 */
export function loadRecordings(paths: readonly string[]): ReadonlyMap<string, Uint8Array> {
  const contents = new Map<string, Uint8Array>();
  for (const place of paths) {
    if (!fs.statSync(place).isDirectory()) {
      contents.set(place, fs.readFileSync(place));
      continue;
    }
    for (const name of fs.readdirSync(place).filter((each) => each.endsWith(recordingExtension))) {
      const file = path.join(place, name);
      // A running node may have deleted its oldest file since the directory was listed.
      if (fs.existsSync(file)) contents.set(file, fs.readFileSync(file));
    }
  }
  return contents;
}

/**
 * Replays recordings, and compares the replicas within each cluster.
 *
 * @throws DecodeError when the recordings cannot be decoded.
 */
export function replayRecordings(files: Iterable<Uint8Array>, selection: LineSelection): ReplayReport {
  const skipped: SkippedBytes[] = [];
  const timed: TimedLine[] = [];
  const all = readRecording(files, (bytes) => skipped.push(bytes));
  const clusters = groupByCluster(all).map((recorded) => {
    const engine = engineChoices[recorded[0]?.engine ?? 'raft'];
    const hashCounts = new Map<LogIndex, number>();
    return {
      runs: recorded.map((run) => ({
        ...run,
        ...replayWithLines(run, engine, selection, timed, hashCounts),
      })),
      divergence: findDivergence(recorded, engine.codec),
      compared: [...hashCounts.values()].filter((count) => count > 1).length,
    };
  });
  timed.sort((left, right) => left.atUs - right.atUs);
  return {
    runs: clusters.flatMap(({ runs }) => runs),
    names: namesIn(all),
    lines: timed.map(({ atUs, text }) => `${new Date(atUs / 1_000).toISOString().slice(11)} ${text}`),
    skipped,
    comparedIndexes: clusters.reduce((sum, { compared }) => sum + compared, 0),
    divergence: clusters.flatMap(({ divergence }) => divergence ?? []).at(-1),
  };
}

/** Returns the member names that nodes have written into their recordings as notes. */
export function namesIn(runs: readonly RecordedRun[]): MemberNames {
  const notes: string[] = [];
  // Members started without `--id` get ids of 16 hexadecimal digits. Only such ids need names, so skip other runs.
  for (const run of runs.filter(({ node }) => /^[0-9a-f]{16}$/.test(node)))
    for (const record of run.records(engineChoices[run.engine].codec))
      if (record.type === 'note' && record.text.startsWith(namesNote)) notes.push(record.text);
  return MemberNames.parse(notes.join(' '));
}

function replayWithLines<Message extends EngineMessage>(
  run: RecordedRun,
  { codec, restore }: EngineChoice<Message>,
  { includes, steps: [first, last] = [0, 0] }: LineSelection,
  lines: TimedLine[],
  hashCounts: Map<LogIndex, number>,
): ReplayedRun {
  return replayRun(run, {
    codec,
    restore,
    onRecord: (record, engine, effects) => {
      const { atUs, step } = record;
      const add = (text: string) =>
        lines.push({
          atUs,
          text: `${run.node}.${run.run} step ${step}  ${text}`,
        });
      if (record.type === 'state') hashCounts.set(record.index, (hashCounts.get(record.index) ?? 0) + 1);
      if (record.type === 'note' && includes('note') && !record.text.startsWith(namesNote))
        add(`log: ${record.text}`);
      if (record.type === 'step' && step >= first && step <= last)
        add(`${describeFields(record.input)} => ${engine.fingerprint()}`);
      for (const event of effects?.events ?? []) if (includes(event.type)) add(describeFields(event));
    },
  });
}

function describeFields({ type, ...fields }: { readonly type: string }): string {
  const shorten = (name: string, value: unknown) =>
    (name === 'entries' || name === 'commands' || name === 'votes') && Array.isArray(value)
      ? value.length
      : value;
  const texts = Object.entries(fields).map(
    ([name, value]) => `${name} ${JSON.stringify(shorten(name, value), shorten) ?? 'none'}`,
  );
  return [type, ...texts].join(' ');
}

/** Describes the result of one of `runs` in one line. */
export function describeRun(run: RecordedRun & ReplayedRun, runs: readonly RecordedRun[]): string {
  const { node, firstStep, lastStep, checks, end, fingerprint, difference } = run;
  const name = `${node} run ${run.run}`;
  if (difference !== undefined)
    return `${name}: first difference at step ${difference.step}: ${difference.description}`;
  const ended =
    end === undefined
      ? describeOpenEnd(run, runs[runs.indexOf(run) + 1])
      : `${end.failed ? 'the engine failed' : 'ended'}: ${end.reason}`;
  return `${name}: steps ${firstStep} to ${lastStep} match; fingerprints compared: ${checks}, last ${fingerprint ?? 'none'}; ${ended}`;
}

/** Explains why a run has no end record. For example, the last run has none if it was downloaded from a live node. */
function describeOpenEnd({ node, run }: RecordedRun, next: RecordedRun | undefined): string {
  if (next?.node !== node) return 'the node was still running at the last recorded step';
  return next.run === run ? 'a gap follows' : 'the node was killed, or later steps are missing';
}

/** Describes where replicas first differ, with one line per replica. */
export function describeDivergence({ index, equalIndex, replicas }: Divergence): readonly string[] {
  const before = equalIndex === undefined ? '' : ` (they were equal at index ${equalIndex})`;
  const hashes = replicas.map(({ node, run, step, hash }) => `  ${node} run ${run}, step ${step}: ${hash}`);
  return [`the stores first differ at log index ${index}${before}:`, ...hashes];
}
