/** Compares the recorded state machine hashes of the replicas of one group. */
import type { EngineMessage, MessageCodec } from '../engine.js';
import type { LogIndex, NodeId } from '../ids.js';
import type { RecordedRun } from './recorded-run.js';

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
 * none. Replicas record one hash per applied batch, so the cause lies after `equalIndex` and at or before `index`.
 *
 * @param runs - Runs of one group.
 * @param codec - The engine's codec.
 * @throws DecodeError when a record is malformed.
 */
export function findDivergence<Message extends EngineMessage>(
  runs: readonly RecordedRun[],
  codec: MessageCodec<Message>,
): Divergence | undefined {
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
