/** Metrics of a node. They are defined in definitions.ts. */
import type { NodeId } from '@synod/core';
import type { NodeEvent, Platform } from '@synod/node';
import type { InternalNode } from '@synod/node/internal';
import type { TransportStats } from '@synod/transport-ws';
import { systemOf } from '../documents/node-status.js';
import type { CertificateDocument, NodeStatusDocument } from '../documents/status-documents.js';
import { Histogram, type MetricValues } from './format.js';
import { ProcessMeter } from './process-meter.js';
import { ReplicaMeter } from './replica-meter.js';

interface Link {
  failures: number;
  readonly roundTrips: Histogram;
}

/** Collects the metrics of a node, except those of its store and the etcd API. */
export class NodeMetrics {
  readonly #process = new ProcessMeter();
  readonly #links = new Map<NodeId, Link>();
  #replica: ReplicaMeter | undefined;

  /** Starts to measure the node. */
  follow(node: InternalNode<unknown>): void {
    this.#replica = new ReplicaMeter(node);
  }

  /** Counts failed connections. */
  countTransportEvent(event: NodeEvent['event']): void {
    if (event.type === 'retrying') this.#linkTo(event.peer).failures++;
  }

  /** Adds a measured round trip. */
  observeRoundTrip(peer: NodeId, durationMs: number): void {
    this.#linkTo(peer).roundTrips.observe(durationMs);
  }

  /** Returns the current values. `platform` is `undefined` until the observer is attached to the node. */
  values(
    { state, reason, storage, clients, certificates, signals }: NodeStatusDocument,
    platform: Platform | undefined,
  ): MetricValues {
    const system = systemOf(platform);
    return {
      ...this.#process.values(),
      ...this.#replica?.values(platform?.transport.connected()),
      ...serverMetrics(clients.refusals, certificates),
      ...(system && this.#transportValues(system.transport.stats())),
      synod_node_running: state === 'running',
      synod_node_waiting: reason !== undefined,
      synod_client_connections: clients.connections,
      synod_memory_low: platform?.memory?.shortage() !== undefined,
      synod_storage_full: storage?.full === true,
      synod_storage_free_bytes: signals?.disk.freeBytes,
      synod_storage_log_bytes: system?.storage.stats().logBytes,
      synod_wait_seconds: Object.entries(signals?.waits ?? {}).map(([part, wait]) => [
        part,
        (wait?.ms ?? 0) / 1000,
      ]),
      synod_process_stalls_total: signals?.stalls,
      synod_clock_offset_seconds: signals?.peers.map(({ peer, clockOffsetMs }) => [
        peer,
        clockOffsetMs && clockOffsetMs / 1000,
      ]),
    };
  }

  /** Stops measuring. */
  close(): void {
    this.#process.close();
  }

  #transportValues({ peers, ...stats }: TransportStats): MetricValues {
    return {
      synod_transport_peer_connected: peers.map(({ peer, connected }) => [peer, connected]),
      synod_transport_peer_round_trip_seconds: peers.map(({ peer }) => [peer, this.#linkTo(peer).roundTrips]),
      synod_transport_peer_queued_bytes: peers.map(({ peer, queuedBytes }) => [
        peer,
        queuedBytes.protocol + queuedBytes.log + queuedBytes.request + queuedBytes.snapshot,
      ]),
      synod_transport_peer_socket_bytes: peers.map(({ peer, socketBytes }) => [peer, socketBytes]),
      synod_transport_connect_failures_total: peers.map(({ peer }) => [peer, this.#linkTo(peer).failures]),
      synod_transport_payloads_dropped_total: Object.values(stats.dropped).flatMap((lane) =>
        Object.entries(lane),
      ),
      synod_transport_refusals_total: Object.entries(stats.refusals),
      synod_transport_refused_by_peers_total: stats.refusedByPeers,
      synod_transport_handshakes_pending: stats.pendingHandshakes,
      synod_transport_frames_damaged_total: stats.framesDamaged,
      synod_transport_frames_sent_total: stats.framesSent,
      synod_transport_frames_received_total: stats.framesReceived,
      synod_transport_bytes_sent_total: stats.bytesSent,
      synod_transport_bytes_received_total: stats.bytesReceived,
    };
  }

  #linkTo(peer: NodeId): Link {
    const link = this.#links.getOrInsertComputed(peer, () => ({ failures: 0, roundTrips: new Histogram() }));
    return link;
  }
}

/** Returns the metrics of a process that has a client port. */
export function serverMetrics(
  refusals: Readonly<Record<string, number>>,
  certificates: readonly CertificateDocument[],
): MetricValues {
  return {
    synod_client_refusals_total: Object.entries(refusals),
    synod_certificate_expiry_timestamp_seconds: certificates.map(({ use, expiresAtMs }) => [
      use,
      expiresAtMs / 1000,
    ]),
  };
}

/** Returns the metrics of scheduled backups, if the node has a schedule. */
export function backupMetrics(node: InternalNode<unknown> | undefined): MetricValues {
  if (node?.settings.backupDirectory === undefined) return {};
  return {
    synod_backup_timestamp_seconds: (node.platform.backups?.newestMs ?? 0) / 1000,
    synod_backup_interval_seconds: node.settings.backupIntervalMs / 1000,
  };
}
