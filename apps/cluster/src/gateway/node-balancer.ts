/**
 * Selects the node for each request. Unreachable nodes are excluded immediately, nodes with repeated failures are
 * ejected for some time, and nodes that have recovered get a slowly increasing share. The strategy can be changed at
 * run time.
 */
import {
  AdaptiveRoundRobin,
  Balancer,
  EndpointHealth,
  type EndpointHealthStatus,
  type HealthEvent,
  LeastRequest,
  Maglev,
  PeakEwma,
  RingHash,
  RoundRobin,
  SmoothWeightedRoundRobin,
} from '@synod/balancer';
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import type { EventDocument } from '@synod/telemetry';

/** A node that was selected for one request. */
export interface NodePick {
  readonly id: NodeId;
  /** Reports the result of the request. Only the first call has an effect. */
  readonly done: (result: 'success' | 'failure') => void;
}

/** Time until a recovered node gets its full share of the reads, in milliseconds. */
const slowStartMs = 5_000;
/**
 * Ejection times in milliseconds. The first ejection is short: a killed node causes several reads to fail, but is often
 * back after a second or two, and should then be used again.
 */
const ejectionMs = 2_000;
const ejectionMsMax = 60_000;
const checkIntervalMs = 1_000;

/**
 * For the hashing strategies: maximum load of a node relative to the average, so that popular keys do not overload
 * their node (Mirrokni, Thorup and Zadimoghaddam, 2016).
 */
const loadFactor = 1.25;

const strategies = {
  adaptive: () => new AdaptiveRoundRobin(),
  'round-robin': () => new RoundRobin(),
  'smooth-weighted-round-robin': () => new SmoothWeightedRoundRobin(),
  'least-request': () => new LeastRequest(),
  'peak-ewma': () => new PeakEwma(),
  'ring-hash': () => new RingHash({ loadFactor }),
  maglev: () => new Maglev({ loadFactor }),
};

/** Name of a balancing strategy. */
export type ReadStrategy = keyof typeof strategies;

/** Names of all strategies. */
export const readStrategies: readonly string[] = Object.keys(strategies);

/** Selects nodes for requests. */
export class NodeBalancer {
  /** Number of times that each node was ejected. */
  readonly ejections = new Map<NodeId, number>();
  readonly #publish: (event: EventDocument['event']) => void;
  readonly #healthy = new Set<NodeId>();
  #members: readonly { readonly id: NodeId }[] = [];
  #strategy: ReadStrategy;
  #health: EndpointHealth;
  #balancer: Balancer;

  /** @param publish - Called when a node is ejected, and when it returns. */
  constructor(strategy: ReadStrategy, publish: (event: EventDocument['event']) => void) {
    this.#publish = publish;
    this.#strategy = strategy;
    ({ health: this.#health, balancer: this.#balancer } = this.#createBalancer());
  }

  /** Returns the balancing strategy. */
  get strategy(): ReadStrategy {
    return this.#strategy;
  }

  /** Changes the balancing strategy. Health is kept; ejections and latencies are reset. */
  setStrategy(strategy: ReadStrategy): void {
    this.#strategy = strategy;
    ({ health: this.#health, balancer: this.#balancer } = this.#createBalancer());
  }

  /** Sets the nodes. A new one is unhealthy at first. Requests in flight on removed nodes are not interrupted. */
  setMembers(members: readonly NodeId[]): void {
    const added = members.filter((id) => !this.#members.some((known) => known.id === id));
    this.#members = members.map((id) => ({ id }));
    this.#balancer.update(this.#members, performance.now());
    for (const id of added) this.#healthy.delete(id);
    for (const id of added) this.#health.mark(id, false);
  }

  /** Sets whether requests may be sent to a node. */
  mark(id: NodeId, healthy: boolean): void {
    if (healthy) this.#healthy.add(id);
    else this.#healthy.delete(id);
    this.#health.mark(id, healthy, performance.now());
  }

  /**
   * Selects a node for a request.
   *
   * @param key - Hashing strategies send all requests with one key to the same node.
   * @returns The node; `undefined` when none is available.
   */
  pick(key: string, excluded: readonly NodeId[]): NodePick | undefined {
    const balancer = this.#balancer;
    const picked = balancer.pick({ nowMs: performance.now(), key, excluded });
    if (picked.type === 'none') return undefined;
    return {
      id: picked.endpoint.id,
      done: (result) => void balancer.done(picked, { result, nowMs: performance.now() }),
    };
  }

  /** Returns the health of each node, and the reason for its share of the requests. */
  status(): readonly (EndpointHealthStatus & { readonly reason: string | undefined })[] {
    // End the slow starts and ejections that have expired. On an idle gateway, no request triggers this update.
    this.#health.advance(performance.now());
    const reasons = new Map(this.#balancer.status().map(({ endpoint, reason }) => [endpoint.id, reason]));
    return this.#health.status().map((health) => ({ reason: reasons.get(health.id), ...health }));
  }

  #createBalancer(): { readonly health: EndpointHealth; readonly balancer: Balancer } {
    const health = new EndpointHealth({
      slowStart: { windowMs: slowStartMs },
      ejection: { ejectionMs, intervalMs: checkIntervalMs, ejectionMsMax },
      // Disables panic mode, in which the balancer also uses unhealthy nodes when too few are healthy. That would not
      // help here, because an unhealthy node is normally unreachable or has reported that it cannot serve.
      panicShare: 0,
      onEvent: (event) => this.#report(event),
    });
    const strategy = strategies[this.#strategy]();
    const balancer = new Balancer({ endpoints: this.#members, strategy, health });
    for (const { id } of this.#members) if (!this.#healthy.has(id)) health.mark(id, false);
    return { health, balancer };
  }

  #report(event: HealthEvent): void {
    if (event.type === 'returned') this.#publish({ type: 'nodeReturned', peer: event.id });
    if (event.type !== 'ejected') return;
    this.ejections.set(event.id, (this.ejections.get(event.id) ?? 0) + 1);
    this.#publish({ type: 'nodeEjected', peer: event.id, reason: event.reason, forMs: event.forMs });
  }
}

/**
 * Parses the name of a strategy.
 *
 * @param option - Name of the option, for error messages.
 * @throws {@link InvalidArgumentError} when there is no strategy with this name.
 */
export function parseStrategy(name: unknown, option = '--strategy'): ReadStrategy {
  if (readStrategies.some((each) => each === name)) return name as ReadStrategy;
  throw new InvalidArgumentError(`${option} is ${describeValue(name)}: it must be ${strategyNames()}`);
}

/** Returns the names of all strategies as text for people. */
export function strategyNames(): string {
  return `${readStrategies.slice(0, -1).join(', ')} or ${readStrategies.at(-1)}`;
}
