/** Types of the storage conformance suite. */
import type { NodeStorage } from '@synod/core';

/** A disk that survives the processes that use it. */
export interface StorageDisk {
  /** Opens the storage on this disk, creating it if there is none. Called once per simulated process. */
  open(): Promise<NodeStorage>;
  /** Kills the process that has the storage open: writes that are not durable may be lost. */
  crash(): void | Promise<void>;
  /**
   * Makes every sync fail until the next open. Without this function, the cases that need failing syncs are skipped.
   */
  failSyncs?(): void;
  /** Makes the disk full. Without this function, the cases that need a full disk are skipped. */
  fill?(): void;
  /** Makes space on the disk again. */
  empty?(): void;
}

/** The storage under test. */
export interface StorageUnderTest {
  /** Creates an unused disk. Storages on different disks must have different incarnations. */
  newDisk(): StorageDisk | Promise<StorageDisk>;
  /** Waits a moment, so that pending I/O can progress; with a real disk, use a timer. Default: a resolved promise. */
  pause?(): Promise<void>;
}

/** One test case for a storage. */
export interface StorageCase {
  /** The tested requirement, as a phrase that completes the sentence "The storage ...". */
  readonly name: string;
  /** Runs the case; rejects with a {@link ConformanceError} that describes the failure. */
  readonly run: () => Promise<void>;
}
