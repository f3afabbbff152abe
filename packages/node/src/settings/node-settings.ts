/** The rows of the table of settings that apply to every node. settings.ts explains the table. */
import { timerDelayMsMax } from '@synod/core/toolkit';
import { choice, integer, text } from './setting.js';

/** Settings of every node, whatever its state machine. */
export const nodeSettings = {
  /**
   * Consensus protocol. It cannot be changed later.
   * @defaultValue `raft`
   */
  engine: choice(['raft', 'paxos']),
  /**
   * Time without a message from the leader after which an election starts, in milliseconds. Each node normally waits
   * between one and two times this value. Set it to at least two heartbeat intervals plus the longest time for which
   * the event loop is blocked. If the leader's process dies or closes its node, the election starts without this wait.
   * Use the same value on all nodes.
   * @defaultValue `2000` in `open`, `embed` and `openSystemNode`; otherwise `500`
   */
  electionTimeoutMs: integer(500, [30, 600_000], {
    defaults: { library: 2000, etcd: ({ given }) => Math.max(400, 4 * (given.heartbeatMs ?? 0)) },
    etcd: 'election-timeout',
  }),
  /**
   * Time between the leader's heartbeats in milliseconds, at most a third of the election timeout. The default is lowered
   * to fit a short election timeout.
   * @defaultValue `250` in `open`, `embed` and `openSystemNode`; otherwise `100`
   */
  heartbeatMs: integer(
    ({ electionTimeoutMs }) => Math.min(100, Math.floor(electionTimeoutMs / 5)),
    [1, 200_000],
    {
      defaults: {
        library: ({ electionTimeoutMs }) =>
          electionTimeoutMs >= 2000 ? 250 : Math.min(100, Math.floor(electionTimeoutMs / 5)),
        etcd: ({ electionTimeoutMs }) => Math.min(100, Math.floor(electionTimeoutMs / 3)),
      },
      etcd: 'heartbeat-interval',
    },
  ),
  /**
   * Number of applied log entries between snapshots.
   * @defaultValue `10000`
   */
  snapshotEntries: integer(10_000, [1], { etcd: 'snapshot-count', etcdSyntax: 'count' }),
  /**
   * A snapshot is also taken when the log has grown by this many bytes. Large snapshots are taken less often.
   * @defaultValue `16777216`
   */
  snapshotBytes: integer(16 * 2 ** 20, [1]),
  /**
   * Number of log entries to keep although a snapshot covers them. They serve followers that are slightly behind.
   * @defaultValue `5000`
   */
  retainedEntries: integer(5000, [0], { etcd: 'snapshot-catchup-entries' }),
  /**
   * Directory to which this node writes periodic backups. Put it on a different disk from the data.
   * @defaultValue none
   */
  backupDirectory: text('DIR'),
  /**
   * Time between two backups in the backup directory, in milliseconds.
   * @defaultValue `3600000`
   */
  backupIntervalMs: integer(3_600_000, [100, timerDelayMsMax], { needs: ['backupDirectory'] }),
  /**
   * Number of this node's backups to keep in the backup directory. Backups from before a restore or recovery are not
   * deleted.
   * @defaultValue `24`
   */
  backupsKept: integer(24, [1], { needs: ['backupDirectory'] }),
};
