/** Explains what a replica is doing or waiting for. */
import type { StorageSpace } from '@synod/core';
import type { ReplicaState } from './replica.js';

/** The replica state that the explanation uses, in addition to the engine's status. */
export interface ReplicaSituation {
  readonly state: ReplicaState;
  readonly failure: Error | undefined;
  readonly diverged: Error | undefined;
  readonly admissionGap: () => string;
  readonly space: StorageSpace | undefined;
  readonly isRestoring: boolean;
  /** Why this node refused a snapshot that it needs. */
  readonly tooLarge: string | undefined;
  /** Reason why a command is not skipped yet. */
  readonly skipWaitsFor: string | undefined;
  /** Reason why the latest snapshot failed. */
  readonly snapshotFailure: string | undefined;
}

/** Returns the explanation. `ofEngine` is the engine's own explanation. */
export function explain(ofEngine: string, situation: ReplicaSituation): string {
  const { state, failure, diverged, admissionGap, space, isRestoring, tooLarge } = situation;
  const { snapshotFailure, skipWaitsFor } = situation;
  if (failure !== undefined) return failure.message;
  if (state === 'closed') return 'the replica is closed';
  if (state === 'waitingForAdmission') return admissionGap();
  if (diverged !== undefined) return diverged.message;
  if (space?.isFull === true)
    return `the disk is full: only proposals that free space are accepted; ${ofEngine}`;
  if (isRestoring) return 'the state machine is being restored from a snapshot';
  if (skipWaitsFor !== undefined) return skipWaitsFor;
  if (snapshotFailure !== undefined)
    return `the log grows because the last snapshot failed: ${snapshotFailure}; ${ofEngine}`;
  return tooLarge === undefined ? ofEngine : `${tooLarge}; ${ofEngine}`;
}
