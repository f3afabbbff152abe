/** Counts the calls of etcd's API, for the metrics and for the diagnosis of client problems (`synod explain`). */
import { type MethodName, status } from '@synod/etcd-client/internal/wire';
import { Histogram, type MetricValues, type Sample } from '@synod/telemetry';
import type { RecentTraffic } from '@synod/telemetry/internal';
import type { CallInterceptor } from '../services/call-gate.js';
import { isPromiseLike } from '../wire/promise-like.js';
import type { CallListeners } from '../wire/server-call.js';

/** Methods that wait on purpose, or whose work takes long. Their duration says nothing about the node. */
const waiting = /^(Lock|Campaign|Compact|Defragment|Hash|HashKV|MoveLeader|Member(?!List).*)$/;

/** Maps etcd's error texts to refusal codes, the categories under which failed calls are counted. */
const codesByText: readonly (readonly [RegExp, string])[] = [
  [/timed out$/, 'TIMED_OUT'],
  [/no leader$/, 'NO_LEADER'],
  [/too many requests$/, 'OVERLOADED'],
  [/space exceeded$/, 'NO_SPACE'],
  [/too large$|larger than max|too many operations/, 'TOO_LARGE'],
  [/has been compacted$/, 'COMPACTED'],
  [/lease not found$|session is expired$/, 'LEASE_NOT_FOUND'],
  [/authentication failed|user name is empty$/, 'UNAUTHORIZED'],
  [/^grpc: |EOF$|must be provided$/, 'MALFORMED_REQUEST'],
];

/** Refusal codes by status, for the other errors. Statuses that are missing here are normal responses. */
const codesByStatus: Readonly<Record<number, string>> = {
  [status.unauthenticated]: 'UNAUTHORIZED',
  [status.permissionDenied]: 'UNAUTHORIZED',
  [status.invalidArgument]: 'INVALID_ARGUMENT',
  [status.outOfRange]: 'INVALID_ARGUMENT',
  [status.resourceExhausted]: 'OVERLOADED',
  [status.unavailable]: 'UNAVAILABLE',
  [status.dataLoss]: 'CORRUPT',
  [status.internal]: 'INTERNAL',
  [status.unknown]: 'INTERNAL',
};

/**
 * Returns listeners that count calls in `traffic`. Set `isInProcess` for a client in this process. Such a client
 * reports a timeout itself once it has stopped retrying, so the listeners count neither the status `unavailable`
 * nor the calls that it gives up.
 */
export function countCalls(traffic: RecentTraffic, isInProcess = false) {
  const timed = new Map<MethodName, boolean>();
  return {
    onCall(method, code, message, call) {
      if (!timed.has(method)) timed.set(method, method.kind === 'unary' && !waiting.test(method.method));
      const nowMs = performance.now();
      const durationMs = timed.get(method) ? nowMs - call.startMs : 0;
      traffic.response(method.method, call, durationMs, nowMs);
      const { address } = call;
      // A client in this process counts the outcomes of its operations itself.
      const isCounted = !isInProcess && timed.get(method);
      if (code === status.canceled || code === status.deadlineExceeded) {
        if (isCounted) traffic.abandoned(method.method, address, durationMs);
        return;
      }
      if (isInProcess && code === status.unavailable) return;
      const refusal = message === undefined ? undefined : refusalOf(method, code, message);
      if (refusal !== undefined)
        traffic.refusal(refusal.code, address, () => `${method.method}: ${refusal.text}`);
      else if (isCounted) traffic.work.succeeded(method.method, address);
    },
    onStreamed: ({ method }, { address, responseBytes }) =>
      traffic.response(method, { address, requestBytes: 0, responseBytes }, 0),
  } satisfies CallListeners;
}

/** Returns how to count an error; `undefined` if it is a normal answer. */
function refusalOf({ method }: MethodName, statusCode: number, message: string) {
  // The Election service's own errors, such as "election: no leader", are normal answers and not refusals.
  if (message.startsWith('election: ')) return undefined;
  // Revoking a lease that is already gone is not a refusal: the caller has the result that it wanted.
  if (method === 'LeaseRevoke' && statusCode === status.notFound) return undefined;
  const code = codesByText.find(([text]) => text.test(message))?.[1] ?? codesByStatus[statusCode];
  // The error message for an invalid request can quote keys, so replace it unless it is a fixed text of etcd.
  const quotesKeys = code === 'INVALID_ARGUMENT' && !message.startsWith('etcdserver: ');
  return code === undefined ? undefined : { code, text: quotesKeys ? 'an invalid field' : message };
}

/** Names of gRPC's status codes, by number. */
const codeNames = Object.keys(status).map((name) =>
  name === 'ok' ? 'OK' : name.replace(/^./, (first) => first.toUpperCase()),
);

const typeNames = {
  unary: 'unary',
  serverStream: 'server_stream',
  bidirectional: 'bidi_stream',
};

/** Counts the calls on a client port since the process started, under the names of etcd's metrics. */
export class CallMetrics {
  /** Numbers of calls by method and status code. */
  readonly #calls = new Map<MethodName, number[]>();
  readonly #started = new Map<MethodName, { count: number; readonly durations: Histogram | undefined }>();
  readonly #listeners: ReturnType<typeof countCalls>;
  readonly onStreamed: CallListeners['onStreamed'];
  #isTiming = false;

  /** @param traffic - The statistics for `synod explain`, in which the calls are also counted. */
  constructor(traffic: RecentTraffic) {
    this.#listeners = countCalls(traffic);
    this.onStreamed = this.#listeners.onStreamed;
  }

  /** Counts a completed call. */
  readonly onCall: CallListeners['onCall'] = (method, code, message, call) => {
    this.#listeners.onCall(method, code, message, call);
    const counts = this.#calls.get(method) ?? [];
    if (counts.length === 0) this.#calls.set(method, counts);
    counts[code] = (counts[code] ?? 0) + 1;
  };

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
    if (isPromiseLike(result)) result.then(observe, observe);
    return result;
  };

  /** Returns the current values. Durations are measured only after this method has been called once. */
  values(): MetricValues {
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
    };
  }
}

function labelsOf({ method, service, kind }: MethodName): readonly string[] {
  return [method, service, typeNames[kind]];
}
