/** Result types of a storage inspection, for programs that print it or plan a repair. */
import type { Incarnation, LogIdentity, LogPosition, NodeId, NodeIdentity } from '@synod/core';
import type { LogRecord } from '../log/batch.js';

/**
 * Overall state of a storage.
 *
 * - `whole`: all acknowledged data is there, and there is no torn write.
 * - `torn`: there is a torn write at the end of the log. It was never acknowledged, so nothing is lost: the node cuts
 *   it off when it starts.
 * - `corrupt`: acknowledged data is damaged or missing. The node normally refuses to start, unless its peers can
 *   repair it.
 */
export type WalVerdict = 'whole' | 'torn' | 'corrupt';

/**
 * Type of a finding.
 *
 * - `tornTail`: a torn write; see {@link WalVerdict}.
 * - `corruption`: acknowledged data is damaged or missing.
 * - `leftover`: a file that a crash left unfinished, or that a newer one has replaced. If the newer one is damaged,
 *   the leftover can hold the only intact copy of acknowledged data.
 */
export type WalFindingKind = 'tornTail' | 'corruption' | 'leftover';

/** A problem found by an inspection: anything that would not be present after a clean close. */
export interface WalFinding {
  /** Type of the finding. */
  readonly kind: WalFindingKind;
  /** Path of the file, relative to the root of the storage. */
  readonly file: string;
  /** Offset of the first byte in the file. */
  readonly offset: number;
  /** Length of the affected range in bytes, if the finding concerns part of a file. */
  readonly bytes?: number;
  /** Expected content. Set only for corruption. */
  readonly expected?: string;
  /** Actual content. */
  readonly found: string;
  /** What it means for the data, in one sentence. */
  readonly meaning: string;
  /** What to do about it, in one sentence. */
  readonly advice: string;
}

/** One record of the log and its location. */
export interface InspectedRecord {
  /** Offset of its first byte in the segment's file. */
  readonly offset: number;
  /** Length in bytes. */
  readonly bytes: number;
  /**
   * The record. Its byte arrays are views into a read buffer. They are valid until the `visit` callback of `inspectWal`
   * returns, or until the callback's promise resolves.
   */
  readonly record: LogRecord;
}

/** A range of a segment (log file): either invalid bytes, or one valid batch of records that were synced together. */
export type InspectedSection =
  /** A valid batch. */
  | {
      readonly type: 'batch';
      readonly file: string;
      readonly offset: number;
      readonly bytes: number;
      /** Number of the batch. */
      readonly number: number;
      readonly records: readonly InspectedRecord[];
    }
  /** Bytes that have a wrong checksum or cannot be decoded as a batch. */
  | {
      readonly type: 'broken';
      readonly file: string;
      readonly offset: number;
      readonly bytes: number;
      /** Description of the damage. */
      readonly found: string;
    };

/** One segment of the log. */
export interface InspectedSegment {
  /** Number of the segment. */
  readonly sequence: number;
  /** Path of the file. */
  readonly file: string;
  /** Length of the file in bytes. */
  readonly bytes: number;
  /** Whether its header is valid. */
  readonly headerGood: boolean;
  /** Number of valid batches. */
  readonly batches: number;
  /** Numbers of the first and the last batch; absent when the segment has no valid batch. */
  readonly batchNumbers?: { readonly first: number; readonly last: number };
  /** Number of entries in these batches, including overwritten and discarded ones. */
  readonly entries: number;
  /** Number of invalid bytes. */
  readonly brokenBytes: number;
}

/** One stored snapshot. */
export interface InspectedSnapshot {
  /** Path of the file. */
  readonly file: string;
  /** Position of the snapshot, from its file name. */
  readonly position: LogPosition;
  /** Length of the file in bytes. */
  readonly bytes: number;
  /** Whether the checksums of header, trailer and all chunks are correct. */
  readonly checksumGood: boolean;
  /** Whether it is the newest. Only the newest is needed. */
  readonly newest: boolean;
}

/** State of the log. If the log is damaged, this is the state as of the last batch before the damage. */
export interface InspectedLog {
  /** Position up to which the log was discarded. */
  readonly discarded: LogPosition;
  /** First and last of the entries that were not overwritten, truncated or discarded; absent when there are none. */
  readonly entries?: { readonly first: LogPosition; readonly last: LogPosition; readonly count: number };
  /** Hard state of the engine; absent when none was saved. */
  readonly hardState?: Uint8Array;
  /** Consensus engine that wrote the log, and the settings that it was written with. Absent when none was saved. */
  readonly identity?: LogIdentity;
}

/** Content of the identity file. */
export interface InspectedIdentity {
  /** Incarnation of the storage: the random id that it got when it was created. */
  readonly own: Incarnation;
  /** Whether the node was ever admitted to vote. */
  readonly admitted: boolean;
  /** Identity of the node; `undefined` until the node was admitted. */
  readonly node: NodeIdentity | undefined;
  /** Recorded incarnations of its peers. */
  readonly peers: ReadonlyMap<NodeId, Incarnation>;
}

/** Result of an inspection. */
export interface WalInspection {
  /** Overall state. */
  readonly verdict: WalVerdict;
  /** Differences from the state after a clean close, the most severe first. */
  readonly findings: readonly WalFinding[];
  /** Whether the file `log-end` says that the storage was closed cleanly. */
  readonly closedMark: boolean;
  /** Content of the identity file; absent when it is missing or damaged. */
  readonly identity?: InspectedIdentity;
  /** Incarnation in the headers of the segments; absent when none of them is valid. */
  readonly incarnationOfLog?: Incarnation;
  /** Segments of the log, oldest first. */
  readonly segments: readonly InspectedSegment[];
  /** Snapshots, oldest first. */
  readonly snapshots: readonly InspectedSnapshot[];
  /** State of the log. */
  readonly log: InspectedLog;
}
