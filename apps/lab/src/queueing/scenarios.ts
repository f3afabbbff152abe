/**
 * The scenarios in which strategies are compared. Times are in milliseconds; a request needs 10 ms of work on average.
 */

/** A scenario. */
export interface Scenario {
  /** Name for the command line and for files. */
  readonly name: string;
  /** Heading of its table. */
  readonly title: string;
  /** Description. */
  readonly made: string;
  /** Number of servers. */
  readonly servers: number;
  /** Number of requests that a server processes concurrently. The others wait in a first-in, first-out queue. */
  readonly workers: number;
  /** Number of clients. Each has its own load balancer, which knows only the requests of this client. */
  readonly clients: number;
  /** Rate of requests, as a fraction of the capacity of all servers. */
  readonly load: number;
  /**
   * Distribution of the work of a request: `exponential`, or `lognormal` with sigma 1.5, where one request in a hundred
   * needs more than ten times the mean.
   */
  readonly work: 'exponential' | 'lognormal';
  /** Returns the speed of a server by its number. Weighted strategies also use the speed as the server's weight. */
  readonly speed: (server: number) => number;
  /**
   * Noisy neighbours, which slow down different servers over time. The servers' weights do not reflect these slowdowns.
   */
  readonly antagonists?: Antagonists;
  /** Whether the first server fails every request after a millisecond. */
  readonly blackHole?: boolean;
}

/** Parameters of noisy neighbours. */
export interface Antagonists {
  /** Fraction of the servers that are slowed down at a time. */
  readonly share: number;
  /** Factor by which the speed of these servers is multiplied. */
  readonly speed: number;
  /** Duration of each slowdown. */
  readonly slowdownMs: number;
}

/** Mean time for a request on a server of speed 1. */
export const meanWorkMs = 10;

const even = () => 1;

/** All scenarios, in the order of the guide. */
export const scenarios: readonly Scenario[] = [
  {
    name: 'equal',
    title: 'Equal servers, one client',
    made: 'There are 100 servers with one worker each. Service times are exponentially distributed, and the load is 90 %. This is the textbook case, with known results.',
    servers: 100,
    workers: 1,
    clients: 1,
    load: 0.9,
    work: 'exponential',
    speed: even,
  },
  {
    name: 'unequal',
    title: 'Unequal servers, heavy tail, many clients',
    made: 'Ten independent clients send requests to 40 servers with two workers each. A quarter of the servers run at double speed, and a quarter at half speed. Service times are heavy-tailed, and the load is 75 %. The weight of each server is its speed.',
    servers: 40,
    workers: 2,
    clients: 10,
    load: 0.75,
    work: 'lognormal',
    speed: (server) => [2, 1, 1, 0.5][server % 4] ?? 1,
  },
  {
    name: 'antagonists',
    title: 'Servers with noisy neighbours',
    made: 'Ten clients send requests to 100 servers with two workers each. At any time, a tenth of the servers run at a fifth of their speed. Each slowdown lasts one second. Service times are heavy-tailed, and the load is 75 % of the capacity without slowdowns. Weights are all 1.',
    servers: 100,
    workers: 2,
    clients: 10,
    load: 0.75,
    work: 'lognormal',
    speed: even,
    antagonists: { share: 0.1, speed: 0.2, slowdownMs: 1000 },
  },
  {
    name: 'black-hole',
    title: 'A server that fails fast',
    made: 'One client sends requests to 20 servers with two workers each. The first server fails every request after a millisecond. Service times are exponentially distributed, and the load is 90 % of the capacity of the healthy servers. With an even distribution, 5 % of the requests would fail.',
    servers: 20,
    workers: 2,
    clients: 1,
    load: 0.9,
    work: 'exponential',
    speed: even,
    blackHole: true,
  },
];
