/** Takes a backup of a running node. */
import { SynodError } from '@synod/core';
import type { ClusterNode } from '../../cluster-node.js';
import { type BackupHeader, backupBytes } from './backup-format.js';

/** The state of a machine at one moment. The machine may change while `content` is read. */
export interface CapturedState extends Pick<BackupHeader, 'machineKind' | 'revision' | 'keys'> {
  readonly content: Iterable<Uint8Array>;
}

/** Takes a backup that contains every write that was acknowledged before this call. Writes continue meanwhile. */
export function takeBackup(
  source: Pick<BackupHeader, 'node' | 'cluster' | 'engine'>,
  node: Pick<ClusterNode<unknown>, 'read' | 'status'>,
  capture: () => CapturedState,
  timeoutMs: number,
): Promise<{ readonly header: BackupHeader; readonly body: Iterable<Uint8Array> }> {
  const take = () => {
    const { applied } = node.status();
    if (applied === undefined) {
      const message = 'the state of this node is being replaced by a snapshot from the leader: try again';
      throw new SynodError({ code: 'NOT_READY', message, retryable: true });
    }
    const { content, ...state } = capture();
    const header = { ...source, ...applied, ...state, createdMs: Date.now() };
    return { header, body: backupBytes(header, content) };
  };
  return node.read(take, { timeoutMs });
}
