/**
 * Tests the defaults on a grid of situations and loads, in virtual time. `SYNOD_BALANCER_TABLES=1` prints the figures,
 * which the guide quotes.
 */
import { Random } from '@synod/core';
import { Timetable } from '@synod/core/memory';
import { afterEach, expect, it, vi } from 'vitest';
import { Exchange } from '../src/fetch/attempts/exchange.js';
import { createBalancing, pickServer } from '../src/fetch/balancing/balancing.js';
import { NoServerError } from '../src/fetch/servers/server.js';
import { settleBalancing } from '../src/fetch/settings.js';
import { EndpointHealth } from '../src/index.js';

interface SimulatedServer {
  readonly weight?: number;
  /** Mean latency. Default {@link usualMs}. */
  readonly ms?: number;
  /** Fraction of the requests that get `status` (default 500) after a millisecond. */
  readonly fails?: number;
  readonly status?: number;
}

interface Situation {
  readonly servers: readonly SimulatedServer[];
  /** Whether a request gets `badStatus` (default 500) from any server. */
  readonly isBad?: (request: number, random: Random) => boolean;
  readonly badStatus?: number;
  /** Factor for the latency of a request on any server. */
  readonly cost?: (request: number, random: Random) => number;
  /** Number of the request from which all servers are normal. The measurement begins there. */
  readonly healsAt?: number;
  /** Whether the first server joins with a slow start, of which the run is the first half. */
  readonly slowStart?: boolean;
}

/** Callers that send one request after the other, batches that wait for all answers, or random arrivals. */
type Load = readonly [type: 'callers' | 'batches' | 'arrivals', inFlight: number];

/** In % of the requests: those of the first server, those of the busiest one, and those that a broken server failed. */
type Figure = 'share' | 'busiest' | 'errors';

const usualMs = 20;
const loads: readonly Load[] = [
  ['callers', 1],
  ['callers', 2],
  ['callers', 8],
  ['callers', 64],
  ['callers', 256],
  ['batches', 20],
  ['arrivals', 0.01],
  ['arrivals', 3],
  ['arrivals', 30],
];

const weighted = (...weights: number[]) => weights.map((weight) => ({ weight }));
const among = (count: number, ...first: SimulatedServer[]) =>
  Array.from({ length: count }, (_, at) => first[at] ?? {});
const some = (share: number) => (_: number, random: Random) => random.chance(share);
const heavyTail = (_: number, random: Random) => (random.chance(0.05) ? 15 : 0.25);
const widelySpread = (_: number, random: Random) => 1000 ** random.float() / 10;
const broken = { fails: 1 };
const heavyBroken = { fails: 1, weight: 50 };

const grid: readonly (readonly [string, Situation, Figure, least: number, most: number])[] = [
  ['weights 1:2', { servers: weighted(1, 2) }, 'share', 31, 36],
  ['weights 10:90', { servers: weighted(10, 90) }, 'share', 9, 11],
  ['weights 1:99', { servers: weighted(1, 99) }, 'share', 0.8, 1.2],
  ['weights 1:2:3:4', { servers: weighted(1, 2, 3, 4) }, 'share', 9, 11],
  ['one heavy server among ten', { servers: among(10, { weight: 9 }) }, 'share', 46, 54],
  ['one light server among ten', { servers: among(10, { weight: 0.2 }) }, 'share', 1.7, 2.5],
  ['weights 10:90, a few long requests', { servers: weighted(10, 90), cost: heavyTail }, 'share', 8, 12],
  [
    'weights 10:90, all become slow',
    { servers: weighted(10, 90), cost: (at) => (at > 2000 ? 10 : 1) },
    'share',
    8,
    12,
  ],
  ['weights 1:2, cheap and expensive URLs', { servers: weighted(1, 2), cost: widelySpread }, 'share', 29, 38],
  ['fifty equal servers', { servers: among(50) }, 'busiest', 2, 2.5],
  ['every third request is long', { servers: among(3), cost: (at) => (at % 3 ? 1 : 20) }, 'busiest', 33, 39],
  ['slow start', { servers: Array(4).fill({ ms: 500 }), slowStart: true }, 'share', 5, 10],
  ['one of three is ten times slower', { servers: among(3, { ms: 200 }) }, 'share', 0.5, 5],
  ['two of three are ten times slower', { servers: [{}, { ms: 200 }, { ms: 200 }] }, 'share', 75, 99],
  ['one of twenty is ten times slower', { servers: among(20, { ms: 200 }) }, 'share', 0.05, 1],
  ['one of three hangs for a minute', { servers: among(3, { ms: 60_000 }) }, 'share', 0, 3],
  ['a server stops being slow', { servers: among(3, { ms: 200 }), healsAt: 2000 }, 'share', 25, 38],
  ['one of three answers 500', { servers: among(3, broken) }, 'errors', 0, 3],
  ['two of three answer 500', { servers: among(3, broken, broken) }, 'errors', 0, 7],
  ['four of five answer 500', { servers: among(5, broken, broken, broken, broken) }, 'errors', 0, 13],
  ['one of twenty answers 500', { servers: among(20, broken) }, 'errors', 0, 0.5],
  ['the heavy one of 99:1 answers 500', { servers: among(2, { fails: 1, weight: 99 }) }, 'errors', 0, 3],
  ['the heavy two of 50:50:1 answer 500', { servers: among(3, heavyBroken, heavyBroken) }, 'errors', 0, 5],
  ['nine of ten answer 500', { servers: among(10, ...Array(9).fill(broken)) }, 'errors', 0, 7],
  ['one answers 500 and the other is slow', { servers: [broken, { ms: 500 }] }, 'errors', 0, 5],
  ['one of three answers 500 to half', { servers: among(3, { fails: 0.5 }) }, 'errors', 0, 5],
  // Near the limit of what is detected. The bar is round robin.
  ['one of three answers 500 to a fifth', { servers: among(3, { fails: 0.2 }) }, 'errors', 0, 7],
  ['two of three answer 500 to half', { servers: among(3, { fails: 0.5 }, { fails: 0.5 }) }, 'errors', 0, 34],
  ['one of three answers 429', { servers: among(3, { fails: 1, status: 429 }) }, 'errors', 0, 3],
  ['one of three answers 503', { servers: among(3, { fails: 1, status: 503 }) }, 'errors', 0, 3],
  ['one of three answers 404', { servers: among(3, { fails: 1, status: 404 }) }, 'share', 30, 34],
  ['a server stops answering 500', { servers: among(3, broken), healsAt: 2000 }, 'share', 30, 36],
  ['all stop answering 500', { servers: Array(3).fill(broken), healsAt: 2000 }, 'busiest', 33, 36],
  ['a fifth of the URLs are bad', { servers: among(3), isBad: some(0.2) }, 'busiest', 33, 37],
  ['most URLs are bad', { servers: among(3), isBad: some(0.8) }, 'busiest', 33, 39],
  ['every third URL is bad', { servers: among(3), isBad: (at) => at % 3 === 0 }, 'busiest', 33, 39],
  ['bad URLs, weights 10:90', { servers: weighted(10, 90), isBad: some(0.2) }, 'share', 8, 13],
  [
    'runs of bad URLs, weights 1:99',
    { servers: weighted(1, 99), isBad: (at) => at % 1000 > 985 },
    'share',
    0.5,
    4,
  ],
  [
    'half get 404, weights 10:90',
    { servers: weighted(10, 90), isBad: some(0.5), badStatus: 404 },
    'share',
    8,
    12,
  ],
  ['bad URLs, and one answers 500', { servers: among(3, broken), isBad: some(0.2) }, 'errors', 0, 3],
];

afterEach(() => void vi.restoreAllMocks());

it.each(grid)('%s', (name, situation, figure, least, most) => {
  const cells = loads.map((load) => ({ load, value: simulate(situation, load)[figure] }));
  if (process.env.SYNOD_BALANCER_TABLES)
    console.log(`${name}: ${figure}`, ...cells.map(({ value }) => value.toFixed(1)));
  expect(cells.filter(({ value }) => !(value >= least && value <= most))).toEqual([]);
});

/** Sends requests without retries, through the code that both HTTP adapters share. */
function simulate(situation: Situation, [type, inFlight]: Load): Record<Figure, number> {
  const { servers, isBad, badStatus = 500, cost, healsAt, slowStart } = situation;
  const requests = Math.max(6000, 100 * inFlight);
  const random = new Random(1);
  vi.spyOn(Math, 'random').mockImplementation(() => random.float());
  const exponential = () => -Math.log(1 - random.float());
  const events = new Timetable<() => void>();
  const served = servers.map(() => 0);
  let nowMs = 0;
  let sent = 0;
  let open = 0;
  let errors = 0;
  const gapMs = (servers.at(-1)?.ms ?? usualMs) / inFlight;
  // A batch takes as long as its slowest request.
  const windowMs = 2 * requests * gapMs * (type === 'batches' ? 2.3 : 1);
  const options = slowStart ? { health: new EndpointHealth({ slowStart: { windowMs } }) } : {};
  const set = servers.map(({ weight = 1 }, at) => ({ id: `${at}`, url: `http://127.0.0.${at + 1}`, weight }));
  const balancing = createBalancing(set.slice(1), settleBalancing({ nowMs: () => nowMs, ...options }));
  balancing.servers.update(set);

  function send(): void {
    if (sent === requests) return;
    const request = sent++;
    const line = { method: 'GET', path: '/' };
    const choice = pickServer(balancing, undefined, []);
    if (choice instanceof NoServerError) throw choice;
    const exchange = new Exchange(line, choice, balancing, {});
    const at = Number(choice.pick.endpoint.id);
    const {
      ms = usualMs,
      fails = 0,
      status = 500,
    } = request < (healsAt ?? requests) ? (servers[at] ?? {}) : {};
    const isBroken = random.chance(fails);
    const usualStatus = isBad?.(request, random) ? badStatus : 200;
    if (request >= (healsAt ?? 0)) {
      served[at] = (served[at] ?? 0) + 1;
      if (isBroken) errors++;
    }
    const latencyMs = isBroken ? 1 : (ms / 2) * (1 + exponential()) * (cost?.(request, random) ?? 1);
    open++;
    events.put(nowMs + latencyMs, () => answer(exchange, isBroken ? status : usualStatus));
    if (type === 'arrivals') events.put(nowMs + gapMs * exponential(), send);
  }

  function answer(exchange: Exchange, status: number): void {
    exchange.statusReceived(status);
    exchange.answered();
    exchange.ended('success');
    open--;
    if (type === 'callers' || open === 0) fill();
  }

  function fill(): void {
    while (type !== 'arrivals' && open < inFlight && sent < requests) send();
  }

  send();
  fill();
  while (sent < requests) {
    nowMs = events.nextAt;
    events.take()?.();
  }
  const percent = 100 / served.reduce((sum, count) => sum + count, 0);
  return {
    share: (served[0] ?? 0) * percent,
    busiest: Math.max(...served) * percent,
    errors: errors * percent,
  };
}
