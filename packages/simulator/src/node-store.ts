/**
 * Interface between a node and its durable storage, with callbacks in virtual time. Implemented by a fast model and by
 * an adapter for real storages on simulated disks.
 */
import type { DurableWrite, NodeId, Random } from '@synod/core';
import type { Coverage } from './coverage.js';
import type { SimulatedDisk, StoredSnapshot } from './simulated-disk.js';

/** Result of the next sync. */
export type SyncOutcome = 'succeeds' | 'fails' | 'disk full' | 'crashes';

/** Why a process ended. */
export type StopReason = 'failed' | 'crashed' | 'shut down';

/** Result of storing a snapshot. `superseded`: a newer one is already stored. */
export type SnapshotOutcome = 'stored' | 'superseded' | 'failed';

/** The process that uses a store. */
export interface StoreOwner {
  readonly id: NodeId;
  readonly random: Random;
  readonly coverage: Coverage;
  /** Current mean duration of a sync in microseconds. */
  readonly meanSyncUs: () => number;
  /**
   * Schedules a callback for this process. It is delayed while the process is paused. If the process has ended by
   * then, `otherwise` is called instead.
   */
  readonly later: (delayUs: number, run: () => void, otherwise?: () => void) => void;
  /** Stops the process. */
  readonly stop: (reason: StopReason) => void;
  /** Executes effects that waited for writes. */
  readonly settle: () => void;
}

/** Stores the durable state of a node. */
export interface NodeStore {
  /** State that is known to be durable, including every acknowledged write. */
  readonly disk: SimulatedDisk;
  /** Number of pending writes. */
  readonly saving: number;
  /** Result of the next sync. */
  nextSync: SyncOutcome;
  /** Called when a full disk has free space again. Absent in a store that does not wait for free space. */
  readonly spaceFreed?: () => void;
  /** Whether writes wait for free disk space, so that proposals must be refused. */
  readonly isFull: boolean;
  /** Whether data on the disk was ever corrupted. */
  readonly isCorrupted: boolean;
  /** Opens the store when the process starts. `refused` means that the content of the disk is unusable. */
  open(opened: (outcome: 'recovered' | 'refused') => void): void;
  /** Writes durably, after all earlier writes. If `write` is undefined, only waits for the earlier writes. */
  save(write: DurableWrite | undefined, saved: () => void): void;
  /** Stores a snapshot. `done` is always called, even if the process ends first. */
  storeSnapshot(snapshot: StoredSnapshot, done: (outcome: SnapshotOutcome) => void): void;
  /** Reads the newest snapshot; `undefined` when there is none or it is unreadable. */
  readSnapshot(use: (snapshot: StoredSnapshot | undefined) => void): void;
  /** Called when the process ends. Writes that are not durable may be lost. */
  end(reason: StopReason): void;
  /** Closes the store. `closed` is called when all writes are durable. */
  close(closed: () => void): void;
  /** Corrupts a random durable bit. Returns `false` when there is none. */
  corrupt(): boolean;
}
