/** Metrics of the etcd API. */
import { type CallInterceptor, type ClientProtocols, type MethodName, status } from '@synod/etcd-server';
import type { KvStateMachine } from '@synod/etcd-server/kv';
import { Histogram, type MetricValues, type Sample } from '@synod/telemetry';

/** Names of gRPC's status codes, by number. */
const codeNames = Object.keys(status).map((name) =>
  name === 'ok' ? 'OK' : name.replace(/^./, (first) => first.toUpperCase()),
);

const typeNames = {
  unary: 'unary',
  serverStream: 'server_stream',
  bidirectional: 'bidi_stream',
};

/** Counts changes of the store and etcd API calls since the process started. */
export class EtcdMetrics {
  readonly #machine: KvStateMachine;
  /** Numbers of calls by method and status code. */
  readonly #calls = new Map<MethodName, number[]>();
  readonly #started = new Map<MethodName, { count: number; readonly durations: Histogram | undefined }>();
  #isTiming = false;

  constructor(machine: KvStateMachine) {
    this.#machine = machine;
  }

  /** Counts a completed call. */
  countCall(method: MethodName, code: number): void {
    const counts = this.#calls.get(method) ?? [];
    if (counts.length === 0) this.#calls.set(method, counts);
    counts[code] = (counts[code] ?? 0) + 1;
  }

  /** Counts a started call, and measures its duration if it is unary. */
  readonly intercept: CallInterceptor = (method, _call, handle) => {
    const started = this.#started.get(method) ?? {
      count: 0,
      durations: method.kind === 'unary' ? new Histogram() : undefined,
    };
    if (started.count++ === 0) this.#started.set(method, started);
    if (!this.#isTiming) return handle();
    const startMs = performance.now();
    const result = handle();
    const observe = () => started.durations?.observe(performance.now() - startMs);
    if (result instanceof Promise) result.then(observe, observe);
    return result;
  };

  /** Returns the current values. The first call starts the measurement of durations. */
  values(traffic: ClientProtocols['traffic'], version: string): MetricValues {
    this.#isTiming = true;
    const started = [...this.#started];
    const handled = [...this.#calls].flatMap(([method, counts]) =>
      codeNames.map((name, code): Sample => [[name, ...labelsOf(method)], counts[code]]),
    );
    return {
      grpc_server_started_total: started.map(([method, { count }]) => [labelsOf(method), count]),
      grpc_server_handling_seconds: started.map(([method, { durations }]) => [labelsOf(method), durations]),
      // Dashboards compute the number of open streams as started calls minus handled calls. So every method with a
      // started call needs a series here, even if its value is 0.
      grpc_server_handled_total: [
        ...handled,
        ...started.map(([method]): Sample => [['OK', ...labelsOf(method)], 0]),
      ],
      etcd_server_version: [[version, 1]],
      etcd_cluster_version: [[version.replace(/\.\d+$/, ''), 1]],
      etcd_mvcc_put_total: this.#machine.changeCounts.put,
      etcd_mvcc_delete_total: this.#machine.changeCounts.delete,
      etcd_network_client_grpc_received_bytes_total: traffic.receivedBytes,
      etcd_network_client_grpc_sent_bytes_total: traffic.sentBytes,
    };
  }
}

function labelsOf({ method, service, kind }: MethodName): readonly string[] {
  return [method, service, typeNames[kind]];
}
