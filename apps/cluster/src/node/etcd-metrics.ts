/** Metrics under etcd's names, for existing dashboards and alerts. */
import { etcdVersion, type MethodName } from '@synod/etcd-server';
import type { KvStateMachine } from '@synod/kv';
import type { Replica } from '@synod/replica';
import type { Metric, MetricSample } from '../http/metrics-text.js';

/** Names of gRPC's status codes, by number. */
const codeNames = (
  'OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ResourceExhausted ' +
  'FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss Unauthenticated'
).split(' ');

const typeNames = {
  unary: 'unary',
  serverStream: 'server_stream',
  bidirectional: 'bidi_stream',
};

/** Counts changes and calls since the process started. */
export class EtcdMetrics {
  readonly #machine: KvStateMachine;
  /** Numbers of calls by method and status code. */
  readonly #calls = new Map<MethodName, number[]>();
  #leaderChanges = 0;

  /** @param machine - The store. */
  constructor(machine: KvStateMachine) {
    this.#machine = machine;
  }

  /** Counts a completed call. */
  countCall(method: MethodName, code: number): void {
    const counts = this.#calls.get(method) ?? [];
    if (counts.length === 0) this.#calls.set(method, counts);
    counts[code] = (counts[code] ?? 0) + 1;
  }

  /** Counts a new leader. */
  countLeader(): void {
    this.#leaderChanges++;
  }

  /** Returns the metrics. */
  of(replica: Replica<unknown>, quotaBytes: number): readonly Metric[] {
    const { keys, totalBytes, revision } = this.#machine.stats();
    const { engine, appliedIndex, pendingProposals } = replica.status();
    const calls = [...this.#calls].flatMap(([{ service, method, kind }, counts]) =>
      counts.flatMap((value, code) => ({
        labels: {
          grpc_code: codeNames[code] ?? '',
          grpc_method: method,
          grpc_service: service,
          grpc_type: typeNames[kind],
        },
        value,
      })),
    );
    return [
      gauge('etcd_server_version', 'Version of the API.', 1, { server_version: etcdVersion }),
      gauge('etcd_cluster_version', 'Version of the API.', 1, {
        cluster_version: etcdVersion.replace(/\.\d+$/, ''),
      }),
      gauge('etcd_server_has_leader', 'Whether a leader is known.', Number(replica.leader !== undefined)),
      gauge('etcd_server_is_leader', 'Whether this member leads.', Number(replica.isLeader)),
      gauge('etcd_server_proposals_committed_total', 'Commit index.', engine.commitIndex),
      gauge('etcd_server_proposals_applied_total', 'Applied index.', appliedIndex),
      gauge('etcd_server_proposals_pending', 'Proposals without an outcome.', pendingProposals),
      gauge('etcd_server_quota_backend_bytes', 'Maximum size of the store.', quotaBytes),
      gauge('etcd_mvcc_db_total_size_in_bytes', 'Size of the store with its history.', totalBytes),
      gauge('etcd_debugging_mvcc_keys_total', 'Number of keys.', keys),
      gauge('etcd_debugging_mvcc_current_revision', 'Current revision.', revision),
      gauge('etcd_debugging_mvcc_compact_revision', 'Compacted revision.', this.#machine.compactRevision),
      gauge('process_resident_memory_bytes', 'Resident memory.', process.memoryUsage.rss()),
      counter('etcd_server_leader_changes_seen_total', 'New leaders.', [{ value: this.#leaderChanges }]),
      counter('etcd_mvcc_put_total', 'Keys written.', [{ value: this.#machine.changeCounts.put }]),
      counter('etcd_mvcc_delete_total', 'Keys deleted.', [{ value: this.#machine.changeCounts.delete }]),
      counter('grpc_server_handled_total', 'Completed calls.', calls),
    ];
  }
}

function gauge(name: string, help: string, value: number, labels: Record<string, string> = {}): Metric {
  return { name, type: 'gauge', help, samples: [{ labels, value }] };
}

function counter(name: string, help: string, samples: readonly MetricSample[]): Metric {
  return { name, type: 'counter', help, samples };
}
