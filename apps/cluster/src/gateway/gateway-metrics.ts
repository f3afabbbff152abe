/** Metrics of a gateway. They are defined in `@synod/telemetry`. */
import type { NodeId } from '@synod/core';
import { type MetricValues, ProcessMeter } from '@synod/telemetry';
import { serverMetrics } from '../http/metrics-text.js';
import type { ClusterDocument } from '../rest/rest-documents.js';

/** Collects the metrics of a gateway. */
export class GatewayMetrics {
  readonly #process = new ProcessMeter();
  readonly #ejections = new Map<NodeId, number>();

  /** Counts one ejection of a node by the balancer. */
  countEjection(id: NodeId): void {
    this.#ejections.set(id, (this.#ejections.get(id) ?? 0) + 1);
  }

  /** Returns the current values. */
  values({ gateway, nodes }: ClusterDocument): MetricValues {
    return {
      ...this.#process.values(),
      ...serverMetrics(gateway.refusals, gateway.certificates),
      synod_gateway_requests_total: Object.entries(gateway.requests),
      synod_gateway_node_healthy: nodes.map(({ id, healthy }) => [id, healthy]),
      synod_gateway_picks_total: nodes.map(({ id, picks }) => [id, picks]),
      synod_gateway_ejections_total: nodes.map(({ id }) => [id, this.#ejections.get(id) ?? 0]),
      synod_gateway_requests_pending: nodes.map(({ id, inFlight }) => [id, inFlight]),
    };
  }

  /** Stops measuring. */
  close(): void {
    this.#process.close();
  }
}
