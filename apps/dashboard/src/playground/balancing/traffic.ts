/**
 * Simulates four instances of the real `Balancer` that get the same requests. Each has its own copy of the simulated
 * servers. Apart from the strategy and its random seed, they use the default options.
 */
import {
  AdaptiveRoundRobin,
  Balancer,
  LeastRequest,
  type Outcome,
  type Pick,
  PriorityTiers,
  Random,
  RoundRobin,
  SmoothWeightedRoundRobin,
  type Strategy,
} from '@synod/balancer';
import { invariant } from '@synod/core/toolkit';

/** A server. It works on four requests at a time, and refuses requests when its queue is full. */
export interface Server {
  readonly id: string;
  readonly weight: number;
  /** Mean time that a request takes when it does not have to wait. */
  readonly serviceMs: number;
  /** Probability that it answers at once with an error, such as HTTP 500. */
  readonly errorRate: number;
  /** Whether it refuses connections. */
  readonly isDown: boolean;
}

/** A request that was sent to a server. Its outcome is computed when it is sent, so `endMs` can be in the future. */
export interface Request {
  readonly server: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly result: Outcome['result'];
}

/** Measurements of one balancer over the last {@link statisticsMs}. Latencies are those of successful requests. */
export interface Statistics {
  readonly atMs: number;
  /** Share of the requests, by server. */
  readonly shares: Readonly<Record<string, number>>;
  readonly failedShare: number;
  readonly meanMs: number | undefined;
  readonly p99Ms: number | undefined;
}

/** The random properties of a request, which are the same for all balancers. */
interface Demand {
  /** Factor for the server's `serviceMs`. */
  readonly work: number;
  /** The request fails on a server whose `errorRate` is above this number. */
  readonly luck: number;
}

/** Time over which shares, errors and latencies are measured. */
export const statisticsMs = 4000;

const requestsPerMs = 0.1;
const concurrency = 4;
const inFlightMax = 16;
const rejectionMs = 2;
const sampleMs = 200;
const samplesMax = 51;

const strategies: Readonly<Record<string, (random: Random) => Strategy>> = {
  'Round robin': (random) => new RoundRobin({ random }),
  Weighted: (random) => new SmoothWeightedRoundRobin({ random }),
  'Least request': (random) => new LeastRequest({ random }),
  // The same strategy that a `Balancer` uses by default, but with a seeded `random`.
  Default: (random) => new PriorityTiers({ random, strategy: () => new AdaptiveRoundRobin({ random }) }),
};

const healthy = { weight: 1, serviceMs: 20, errorRate: 0, isDown: false };
const firstServers: readonly Server[] = [
  { ...healthy, id: 'A', weight: 2 },
  { ...healthy, id: 'B' },
  { ...healthy, id: 'C', serviceMs: 120 },
  { ...healthy, id: 'D', errorRate: 0.5 },
];

/** The requests and the balancers. Time advances in steps of one millisecond. */
export class Traffic {
  nowMs = 0;
  readonly clients = Object.entries(strategies).map(
    ([name, create]) => new Client(name, create(new Random(name))),
  );
  readonly #random = new Random('requests');
  #servers = firstServers;

  /** The servers. */
  get settings(): readonly Server[] {
    return this.#servers;
  }

  set settings(servers: readonly Server[]) {
    this.#servers = servers;
    for (const { balancer } of this.clients) balancer.update(servers, this.nowMs);
  }

  /** Advances to a time in whole milliseconds. */
  runUntil(ms: number): void {
    const random = this.#random;
    while (this.nowMs < ms) {
      this.nowMs++;
      const demand = random.chance(requestsPerMs)
        ? { work: 0.5 + random.float(), luck: random.float() }
        : undefined;
      for (const client of this.clients) client.step(this.nowMs, demand);
    }
  }
}

/** One balancer, and the requests that it has sent. */
export class Client {
  readonly name: string;
  readonly balancer: Balancer<Server>;
  /** The requests that are open or ended within {@link statisticsMs}, oldest first. */
  requests: Request[] = [];
  /** The statistics of the last ten seconds, oldest first. */
  readonly samples: Statistics[] = [];
  readonly #open = new Map<Request, Pick<Server>>();

  constructor(name: string, strategy: Strategy) {
    this.name = name;
    this.balancer = new Balancer({ endpoints: firstServers, strategy });
  }

  /** Completes the requests whose `endMs` has been reached, and sends a new request if `demand` is given. */
  step(nowMs: number, demand: Demand | undefined): void {
    for (const [request, pick] of this.#open) {
      if (request.endMs > nowMs) continue;
      this.#open.delete(request);
      this.balancer.done(pick, { result: request.result, nowMs });
    }
    if (demand !== undefined) this.#send(nowMs, demand);
    if (nowMs % sampleMs === 0) this.#sample(nowMs);
  }

  #send(nowMs: number, demand: Demand): void {
    const pick = this.balancer.pick({ nowMs });
    invariant(pick.type === 'picked', 'ejected servers remain as a last resort');
    const server = pick.endpoint.id;
    const request = { server, startMs: nowMs, ...this.#answer(pick.endpoint, nowMs, demand) };
    this.#open.set(request, pick);
    this.requests.push(request);
  }

  #answer({ id, isDown, errorRate, serviceMs }: Server, nowMs: number, { work, luck }: Demand) {
    const ends = [...this.#open.keys()]
      .filter(({ server, result }) => server === id && result === 'success')
      .map(({ endMs }) => endMs)
      .sort((a, b) => a - b);
    if (isDown || ends.length >= inFlightMax)
      return { result: 'failure', endMs: nowMs + rejectionMs } as const;
    if (luck < errorRate) return { result: 'error', endMs: nowMs + rejectionMs } as const;
    const workStartsMs = ends.at(-concurrency) ?? nowMs;
    return { result: 'success', endMs: workStartsMs + Math.round(work * serviceMs) } as const;
  }

  #sample(nowMs: number): void {
    this.requests = this.requests.filter(({ endMs }) => endMs > nowMs - statisticsMs);
    const ended = this.requests.filter(({ endMs }) => endMs <= nowMs);
    const latencies = ended
      .filter(({ result }) => result === 'success')
      .map(({ startMs, endMs }) => endMs - startMs)
      .sort((a, b) => a - b);
    const total = Math.max(1, ended.length);
    const shareOf = (id: string) => ended.filter(({ server }) => server === id).length / total;
    this.samples.push({
      atMs: nowMs,
      shares: Object.fromEntries(firstServers.map(({ id }) => [id, shareOf(id)])),
      failedShare: (ended.length - latencies.length) / total,
      meanMs: latencies.length === 0 ? undefined : latencies.reduce((a, b) => a + b) / latencies.length,
      p99Ms: latencies[Math.ceil(0.99 * latencies.length) - 1],
    });
    if (this.samples.length > samplesMax) this.samples.shift();
  }
}
