/**
 * Reads the files of a recording, groups their blocks into runs, and compares the recorded state machine hashes of the
 * replicas of one group.
 */
import { parseArray, parseBytes, parseObject } from '../checks/arguments.js';
import type { EngineMessage, MessageCodec } from '../engine/engine.js';
import { DecodeError, InvalidArgumentError } from '../errors.js';
import type { EngineKind, LogIndex, NodeId } from '../ids.js';
import { type Block, readBlocks, type SkippedBytes } from './blocks.js';
import { type RunRecord, readRecords } from './records.js';

/** Consecutive steps of one engine. A restart of the node, or a gap in the recording, begins a new run. */
export interface RecordedRun {
  /** Name of the cluster, or empty if none was recorded. */
  readonly cluster: string;
  /** Time at which the run begins, by the recorder's clock, in microseconds. */
  readonly atUs: number;
  /** The engine's node. */
  readonly node: NodeId;
  /**
   * Run number, which starts at 1 and increases each time the node starts. A gap in the recording does not change the
   * number, so several runs can share it.
   */
  readonly run: number;
  /** The protocol. */
  readonly engine: EngineKind;
  /** Number of the first step. Greater than 1 if earlier steps were deleted. */
  readonly firstStep: number;
  /** The engine's state before the first step, for `restoreRaftEngine` or `restoreMultiPaxosEngine`. */
  readonly checkpoint: Uint8Array;
  /**
   * Decodes the records one by one.
   *
   * @throws DecodeError when a record is malformed.
   */
  records<Message extends EngineMessage>(codec: MessageCodec<Message>): Iterable<RunRecord<Message>>;
}

/**
 * Reads a recording of one or more nodes. Duplicate blocks are ignored. After a missing block, the recording
 * of that node continues at its next checkpoint.
 *
 * @param files - Contents of the files, in any order.
 * @param onSkipped - Called for invalid bytes. By default, incomplete blocks are ignored and damage is an error.
 * @returns The runs, ordered by node and time.
 * @throws DecodeError when a file has another format, or is damaged and `onSkipped` is not given.
 */
export function readRecording(
  files: Iterable<Uint8Array>,
  onSkipped: (skipped: SkippedBytes) => void = rejectDamage,
): RecordedRun[] {
  if (typeof files?.[Symbol.iterator] !== 'function' || ArrayBuffer.isView(files))
    throw new InvalidArgumentError('files must be a list of byte arrays');
  const blocks = [...files].flatMap((bytes, file) =>
    readBlocks(new Uint8Array(parseBytes(bytes, 'a recording file')), (skipped) =>
      onSkipped({ file, ...skipped }),
    ),
  );
  blocks.sort((left, right) => compareOrigins(left, right) || left.sequence - right.sequence);
  const runs: RecordedRun[] = [];
  let current: Block[] = [];
  for (const block of blocks) {
    const last = current.at(-1);
    if (last !== undefined && compareOrigins(last, block) === 0 && block.sequence <= last.sequence + 1) {
      if (block.sequence > last.sequence) current.push(block);
    } else if (block.isCheckpoint) {
      current = [block];
      runs.push(runOf(block, current));
    }
  }
  return runs;
}

/**
 * Groups runs by cluster name and engine, because only the runs of one cluster can be compared. A recording contains
 * several clusters if its directory was reused, for example after restoring a backup.
 *
 * @returns The groups. The one with the latest run comes last.
 */
export function groupByCluster(runs: readonly RecordedRun[]): RecordedRun[][] {
  parseArray(runs, 'runs');
  const groups = new Map<string, RecordedRun[]>();
  for (const run of runs) {
    const key = `${run.engine} ${run.cluster}`;
    groups.set(key, [...(groups.get(key) ?? []), run]);
  }
  const latestUs = (group: readonly RecordedRun[]) => Math.max(...group.map(({ atUs }) => atUs));
  return [...groups.values()].sort((left, right) => latestUs(left) - latestUs(right));
}

function runOf(
  { cluster, atUs, node, run, engine, steps, body }: Block,
  blocks: readonly Block[],
): RecordedRun {
  return {
    cluster,
    atUs,
    node,
    run,
    engine,
    firstStep: steps + 1,
    checkpoint: body,
    *records(codec) {
      for (const block of blocks) if (!block.isCheckpoint) yield* readRecords(block, codec);
    },
  };
}

function compareOrigins(left: Block, right: Block): number {
  if (left.node !== right.node) return left.node < right.node ? -1 : 1;
  return left.run - right.run || left.startedUs - right.startedUs;
}

function rejectDamage({ file, offset, length, reason }: SkippedBytes): void {
  if (reason === 'damaged')
    throw new DecodeError(
      `file ${file + 1} is damaged or is not a recording: ${length} bytes at offset ${offset} are invalid`,
    );
}

/** A state machine hash and its position in a recording. */
export interface ReplicaHash {
  /** The node. */
  readonly node: NodeId;
  /** Run number, which increases each time the node starts. */
  readonly run: number;
  /** Number of the step at which the node reported that it had applied the entry. */
  readonly step: number;
  /** Hash of the state machine. */
  readonly hash: string;
}

/** The first log index at which replicas had different states. */
export interface Divergence {
  /** The lowest index for which different hashes were recorded. */
  readonly index: LogIndex;
  /** The highest earlier index at which the same replicas had equal hashes, if the recording has one. */
  readonly equalIndex: LogIndex | undefined;
  /** All hashes recorded for `index`. */
  readonly replicas: readonly ReplicaHash[];
}

/**
 * Returns the first log index at which two replicas recorded different state machine hashes, or `undefined` if there is
 * none. Replicas record a hash only after each batch of entries, so the entry that caused the difference lies after
 * `equalIndex` and at or before `index`.
 *
 * @param runs - Runs of one cluster, such as one group returned by `groupByCluster`.
 * @throws DecodeError when a record is malformed.
 */
export function findDivergence<Message extends EngineMessage>(
  runs: readonly RecordedRun[],
  codec: MessageCodec<Message>,
): Divergence | undefined {
  parseArray(runs, 'runs');
  parseObject(codec, 'codec');
  const byIndex = new Map<LogIndex, ReplicaHash[]>();
  for (const recorded of runs) {
    for (const record of recorded.records(codec)) {
      if (record.type !== 'state') continue;
      const replicas = byIndex.get(record.index) ?? [];
      replicas.push({ node: recorded.node, run: recorded.run, step: record.step, hash: record.hash });
      byIndex.set(record.index, replicas);
    }
  }
  const ascending = [...byIndex].sort(([left], [right]) => left - right);
  const first = ascending.find(([, replicas]) => replicas.some(({ hash }) => hash !== replicas[0]?.hash));
  if (first === undefined) return undefined;
  const [index, replicas] = first;
  const equal = ascending
    .reverse()
    .find(
      ([earlier, hashes]) =>
        earlier < index &&
        replicas.every(({ node, run }) => hashes.some((each) => each.node === node && each.run === run)),
    );
  return { index, equalIndex: equal?.[0], replicas };
}
