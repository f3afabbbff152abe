/**
 * Forwards requests from the gateway to nodes. A read goes to any healthy node and is retried on another node after a
 * failure. This is safe because reads have no side effects. A write goes to the leader. The write is retried only when
 * the failed attempt definitely had no effect, or when the client's session makes a repeat harmless; otherwise the
 * client gets the error `OUTCOME_UNKNOWN`.
 */
import { RetryBudget } from '@synod/balancer';
import type { NodeId } from '@synod/core';
import { type NodeRequest, type NodeResponse, NodeUnreachableError } from '../client/node-client.js';
import { RestError, readErrorDocument } from '../rest/rest-errors.js';
import type { KnownNode, NodeDirectory } from './node-directory.js';
import type { ReadBalancer } from './read-balancer.js';

/** A request to forward. */
export type ForwardedRequest = Omit<NodeRequest, 'timeoutMs'> & {
  /** Time for all attempts together, in milliseconds. */
  readonly timeoutMs: number;
  /** Whether the request is idempotent. */
  readonly repeatable: boolean;
};

/** A response and the node that sent it. */
export interface ForwardedResponse extends NodeResponse {
  /** The node. */
  readonly node: NodeId;
  /** Number of attempts, from 1. */
  readonly attempts: number;
}

/** Counters of a {@link Forwarder}. */
export interface ForwarderCounters {
  /** Reads sent by clients. */
  reads: number;
  /** Writes sent by clients. */
  writes: number;
  /** Retries. */
  retries: number;
  /** Requests that failed with an error created by the gateway, not by a node. */
  failed: number;
}

/** Load of one node. */
export interface NodeLoad {
  /** Number of requests sent so far. */
  picks: number;
  /** Number of requests in flight. */
  inFlight: number;
}

type Attempt =
  | { readonly type: 'response'; readonly response: NodeResponse; readonly error: RestError | undefined }
  | { readonly type: 'unreachable'; readonly error: NodeUnreachableError };

const pauseMs = 50;
const attemptTimeoutMs = 2_000;
/**
 * The node's timeout is this many milliseconds shorter than the gateway's. This margin lets the node's response, which
 * states the exact outcome, arrive before the gateway times out.
 */
const responseGraceMs = 250;

/** Forwards requests to the nodes of a directory. */
export class Forwarder {
  readonly #directory: NodeDirectory;
  readonly #balancer: ReadBalancer;
  readonly #budget = new RetryBudget();
  readonly #load = new Map<NodeId, NodeLoad>();
  /** Counters since the start. */
  readonly counters: ForwarderCounters = { reads: 0, writes: 0, retries: 0, failed: 0 };

  /** @param balancer - Selects nodes for reads. */
  constructor(directory: NodeDirectory, balancer: ReadBalancer) {
    this.#directory = directory;
    this.#balancer = balancer;
  }

  /** Returns the load of one node. */
  load(id: NodeId): NodeLoad {
    const load = this.#load.get(id) ?? { picks: 0, inFlight: 0 };
    this.#load.set(id, load);
    return load;
  }

  /**
   * Forwards a read.
   *
   * @param request - The read.
   * @throws {@link RestError} `NO_HEALTHY_NODE` when no node responded in time.
   */
  async read(request: ForwardedRequest): Promise<ForwardedResponse> {
    this.counters.reads += 1;
    const deadline = performance.now() + request.timeoutMs;
    let last: RestError | NodeUnreachableError | undefined;
    let tried: NodeId[] = [];
    this.#budget.request(performance.now());
    for (let attempts = 1; ; attempts++) {
      const picked = this.#balancer.pick(request.target, tried);
      const node = picked === undefined ? undefined : this.#directory.node(picked.id);
      if (picked !== undefined && node !== undefined) {
        const attempt = await this.#attempt(node, request, Math.min(remaining(deadline), attemptTimeoutMs));
        picked.done(hasFailed(attempt) ? 'failure' : 'success');
        if (attempt.type === 'response' && !isRetryableRead(attempt))
          return { node: node.id, attempts, ...attempt.response };
        last = attempt.error;
        tried.push(node.id);
        if (attempt.type === 'unreachable') this.#directory.failed(node.id, attempt.error.message);
      }
      if (remaining(deadline) <= pauseMs) throw this.#countFailure(noHealthyNode(last));
      // Retries immediately on another node if there is one and the retry budget allows it. Otherwise waits until the
      // state of the nodes changes.
      const hasAnother = node !== undefined && this.#healthyNodes() > tried.length;
      if (!hasAnother || !this.#budget.tryRetry(performance.now())) await this.#directory.changed(pauseMs);
      if (!hasAnother) tried = [];
      this.counters.retries += 1;
    }
  }

  /**
   * Forwards a write.
   *
   * @param request - The write.
   * @throws {@link RestError} `NO_LEADER` when no leader accepted it in time (effect `none`), or `OUTCOME_UNKNOWN` when
   * it may have taken effect.
   */
  async write(request: ForwardedRequest): Promise<ForwardedResponse> {
    // Requests for the member list also take this path, because they go to the leader. They count as reads.
    this.counters[request.method === 'GET' ? 'reads' : 'writes'] += 1;
    const deadline = performance.now() + request.timeoutMs;
    let last: RestError | NodeUnreachableError | undefined;
    let unknown = false;
    for (let attempts = 1; ; attempts++) {
      const leader = this.#directory.leader();
      if (leader !== undefined) {
        const allowed = request.repeatable
          ? Math.min(remaining(deadline), attemptTimeoutMs)
          : remaining(deadline);
        const attempt = await this.#attempt(leader, request, allowed);
        last = attempt.error;
        if (attempt.type === 'response' && !isRetryableWrite(attempt, request.repeatable)) {
          // An error with the effect `none` describes only this attempt. An earlier attempt may have taken effect.
          if (unknown && attempt.error !== undefined) throw this.#countFailure(outcomeUnknown(attempt.error));
          return { node: leader.id, attempts, ...attempt.response };
        }
        unknown ||= last?.effect === 'unknown';
        this.#updateDirectory(leader, attempt);
        if (unknown && !request.repeatable) throw this.#countFailure(outcomeUnknown(last));
      }
      if (remaining(deadline) <= pauseMs)
        throw this.#countFailure(unknown ? outcomeUnknown(last) : noLeader(last));
      if (this.#directory.leader() === undefined || this.#directory.leader() === leader) {
        await this.#directory.changed(pauseMs);
      }
      this.counters.retries += 1;
    }
  }

  async #attempt(node: KnownNode, request: ForwardedRequest, timeoutMs: number): Promise<Attempt> {
    const load = this.load(node.id);
    load.picks += 1;
    load.inFlight += 1;
    try {
      const headers = {
        // Ask a follower to refuse a write instead of forwarding it, because the refusal tells the gateway who the new
        // leader is.
        'synod-leader-only': 'true',
        ...request.headers,
        'synod-timeout-ms': String(Math.max(1, Math.round(timeoutMs))),
      };
      const response = await node.client.send({
        ...request,
        headers,
        timeoutMs: timeoutMs + responseGraceMs,
      });
      const error =
        response.status < 400
          ? undefined
          : readErrorDocument(response.status, response.body.toString('utf8'));
      return { type: 'response', response, error };
    } catch (error) {
      if (error instanceof NodeUnreachableError) return { type: 'unreachable', error };
      throw error;
    } finally {
      load.inFlight -= 1;
    }
  }

  #updateDirectory(node: KnownNode, attempt: Attempt): void {
    if (attempt.type === 'unreachable') this.#directory.failed(node.id, attempt.error.message);
    else if (attempt.error?.code === 'NOT_LEADER') this.#directory.hint(attempt.error.leader, node.id);
    else if (attempt.error?.code === 'NO_LEADER') this.#directory.hint(undefined, node.id);
  }

  #healthyNodes(): number {
    return this.#directory.nodes().filter((node) => node.healthy).length;
  }

  #countFailure(error: RestError): RestError {
    this.counters.failed += 1;
    return error;
  }
}

function remaining(deadline: number): number {
  return Math.max(0, deadline - performance.now());
}

/**
 * Whether an attempt shows that its node is faulty. A node that knows no leader or is overloaded does not count as
 * faulty.
 */
function hasFailed(attempt: Attempt): boolean {
  return attempt.type === 'unreachable' || (attempt.error !== undefined && attempt.response.status === 500);
}

/** Whether a retry on another node may succeed. Client errors and overload responses are not retried. */
function isRetryableRead({
  response,
  error,
}: {
  readonly response: NodeResponse;
  readonly error: RestError | undefined;
}): boolean {
  return error !== undefined && (response.status >= 500 || response.status === 421);
}

function isRetryableWrite(
  { response, error }: { readonly response: NodeResponse; readonly error: RestError | undefined },
  repeatable: boolean,
): boolean {
  if (error === undefined || (response.status < 500 && response.status !== 421)) return false;
  return repeatable || (error.effect === 'none' && error.retryable);
}

function noHealthyNode(last: Error | undefined): RestError {
  const reason = last === undefined ? 'no node is healthy' : last.message;
  const message = `no node responded to this read in time (${reason}): check the state of the nodes with GET /v1/cluster`;
  return new RestError({ code: 'NO_HEALTHY_NODE', message, retryable: true, cause: last });
}

function noLeader(last: Error | undefined): RestError {
  // There is a leader, but its disk is full. Return the leader's error, which tells the user what to do.
  if (last instanceof RestError && last.code === 'STORAGE_FULL') return last;
  const reason = last === undefined ? 'a majority of the nodes may be down' : last.message;
  const message = `no leader accepted this write in time, so it had no effect (${reason}): try again`;
  return new RestError({ code: 'NO_LEADER', message, retryable: true, cause: last });
}

function outcomeUnknown(last: Error | undefined): RestError {
  const message =
    `the write was sent, but its outcome is unknown (${last?.message ?? 'no response'}): ` +
    'read the key to find out, or send writes in a session, where they can be retried safely';
  return new RestError({
    code: 'OUTCOME_UNKNOWN',
    message,
    effect: 'unknown',
    retryable: false,
    cause: last,
  });
}
