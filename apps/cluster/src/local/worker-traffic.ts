/**
 * Sends a steady stream of requests to the demo's workers through `@synod/balancer`, and measures how they are
 * distributed. The strategy and the weights can be changed meanwhile.
 */
import { LeastRequest, RoundRobin, SmoothWeightedRoundRobin } from '@synod/balancer';
import { type BalancedFetchOptions, balancedFetch } from '@synod/balancer/fetch';
import { InvalidArgumentError } from '@synod/core';
import { parseChoice, parseInteger, parseKnown } from '@synod/core/toolkit';
import type { BalancingDocument, WorkerDocument, WorkerStrategy } from '../api/rest-documents.js';
import type { WorkerReceipt } from './worker-settings.js';

/** An entry of a worker in the registry. */
export interface WorkerAddress {
  readonly id: string;
  readonly url: string;
}

interface Answer {
  /** The worker that answered; `undefined` if the request failed. */
  readonly id: string | undefined;
  readonly latencyMs: number;
}

const strategies: Readonly<Record<WorkerStrategy, () => BalancedFetchOptions>> = {
  adaptive: () => ({}),
  'round-robin': () => ({ strategy: new RoundRobin() }),
  'smooth-weighted-round-robin': () => ({ strategy: new SmoothWeightedRoundRobin() }),
  'least-request': () => ({ strategy: new LeastRequest() }),
};
const strategyNames = Object.keys(strategies) as WorkerStrategy[];

/**
 * A request takes 100 ms (`workMs`), so this interval keeps four requests in flight. Strategies that compare the
 * workers' requests in flight, such as `least-request`, need several at a time.
 */
const requestIntervalMs = 25;
/** Number of recent requests whose distribution is reported. At `requestIntervalMs`, they cover three seconds. */
const recentRequests = 120;
const requestTimeoutMs = 10_000;
const weightMax = 100;

/** Sends requests to the addresses given to {@link WorkerTraffic.update}, until {@link WorkerTraffic.stop}. */
export class WorkerTraffic {
  /** Number of requests that no worker has answered. */
  failures = 0;
  readonly #onReceipt: (receipt: WorkerReceipt) => void;
  #balancing: BalancingDocument;
  #addresses: readonly WorkerAddress[] = [];
  #fetch = balancedFetch([]);
  /** Oldest first. */
  readonly #recent: Answer[] = [];
  readonly #timer = setInterval(() => void this.#request(), requestIntervalMs).unref();

  /** @param onReceipt - Called with each answer. */
  constructor(ids: readonly string[], onReceipt: (receipt: WorkerReceipt) => void) {
    this.#balancing = { strategy: 'adaptive', weights: Object.fromEntries(ids.map((id) => [id, 1])) };
    this.#onReceipt = onReceipt;
  }

  /** Returns the strategy and the weights. */
  get balancing(): BalancingDocument {
    return this.#balancing;
  }

  /** Returns the number of recent requests, including those that failed. */
  get requests(): number {
    return this.#recent.length;
  }

  /** Replaces the addresses. A worker keeps its weight when it gets a new address. */
  update(addresses: readonly WorkerAddress[]): void {
    this.#addresses = addresses;
    this.#fetch.update(addresses.map(({ id, url }) => ({ url, weight: this.#balancing.weights[id] ?? 1 })));
  }

  /**
   * Changes the strategy, the weights of some workers, or both.
   *
   * @param change - Has the fields of a {@link BalancingDocument}, each of which is optional.
   * @throws InvalidArgumentError that names the invalid field. Nothing is changed then.
   */
  balance(change: Readonly<Record<string, unknown>>): void {
    const before = this.#balancing;
    this.#balancing = parseBalancing(change, before);
    const { strategy } = this.#balancing;
    if (strategy !== before.strategy) this.#fetch = balancedFetch([], strategies[strategy]());
    this.update(this.#addresses);
  }

  /** Returns how many of the recent requests a worker has answered, and how fast. */
  recentOf(id: string): Pick<WorkerDocument, 'requests' | 'latencyMs'> {
    const answers = this.#recent.filter((answer) => answer.id === id);
    if (answers.length === 0) return { requests: 0 };
    const totalMs = answers.reduce((sum, { latencyMs }) => sum + latencyMs, 0);
    return { requests: answers.length, latencyMs: Math.round(totalMs / answers.length) };
  }

  /** Returns the balancer's explanation of how much traffic an address (`host:port`) gets, if it knows that address. */
  reasonAt(address: string | undefined): string | undefined {
    return this.#fetch.balancer.status().find(({ endpoint }) => new URL(endpoint.origin).host === address)
      ?.reason;
  }

  /** Sends no more requests. */
  stop(): void {
    clearInterval(this.#timer);
  }

  async #request(): Promise<void> {
    if (this.#addresses.length === 0) return;
    const startMs = performance.now();
    const receipt = await this.#fetch('/', { signal: AbortSignal.timeout(requestTimeoutMs) })
      .then((response) => response.json() as Promise<WorkerReceipt>)
      .catch(() => undefined);
    if (receipt === undefined) this.failures++;
    else this.#onReceipt(receipt);
    this.#recent.push({ id: receipt?.id, latencyMs: performance.now() - startMs });
    if (this.#recent.length > recentRequests) this.#recent.shift();
  }
}

function parseBalancing(
  change: Readonly<Record<string, unknown>>,
  before: BalancingDocument,
): BalancingDocument {
  const { strategy = before.strategy, weights = {} } = parseKnown(change, 'the body', [
    'strategy',
    'weights',
  ]);
  return {
    strategy: parseChoice(strategy, 'strategy', strategyNames),
    weights: parseWeights(weights, before.weights),
  };
}

function parseWeights(change: unknown, before: BalancingDocument['weights']): BalancingDocument['weights'] {
  if (Array.isArray(change))
    throw new InvalidArgumentError('weights is an array: it must be an object, such as {"w1": 3}');
  const weights = { ...before };
  for (const [id, weight] of Object.entries(parseKnown(change as object, 'weights', Object.keys(before))))
    weights[id] = parseInteger(weight, `the weight of ${id}`, 0, weightMax);
  if (Object.values(weights).every((weight) => weight === 0))
    throw new InvalidArgumentError('all weights would be 0, so every request would fail: keep one above 0');
  return weights;
}
