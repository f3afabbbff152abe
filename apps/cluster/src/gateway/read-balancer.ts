/**
 * Selects the node for each read. Unreachable nodes are excluded immediately, nodes with repeated failures are ejected
 * for some time, and nodes that have recovered get a slowly increasing share of the reads. The strategy can be changed
 * at run time.
 */
import {
  Balancer,
  EndpointHealth,
  type EndpointHealthStatus,
  type HealthEvent,
  LeastRequest,
  Maglev,
  PeakEwma,
  PowerOfChoices,
  RingHash,
  RoundRobin,
  SmoothWeightedRoundRobin,
  type Strategy,
} from '@synod/balancer';
import { InvalidArgumentError, type NodeId, Random } from '@synod/core';

/** A node that was selected for one read. */
export interface ReadPick {
  /** The node. */
  readonly id: NodeId;
  /** Reports the result of the read. Only the first call has an effect. */
  readonly done: (result: 'success' | 'failure') => void;
}

/** Time until a recovered node gets its full share of the reads, in milliseconds. */
const slowStartMs = 5_000;
/**
 * Ejection times in milliseconds. The first ejection is short: a killed node causes several reads to fail, but is often
 * back after a second or two, and should then be used again.
 */
const ejectionMs = 2_000;
const ejectionMostMs = 60_000;
const checkIntervalMs = 1_000;

/** Names of all strategies. */
export const readStrategies = [
  'round-robin',
  'smooth-weighted-round-robin',
  'least-request',
  'power-of-two-choices',
  'peak-ewma',
  'ring-hash',
  'maglev',
] as const;

/** Name of a balancing strategy. */
export type ReadStrategy = (typeof readStrategies)[number];

/**
 * Maximum load of a node relative to the average, so that popular keys do not overload their node (Mirrokni, Thorup and
 * Zadimoghaddam, 2016).
 */
const loadFactor = 1.25;

/** Selects nodes for reads. */
export class ReadBalancer {
  readonly #random: Random;
  readonly #onEvent: (event: HealthEvent) => void;
  readonly #healthy = new Set<NodeId>();
  #members: readonly NodeId[];
  #strategy: ReadStrategy;
  #health: EndpointHealth;
  #balancer: Balancer;

  /**
   * @param nodes - The nodes. All are unhealthy at first.
   * @param strategy - The balancing strategy.
   * @param onEvent - Called when a node's health changes.
   */
  constructor(
    nodes: readonly NodeId[],
    strategy: ReadStrategy,
    onEvent: (event: HealthEvent) => void = () => {},
  ) {
    this.#random = new Random(`${process.pid} ${Date.now()}`);
    this.#onEvent = onEvent;
    this.#members = nodes;
    this.#strategy = strategy;
    ({ health: this.#health, balancer: this.#balancer } = this.#createBalancer());
  }

  /** Returns the balancing strategy. */
  get strategy(): ReadStrategy {
    return this.#strategy;
  }

  /**
   * Changes the balancing strategy. Health is kept; ejections and latencies are reset.
   *
   * @param strategy - The new strategy.
   */
  setStrategy(strategy: ReadStrategy): void {
    this.#strategy = strategy;
    ({ health: this.#health, balancer: this.#balancer } = this.#createBalancer());
  }

  /**
   * Sets the members of the cluster. Reads in flight on removed nodes are not interrupted.
   *
   * @param members - All members that the gateway can reach.
   */
  setMembers(members: readonly NodeId[]): void {
    if (members.length === this.#members.length && members.every((id) => this.#members.includes(id))) return;
    const added = members.filter((id) => !this.#members.includes(id));
    this.#members = members;
    this.#balancer.update(endpointsOf(members), performance.now());
    for (const id of added) if (!this.#healthy.has(id)) this.#health.mark(id, false);
  }

  /**
   * Sets whether a node is healthy.
   *
   * @param healthy - Whether reads may be sent to it.
   */
  mark(id: NodeId, healthy: boolean): void {
    if (healthy) this.#healthy.add(id);
    else this.#healthy.delete(id);
    this.#health.mark(id, healthy, performance.now());
  }

  /**
   * Selects a node for a read.
   *
   * @param key - Key of the read. Hashing strategies send all reads of a key to the same node.
   * @param excluded - Nodes that were already tried for this read.
   * @returns The node; `undefined` when none is available.
   */
  pick(key: string, excluded: readonly NodeId[]): ReadPick | undefined {
    const balancer = this.#balancer;
    const picked = balancer.pick({ nowMs: performance.now(), key, excluded });
    if (picked.type === 'none') return undefined;
    return {
      id: picked.endpoint.id,
      done: (result) => void balancer.done(picked, { result, nowMs: performance.now() }),
    };
  }

  /** Returns the health of each node. */
  status(): readonly EndpointHealthStatus[] {
    return this.#health.status();
  }

  #createBalancer(): { readonly health: EndpointHealth; readonly balancer: Balancer } {
    const health = new EndpointHealth({
      slowStart: { windowMs: slowStartMs },
      ejection: { ejectionMs, intervalMs: checkIntervalMs, ejectionMostMs },
      // Disables panic mode. That mode would send reads to unhealthy nodes, but here these nodes are known to be
      // unreachable.
      panicShare: 0,
      onEvent: this.#onEvent,
    });
    const strategy = createStrategy(this.#strategy, this.#random.fork(this.#strategy));
    const balancer = new Balancer({ endpoints: endpointsOf(this.#members), strategy, health });
    for (const id of this.#members) if (!this.#healthy.has(id)) health.mark(id, false);
    return { health, balancer };
  }
}

function endpointsOf(ids: readonly NodeId[]): readonly { readonly id: NodeId }[] {
  return ids.map((id) => ({ id }));
}

/**
 * Creates a strategy.
 *
 * @param random - Source of randomness.
 */
function createStrategy(name: ReadStrategy, random: Random): Strategy {
  switch (name) {
    case 'round-robin':
      return new RoundRobin({ random });
    case 'smooth-weighted-round-robin':
      return new SmoothWeightedRoundRobin({ random });
    case 'least-request':
      return new LeastRequest({ random });
    case 'power-of-two-choices':
      return new PowerOfChoices({ random });
    case 'peak-ewma':
      return new PeakEwma({ random });
    case 'ring-hash':
      return new RingHash({ random, loadFactor });
    case 'maglev':
      return new Maglev({ random, loadFactor });
  }
}

/**
 * Parses the name of a strategy.
 *
 * @param text - The name.
 * @param option - Name of the option, for error messages.
 * @throws {@link InvalidArgumentError} when there is no strategy with this name.
 */
export function parseStrategy(text: string, option = '--strategy'): ReadStrategy {
  const strategy = readStrategies.find((name) => name === text);
  if (strategy !== undefined) return strategy;
  throw new InvalidArgumentError(`${option} is ${JSON.stringify(text)}: it must be ${strategyNames()}`);
}

/** Returns the names of all strategies as text for people. */
export function strategyNames(): string {
  return `${readStrategies.slice(0, -1).join(', ')} or ${readStrategies.at(-1)}`;
}
