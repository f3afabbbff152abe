/**
 * Events that operators must know about. `synod up` and the gateway print no regular log, but they do print these
 * events. Conditions that persist are also listed as problems in the status and health responses.
 */
import type { NodeStatusDocument, ProblemDocument } from '../documents/status-documents.js';
import { fieldOf, parseJson } from '../http/rest-errors.js';

/** Exit code of a process whose node has lost its disk. */
export const lostDiskExitCode = 11;

/** The disk of a node is full. */
export const storageFullProblem: ProblemDocument = {
  code: 'STORAGE_FULL',
  message:
    'the disk is full: only reads, elections and deletions are possible. Free some space or enlarge the disk; the node then accepts writes again without a restart',
};

/** The state of a node differs from that of the others. */
export const stateDivergedProblem: ProblemDocument = {
  code: 'STATE_DIVERGED',
  message:
    'the state differs from that of the other nodes, so clients are refused. "synod status" shows the remedy',
};

/**
 * Returns the problem of a node whose last snapshot failed.
 *
 * @param reason - Why it failed.
 */
export function snapshotFailedProblem(reason: string): ProblemDocument {
  return { code: 'SNAPSHOT_FAILED', message: `the log grows because snapshots fail: ${reason}` };
}

/** Returns whether a node answers requests for keys. */
export function isServing({ state, replica }: NodeStatusDocument): boolean {
  return state === 'running' && replica?.diverged !== true;
}

/**
 * Returns the console line for an event that is always printed.
 *
 * @returns The line; `undefined` for all other events.
 */
export function noticeOf(event: { readonly type: string }): string | undefined {
  switch (event.type) {
    case 'storageFull':
      return `warning ${storageFullProblem.message}`;
    case 'storageHasSpace':
      return 'notice the disk has free space again';
    case 'snapshotFailed':
      return `warning ${snapshotFailedProblem(String(fieldOf(event, 'reason'))).message}`;
    case 'stateDiverged':
      return `warning the state of ${String(fieldOf(event, 'differing'))} differs from that of the other nodes. "synod status" shows the remedy`;
    case 'storeFileFailed':
    case 'nodeMismatch':
    case 'peerCertificateRefused':
    case 'certificateExpires':
    case 'certificateExpired':
      return `warning ${String(fieldOf(event, 'message'))}`;
    case 'certificateRefused':
      return `warning a renewed certificate is invalid, so the old one remains in use: ${String(fieldOf(event, 'reason'))}`;
    default:
      return undefined;
  }
}

/** Returns the notice or error in a line that a node printed; `undefined` for the other lines of its log. */
export function noticeInLine(line: string): string | undefined {
  if (line.startsWith('error ')) return line;
  const fields = parseJson(line);
  return typeof fields === 'object'
    ? noticeOf({ ...fields, type: String(fieldOf(fields, 'event')) })
    : undefined;
}
