/** Selects the files of a recording that a running node may hand out. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { InternalNode } from '@synod/node/internal';
import type { NodeRecording, RecordingFile } from '@synod/telemetry/internal';
import { RestError } from '../http/rest-errors.js';

/**
 * Returns those files of a recording whose entries this node has applied, and waits for that if necessary. The files can
 * contain entries that were written after authentication was enabled. A node that is behind does not know yet that it
 * is enabled. Needs no leader.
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
  // After a restart, the node cannot tell whether it is behind until it leads or receives entries.
  const knowsCommitIndex = peerCommitIndex > 0 || role === 'leader';
  return newest.filter((file) => knowsCommitIndex || file.run === run);
}
