/** Exit codes of the program, for scripts and supervisors. They are part of the public interface. */
import { isSynodError } from '@synod/core';
import { causes, lostDiskExitCode } from '@synod/telemetry/internal';

/** Success. */
export const exitOk = 0;
/** Failure without a specific exit code. */
const exitFailed = 1;
/** Invalid command line. */
export const exitUsage = 2;

/** Exit codes by error code. */
export const exitCodes: Readonly<Record<string, number>> = {
  // Client commands.
  KEY_NOT_FOUND: 3,
  OUTCOME_UNKNOWN: 4,
  NODE_UNREACHABLE: 5,
  NO_LEADER: 6,
  NODE_NEEDED: 7,
  // `synod demo --smoke`.
  WORKER_FAILED: 8,
  // A node, or a cluster that fails to start.
  UNPROTECTED: exitUsage,
  STORAGE_CORRUPT: 10,
  INCARNATION_LOST: lostDiskExitCode,
  DATA_LOST: 11,
  STORAGE_FAILED: 12,
  STORAGE_LOST: 12,
  STORAGE_LOCKED: 13,
  LISTEN_FAILED: 14,
  INVARIANT_VIOLATION: 15,
  STORAGE_VERSION: 16,
  UNKNOWN_COMMAND: 16,
  RECOVERY_INTERRUPTED: 17,
  // Offline tools.
  BACKUP_DAMAGED: 18,
  TORN_TAIL: 19,
  BACKUP_INCOMPLETE: 9,
  // A failed state machine, or a data directory of another node.
  STATE_MACHINE_FAILED: 20,
  IDENTITY_MISMATCH: 21,
  ETCD_DATA_CONFLICT: 21,
  RECOVERY_REFUSED: 21,
  EPOCH_ENDED: 21,
};

/**
 * Returns the exit code for an error. Follows the chain of causes to the first error that has a specific exit code.
 */
export function exitCodeOf(error: unknown): number {
  for (const link of causes(error)) {
    const code = isSynodError(link) ? exitCodes[link.code] : undefined;
    if (code !== undefined) return code;
  }
  return exitFailed;
}
