/** What a state machine can add to its contract for backups and recoveries. */
import type { StateMachine } from '@synod/core';

/** Optional members of a state machine, which the calls of `@synod/node/backup` use. */
export interface BackupHooks {
  /** Kind of the state machine, such as `orders`. A backup or a directory of another kind is refused. */
  readonly machineKind?: string;
  /** Returns the content of a backup, in the format of a snapshot. It may throw to refuse. Default: a snapshot. */
  captureBackup?(): CapturedState;
  /**
   * Called once at a restore, an import or the recovery of a quorum, before any node has the state. Commands may have been
   * lost, so a machine that hands out numbers, such as fencing tokens, must continue them from `first`.
   *
   * @param first - The time of day in microseconds, which is also the log index from which the new epoch continues. A
   * counter that grows by less than a million in a second has not reached it in any earlier epoch.
   */
  beginEpoch?(first: number): void;
}

/** The state of a machine at one moment. */
export interface CapturedState {
  /** The bytes. They must not depend on later commands. */
  readonly content: Iterable<Uint8Array>;
  /** Revision of a key-value store, for the header of the backup. Default 0. */
  readonly revision?: number;
  /** Its number of keys. Default 0. */
  readonly keys?: number;
}

/** The part of a state machine that a restore needs. */
export type RestorableMachine = Pick<StateMachine<unknown>, 'snapshot' | 'restore'> & BackupHooks;
