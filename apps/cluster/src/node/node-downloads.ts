/** Downloads from a running node: backups and recordings. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { KvStateMachine } from '@synod/kv';
import { type BackupHeader, takeBackup } from '@synod/node/internal';
import type { Replica } from '@synod/replica';
import type { Download } from '@synod/telemetry';
import { type NodeRecording, type RecordingFile, RestError } from '@synod/telemetry/internal';

/** The store of a running node. */
export interface LiveStore {
  readonly replica: Pick<Replica<unknown>, 'read' | 'status'>;
  readonly machine: KvStateMachine;
}

/**
 * Takes a backup that contains every write that was acknowledged before this call. The store takes a consistent snapshot
 * without copying keys, and the snapshot is streamed while writes continue.
 */
export async function liveBackup(
  source: Pick<BackupHeader, 'node' | 'cluster' | 'engine'>,
  { replica, machine }: LiveStore,
  timeoutMs: number,
): Promise<Download> {
  const capture = () => {
    if (machine.alarms.some(({ type }) => type === 'CORRUPT')) {
      const message =
        'the CORRUPT alarm is active, so a backup could contain wrong data: replace the member whose state differs, and clear the alarm';
      throw new RestError({ code: 'CORRUPT', message });
    }
    const { revision, keys } = machine.stats();
    return { revision, keys, content: machine.snapshot() };
  };
  const { header, body } = await takeBackup(source, replica, capture, timeoutMs);
  return { headers: { 'synod-node': source.node, 'synod-revision': String(header.revision) }, body };
}

/**
 * Returns those files of a recording whose entries this node has applied, and waits for that if necessary. The files can
 * contain entries that were written after authentication was enabled. A node that is behind does not know yet that it
 * is enabled. Needs no leader.
 */
export async function appliedFiles(
  newest: readonly RecordingFile[],
  { run, peerCommitIndex }: Pick<NodeRecording, 'run' | 'peerCommitIndex'>,
  replica: Pick<Replica<unknown>, 'status'>,
  timeoutMs: number,
): Promise<readonly RecordingFile[]> {
  const deadlineMs = performance.now() + timeoutMs;
  const { role, commitIndex } = replica.status().engine;
  while (replica.status().appliedIndex < Math.max(commitIndex, peerCommitIndex)) {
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
