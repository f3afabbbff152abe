/** The table of all metrics. The output of `/metrics`, the Grafana dashboard and the reference are derived from it. */

/** Describes a metric. */
export interface MetricDefinition {
  /** Its type in Prometheus. */
  readonly type: 'counter' | 'gauge' | 'histogram';
  /** What it measures. */
  readonly help: string;
  /** Names of its labels. */
  readonly labels: readonly string[];
  /** Names of the equivalent etcd metrics. In those metrics, the label `peer` is named `To`. */
  readonly etcd: readonly string[];
  /** Title of its panel, if it is on the Grafana dashboard. */
  readonly panel?: string;
}

const counter = ofType('counter');
const gauge = ofType('gauge');
const histogram = ofType('histogram');

const consensus = {
  synod_node_running: gauge('Whether the node takes part in the cluster.'),
  synod_node_waiting: gauge('Whether the node waits for peers or conflicts with one. /v1/status says why.'),
  synod_finding: gauge(
    'Whether the node has a finding about itself or its clients. synod explain describes it.',
    {
      labels: ['code'],
      panel: 'Findings',
    },
  ),
  synod_server_has_leader: gauge('Whether a leader is known.', {
    etcd: ['etcd_server_has_leader'],
    panel: 'Has a leader',
  }),
  synod_server_is_leader: gauge('Whether this node is the leader.', {
    etcd: ['etcd_server_is_leader'],
    panel: 'Is the leader',
  }),
  synod_server_term: gauge('Current term or ballot.'),
  synod_server_leader_changes_total: counter('Times that this node learned of a new leader.', {
    etcd: ['etcd_server_leader_changes_seen_total'],
    panel: 'Leader changes',
  }),
  synod_server_voters: gauge('Members that have a vote.'),
  synod_server_failures_tolerated: gauge(
    'Connected voters, including this node, minus the size of a majority.',
    { panel: 'Failures tolerated' },
  ),
  synod_server_diverged: gauge('Whether the state of this node differs from that of the other nodes.', {
    panel: 'Diverged',
  }),
};

const replication = {
  synod_server_proposals_total: counter('Proposals that were queued on this node.', { panel: 'Proposals' }),
  synod_server_proposals_failed_total: counter('Proposals that were refused or ended without a result.', {
    etcd: ['etcd_server_proposals_failed_total'],
    panel: 'Failed proposals',
  }),
  synod_server_proposals_pending: gauge('Proposals whose outcome is not known yet.', {
    etcd: ['etcd_server_proposals_pending'],
    panel: 'Pending proposals',
  }),
  synod_server_reads_total: counter('Linearizable reads.', { panel: 'Linearizable reads' }),
  synod_server_reads_pending: gauge('Linearizable reads that are waiting to be answered.'),
  synod_server_commit_index: gauge('Index up to which entries are committed.', {
    etcd: ['etcd_server_proposals_committed_total'],
  }),
  synod_server_applied_index: gauge('Index up to which entries are applied.', {
    etcd: ['etcd_server_proposals_applied_total'],
  }),
  synod_server_commit_duration_seconds: histogram(
    'Time from appending an entry until it is committed, on the leader.',
    { panel: 'Commit time' },
  ),
  synod_server_apply_duration_seconds: histogram('Time from the commit of an entry until it is applied.', {
    etcd: ['etcd_disk_backend_commit_duration_seconds'],
    panel: 'Apply time',
  }),
  synod_server_peer_lag_entries: gauge(
    'Committed entries that a follower has not acknowledged, on the leader.',
    { labels: ['peer'], panel: 'Follower lag' },
  ),
  synod_server_retransmissions_total: counter(
    'Times that the leader went back to probing the log of a follower, to send entries again.',
  ),
};

const storage = {
  synod_storage_sync_duration_seconds: histogram(
    'Time until a write to the log is durable, including the wait for earlier ones.',
    { etcd: ['etcd_disk_wal_fsync_duration_seconds'], panel: 'Sync time' },
  ),
  synod_storage_saves_pending: gauge('Writes to the log that are not durable yet.'),
  synod_storage_full: gauge('Whether the disk is full, so that writes are refused.'),
  synod_storage_free_bytes: gauge('Free space on the disk of the data directory.', {
    panel: 'Free disk space',
  }),
  synod_storage_log_bytes: gauge('Size of the log files.', { panel: 'Log size' }),
  synod_snapshot_failing: gauge('Whether the latest snapshot failed.'),
  synod_snapshots_total: counter('Snapshots that were saved, sent or received.', { labels: ['action'] }),
  synod_snapshot_bytes_total: counter('Size of the snapshots that were saved, sent or received.', {
    labels: ['action'],
    panel: 'Snapshot traffic',
  }),
  synod_backup_timestamp_seconds: gauge(
    'Time of the newest scheduled backup of this node, since 1970; 0 if there is none.',
  ),
  synod_backup_interval_seconds: gauge('Time between two scheduled backups. Absent without a schedule.'),
  synod_kv_keys: gauge('Keys in the store.', { etcd: ['etcd_debugging_mvcc_keys_total'], panel: 'Keys' }),
  synod_kv_size_bytes: gauge('Size of the store with its history.', {
    etcd: ['etcd_mvcc_db_total_size_in_bytes', 'etcd_mvcc_db_total_size_in_use_in_bytes'],
    panel: 'Store size',
  }),
  synod_kv_quota_bytes: gauge('Size of the store at which the etcd API refuses writes.', {
    etcd: ['etcd_server_quota_backend_bytes'],
  }),
  synod_kv_alarm: gauge('Whether an alarm of the etcd API is active.', { labels: ['alarm'] }),
  synod_kv_revision: gauge('Current revision.', { etcd: ['etcd_debugging_mvcc_current_revision'] }),
  synod_kv_compact_revision: gauge('Revision before which the history was discarded.', {
    etcd: ['etcd_debugging_mvcc_compact_revision'],
  }),
};

const schedules = {
  synod_schedule_last_success_timestamp_seconds: gauge(
    'Time at which the last successful run ended, since 1970; 0 if there is none.',
    { labels: ['schedule'] },
  ),
  synod_schedule_overdue_seconds: gauge('Time for which a run has been due without starting.', {
    labels: ['schedule'],
  }),
  synod_schedule_failing: gauge(
    'Whether the last run has failed or was lost. 0 while the schedule is paused.',
    { labels: ['schedule'] },
  ),
  synod_schedule_paused: gauge('Whether the schedule is paused.', { labels: ['schedule'] }),
};

const network = {
  synod_transport_peer_connected: gauge('Whether the connection to a peer is up.', {
    labels: ['peer'],
    panel: 'Connected peers',
  }),
  synod_transport_peer_round_trip_seconds: histogram('Round-trip time to a peer.', {
    labels: ['peer'],
    etcd: ['etcd_network_peer_round_trip_time_seconds'],
    panel: 'Round-trip time',
  }),
  synod_transport_connect_failures_total: counter(
    'Failed or lost connections that this node opened to a peer.',
    { labels: ['peer'], etcd: ['etcd_network_peer_sent_failures_total'], panel: 'Connection failures' },
  ),
  synod_transport_peer_queued_bytes: gauge('Bytes for a peer that have not been written to its socket.', {
    labels: ['peer'],
    panel: 'Send queues',
  }),
  synod_transport_peer_socket_bytes: gauge('Bytes for a peer that the operating system has not accepted.', {
    labels: ['peer'],
  }),
  synod_transport_payloads_dropped_total: counter('Payloads that could not be sent.', { labels: ['reason'] }),
  synod_transport_refusals_total: counter('Connections that were refused on the peer port.', {
    labels: ['reason'],
  }),
  synod_transport_refused_by_peers_total: counter('Times that a peer refused this node.'),
  synod_transport_handshakes_pending: gauge('Connections that have not completed the handshake.'),
  synod_transport_frames_damaged_total: counter('Received frames with a wrong checksum or format.'),
  synod_transport_frames_sent_total: counter('Frames sent to peers.'),
  synod_transport_frames_received_total: counter('Frames received from peers.'),
  synod_transport_bytes_sent_total: counter('Bytes sent to peers.', {
    etcd: ['etcd_network_peer_sent_bytes_total'],
    panel: 'Traffic to peers',
  }),
  synod_transport_bytes_received_total: counter('Bytes received from peers.', {
    etcd: ['etcd_network_peer_received_bytes_total'],
  }),
  synod_clock_offset_seconds: gauge('Wall clock of a peer minus that of this node.', {
    labels: ['peer'],
    panel: 'Clock offset',
  }),
  synod_certificate_expiry_timestamp_seconds: gauge('Time at which a certificate expires, since 1970.', {
    labels: ['use'],
  }),
};

const clients = {
  synod_client_connections: gauge('Open client connections.', { panel: 'Client connections' }),
  synod_client_refusals_total: counter('Client connections and requests that were refused or failed.', {
    labels: ['reason'],
    panel: 'Refused clients',
  }),
  synod_client_watches: gauge('Open watches of the etcd API.', {
    etcd: ['etcd_debugging_mvcc_watcher_total'],
  }),
  synod_client_watch_streams_behind: gauge('Watch streams that have been behind for at least 15 seconds.', {
    etcd: ['etcd_debugging_mvcc_slow_watcher_total'],
    panel: 'Slow watchers',
  }),
  grpc_server_started_total: counter('Started calls of the etcd API.', {
    labels: ['grpc_method', 'grpc_service', 'grpc_type'],
  }),
  grpc_server_handled_total: counter('Completed calls of the etcd API.', {
    labels: ['grpc_code', 'grpc_method', 'grpc_service', 'grpc_type'],
    panel: 'etcd calls',
  }),
  grpc_server_handling_seconds: histogram('Duration of unary calls of the etcd API.', {
    labels: ['grpc_method', 'grpc_service', 'grpc_type'],
    panel: 'Duration of etcd calls',
  }),
  synod_gateway_requests_total: counter('Reads, writes, retries and failed requests of a gateway.', {
    labels: ['kind'],
    panel: 'Gateway requests',
  }),
  synod_gateway_node_healthy: gauge('Whether a gateway sends reads to a node.', { labels: ['node'] }),
  synod_gateway_picks_total: counter('Requests for which a gateway chose a node.', {
    labels: ['node'],
    panel: 'Balancer picks',
  }),
  synod_gateway_ejections_total: counter('Times that the balancer ejected a node.', { labels: ['node'] }),
  synod_gateway_requests_pending: gauge('Requests of a gateway that a node has not answered.', {
    labels: ['node'],
  }),
};

const runtime = {
  process_cpu_seconds_total: counter('User and system CPU time.', { panel: 'CPU time' }),
  process_start_time_seconds: gauge('Time at which the process started, since 1970.'),
  process_resident_memory_bytes: gauge('Resident memory.', { panel: 'Memory' }),
  process_open_fds: gauge('Open file descriptors, on Linux.', { panel: 'File descriptors' }),
  process_max_fds: gauge('Maximum number of file descriptors.'),
  nodejs_heap_size_used_bytes: gauge('Used memory of the JavaScript heap.', { panel: 'Heap' }),
  synod_heap_limit_bytes: gauge('Limit of the JavaScript heap.'),
  synod_memory_limit_bytes: gauge('Memory limit of the container, or else the memory of the machine.'),
  synod_memory_low: gauge('1 while the live heap or the resident memory of a node is close to its limit.'),
  nodejs_external_memory_bytes: gauge('Memory of buffers outside the heap.'),
  synod_event_loop_delay_seconds: histogram('Delay of a timer that is due every 100 ms.', {
    panel: 'Event loop delay',
  }),
  synod_wait_seconds: gauge('Typical wait for each part of the time of a write.', {
    labels: ['part'],
    panel: 'Parts of time',
  }),
  synod_process_stalls_total: counter('Times that the process was paused or blocked.', { panel: 'Stalls' }),
};

const etcdOnly = {
  etcd_server_version: gauge('Version of the etcd API.', { labels: ['server_version'] }),
  etcd_cluster_version: gauge('Major and minor version of the etcd API.', { labels: ['cluster_version'] }),
  etcd_mvcc_put_total: counter('Keys written.'),
  etcd_mvcc_delete_total: counter('Keys deleted.'),
  etcd_network_client_grpc_received_bytes_total: counter('Bytes received in calls of the etcd API.'),
  etcd_network_client_grpc_sent_bytes_total: counter('Size of the responses to calls of the etcd API.'),
};

/** The metrics by subject. */
export const metricSections: Readonly<Record<string, Readonly<Record<string, MetricDefinition>>>> = {
  Leadership: consensus,
  'Writes and reads': replication,
  Storage: storage,
  Schedules: schedules,
  Network: network,
  'Clients and gateway': clients,
  Process: runtime,
  'Only with etcd names': etcdOnly,
};

/** All metrics by name. */
export const metricDefinitions = {
  ...consensus,
  ...replication,
  ...storage,
  ...schedules,
  ...network,
  ...clients,
  ...runtime,
  ...etcdOnly,
};

/** The name of a metric. */
export type MetricName = keyof typeof metricDefinitions;

function ofType(type: MetricDefinition['type']) {
  return (help: string, more?: Partial<MetricDefinition>): MetricDefinition => ({
    type,
    help,
    labels: [],
    etcd: [],
    ...more,
  });
}
