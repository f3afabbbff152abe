/** The codes of problems and findings, and the kinds of events in a node's history. A later release may add more. */

/** Code of a problem that a node lists in its own status. */
export type ProblemCode =
  | 'ALARM_CORRUPT'
  | 'ALARM_NOSPACE'
  | 'CERTIFICATE_EXPIRED'
  | 'CERTIFICATE_EXPIRES'
  | 'DESCRIPTORS_EXHAUSTED'
  | 'EPOCH_ENDED'
  | 'FROZEN'
  | 'LOG_DAMAGED'
  | 'MEMORY_LOW'
  | 'PEERS_INCOMPLETE'
  | 'RECOVERY_REFUSED'
  | 'SEED_MISMATCH'
  | 'SNAPSHOT_FAILED'
  | 'STATE_DISPUTED'
  | 'STATE_DIVERGED'
  | 'STORAGE_FULL'
  | 'STORE_NEAR_QUOTA'
  | 'TIME_AHEAD'
  | 'WATCH_SLOW';

/** Code of a finding. The troubleshooting guide explains each. The problem `STORAGE_FULL` is reported as `DISK_FULL`. */
export type FindingCode =
  | Exclude<ProblemCode, 'STORAGE_FULL'>
  | 'APPLY_SLOW'
  | 'CLIENTS_REFUSED'
  | 'DATA_LOST'
  | 'DISK_FILLING'
  | 'DISK_FULL'
  | 'DISK_SLOW'
  | 'ENDPOINTS_DIFFER'
  | 'EVENT_LOOP_SLOW'
  | 'JOBS_FAIL'
  | 'LINK_BROKEN'
  | 'LINK_SLOW'
  | 'LOCK_DELAYED'
  | 'LOCK_HELD'
  | 'NAME_UNRESOLVED'
  | 'NO_FAULT_TOLERANCE'
  | 'NO_LEADER'
  | 'NO_QUORUM'
  | 'NODE_DOWN'
  | 'NODE_NOT_READY'
  | 'NODE_REMOVED'
  | 'NODE_WAITS'
  | 'NODES_DIFFER'
  | 'OTHER_EPOCH'
  | 'PEER_REFUSED'
  | 'PROCESS_PAUSED'
  | 'QUORUM_SLOW'
  | 'REQUESTS_FAIL'
  | 'REQUESTS_SLOW'
  | 'THREAD_POOL_SLOW'
  | 'WARNING_REPEATS';

/** Kind of an event that a node has observed. */
export type EventKind =
  | 'campaigned'
  | 'clockStepped'
  | 'crashed'
  | 'disconnected'
  | 'leaderChanged'
  | 'lockAwaited'
  | 'lockHeld'
  | 'otherEpoch'
  | 'refusedCertificate'
  | 'refusedNode'
  | 'resent'
  | 'restarted'
  | 'scheduleAhead'
  | 'scheduleFailing'
  | 'scheduleOverdue'
  | 'scheduleSkips'
  | 'shutDown'
  | 'stalled'
  | 'stalledLong'
  | 'steppedDown'
  | 'tookOver';

/** Kind of an entry in a node's history: an event, or the code of a finding that has ended. */
export type HistoryKind = EventKind | FindingCode;
