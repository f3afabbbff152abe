/** Selects which files of a recording (the engine's steps, saved for `synod replay`) a running node may serve. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { InternalNode } from '@synod/node/internal';
import type { NodeRecording, RecordingFile } from '@synod/telemetry/internal';
import { RestError } from '../http/rest-errors.js';

/**
 * Waits until this node has applied the entries that it knows to be committed, and returns the files that are then safe
 * to serve. Needs no leader.
 *
 * The wait is needed because an unapplied entry may enable authentication, and the files may already contain data
 * written after that entry. Until the node applies the entry, it would serve this data without asking for a login.
 */
export async function appliedFiles(
  newest: readonly RecordingFile[],
  { run, peerCommitIndex }: Pick<NodeRecording, 'run' | 'peerCommitIndex'>,
  node: Pick<InternalNode<unknown>, 'status'>,
  timeoutMs: number,
): Promise<readonly RecordingFile[]> {
  const deadlineMs = performance.now() + timeoutMs;
  const { role, commitIndex } = node.status().engine;
  while (node.status().appliedIndex < Math.max(commitIndex, peerCommitIndex)) {
    if (performance.now() > deadlineMs) {
      const message =
        'this node has not applied all committed entries: try again, or copy the files from its --record directory';
      throw new RestError({ code: 'NOT_READY', message, retryable: true });
    }
    await sleep(20);
  }
  // After a restart, the node cannot tell whether it is behind until it leads or receives entries. Until then, it
  // serves only the files recorded since the restart (the current `run`).
  const knowsCommitIndex = peerCommitIndex > 0 || role === 'leader';
  return newest.filter((file) => knowsCommitIndex || file.run === run);
}
