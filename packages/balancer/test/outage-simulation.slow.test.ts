/**
 * Runs `balancedFetch` in virtual time against 1 to 20 servers that fail, hang and recover on random schedules, with
 * every strategy and otherwise the defaults. `SYNOD_BALANCER_SCHEDULES=10000` runs more schedules.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import * as parts from '../src/index.js';
import { PriorityTiers, Random, RetryBudget, type Strategy } from '../src/index.js';

const faults = ['refuses', 'resets', 'answers 503', 'hangs'] as const;

interface Outage {
  readonly fault: (typeof faults)[number];
  readonly fromMs: number;
  readonly untilMs: number;
  /** Failed attempts that the client has seen. */
  failures: number;
  /** First attempts that the client sent here after it had seen enough failures, although it knew a working server. */
  lateAttempts: number;
}

interface SimulatedServer {
  readonly url: string;
  readonly outages: readonly Outage[];
  /** Whether the latest attempt that has ended was a success. */
  hasAnswered: boolean;
}

interface Totals {
  requests: number;
  failed: number;
  /** Failed with a working server untried, because the caller's time limit passed at a server that hangs. */
  outOfTime: number;
  /** Failed with a working server untried, because the retry budget was exhausted. */
  outOfBudget: number;
}

const schedules = Number(process.env.SYNOD_BALANCER_SCHEDULES ?? 64);
const tickMs = 250;
const durationMs = 60_000;
const timeoutMs = 1000;
const failuresToLeave = 5;

const strategies: readonly ((random: Random) => Strategy)[] = [
  (random) => new parts.RoundRobin({ random }),
  (random) => new parts.SmoothWeightedRoundRobin({ random }),
  (random) => new parts.LeastRequest({ random }),
  (random) => new parts.AdaptiveRoundRobin({ random }),
  (random) => new parts.PeakEwma({ random }),
  (random) => new parts.RingHash({ random, pointsPerWeight: 16 }),
  (random) => new parts.Maglev({ random, tableSize: 251, loadFactor: 1.25 }),
];

it('a request finds a working server, and traffic leaves dead ones', {
  timeout: 120_000 + 100 * schedules,
}, async () => {
  const totals = { requests: 0, failed: 0, outOfTime: 0, outOfBudget: 0 };
  for (let seed = 0; seed < schedules; seed++) {
    const run = new Run(seed, totals);
    await run.toEnd();
    expect(run.violations, `seed ${seed}`).toEqual([]);
  }
  if (process.env.SYNOD_BALANCER_SCHEDULES !== undefined) console.log(schedules, 'schedules', totals);
  // The schedules must be harsh enough to fail some requests, and the two excuses must stay rare.
  expect(totals.failed).toBeGreaterThan(0);
  expect(totals.outOfTime / totals.requests).toBeLessThan(0.03);
  expect(totals.outOfBudget / totals.requests).toBeLessThan(0.005);
});

/** One schedule. */
class Run {
  readonly violations: string[] = [];
  readonly #totals: Totals;
  readonly #random: Random;
  readonly #servers: readonly SimulatedServer[];
  readonly #budget = new RetryBudget();
  readonly #client: ReturnType<typeof balancedFetch>;
  /** Whether callers limit the whole request with a signal. Otherwise each attempt has a time limit. */
  readonly #usesSignals: boolean;
  readonly #timers = new Map<number, (() => void)[]>();
  /** The servers that each open request has tried, by its path. */
  readonly #tried = new Map<string, SimulatedServer[]>();
  #nowMs = 0;

  constructor(seed: number, totals: Totals) {
    const random = new Random(seed);
    this.#totals = totals;
    this.#random = random;
    this.#servers = drawServers(random);
    this.#usesSignals = random.chance(0.3);
    const create = () => strategies[seed % strategies.length]?.(random) ?? expect.unreachable();
    const tiers = random.integer(1, 4);
    const weightMax = random.integer(1, 5);
    const keys = random.integer(1, 50);
    const servers = this.#servers.map(({ url }) => ({
      url,
      weight: random.integer(1, weightMax + 1),
      priority: random.integer(0, tiers),
    }));
    const strategy = tiers === 1 ? create() : new PriorityTiers({ random, strategy: create });
    this.#client = balancedFetch(servers, {
      strategy,
      budget: this.#budget,
      keyOf: strategy.usesKeys ? ({ path }) => `key ${Number(path.slice(1)) % keys}` : undefined,
      nowMs: () => this.#nowMs,
      fetch: (url, init) => this.#attempt(String(url), init?.signal),
    });
  }

  async toEnd(): Promise<void> {
    const [chance, burst] = this.#random.chance(0.5) ? [this.#random.float(), 1] : [0.1, 16];
    for (let sent = 0; this.#nowMs < durationMs || this.#tried.size > 0; this.#nowMs += tickMs) {
      for (const timer of this.#timers.get(this.#nowMs) ?? []) timer();
      await nextTurn();
      if (this.#nowMs < durationMs && this.#random.chance(chance))
        for (let each = 0; each < burst; each++) void this.#request(`/${sent++}`);
    }
  }

  async #request(path: string): Promise<void> {
    const tried: SimulatedServer[] = [];
    this.#tried.set(path, tried);
    const fromMs = this.#nowMs;
    const stop = this.#usesSignals ? new AbortController() : undefined;
    const limit = stop && (() => this.#tried.has(path) && stop.abort({ name: 'TimeoutError' }));
    if (limit) this.#after(timeoutMs, limit);
    const response = await this.#client(path, { signal: stop?.signal ?? null }).catch(() => undefined);
    this.#tried.delete(path);
    this.#totals.requests++;
    if (response?.status === 200) return;
    this.#totals.failed++;
    const missed = this.#servers.find(
      (server) => !tried.includes(server) && !outageOf(server, fromMs, this.#nowMs),
    );
    if (missed === undefined) return;
    if (stop?.signal.aborted) this.#totals.outOfTime++;
    else if (this.#budget.left(this.#nowMs) === 0) this.#totals.outOfBudget++;
    else this.violations.push(`${path} failed at ${this.#nowMs} ms without trying ${missed.url}`);
  }

  async #attempt(url: string, signal: AbortSignal | null | undefined): Promise<Response> {
    const pathAt = url.lastIndexOf('/');
    const origin = url.slice(0, pathAt);
    const server = this.#servers.find((each) => each.url === origin) ?? expect.unreachable();
    const outage = outageOf(server, this.#nowMs);
    const isFirst = this.#tried.get(url.slice(pathAt))?.push(server) === 1;
    if (outage !== undefined && isFirst) this.#checkLate(server, outage);
    if (outage?.fault === 'hangs')
      await new Promise<void>((end) =>
        this.#usesSignals ? signal?.addEventListener('abort', () => end()) : this.#after(timeoutMs, end),
      );
    else if (outage === undefined) await new Promise<void>((end) => this.#after(tickMs, end));
    server.hasAnswered = outage === undefined;
    if (outage === undefined) return responses.ok;
    // Requests of the same tick are sent before the client learns of this failure.
    this.#after(tickMs, () => outage.failures++);
    if (outage.fault === 'answers 503') return responses.unavailable;
    throw signal?.reason ?? { code: errorCodes[outage.fault] };
  }

  /**
   * A server that hangs may get a trial every ten seconds, and one that fails at once after 1, 2, 3, … seconds. Either may
   * get up to three more when the client finds that a total outage is over.
   */
  #checkLate(server: SimulatedServer, outage: Outage): void {
    if (outage.failures < failuresToLeave) return;
    if (!this.#servers.some((each) => each.hasAnswered && !outageOf(each, this.#nowMs))) return;
    const recoveries = this.#servers
      .flatMap(({ outages }) => outages)
      .filter(({ untilMs }) => untilMs > outage.fromMs && untilMs <= this.#nowMs);
    const seconds = (this.#nowMs - outage.fromMs) / 1000;
    const trials = outage.fault === 'hangs' ? Math.ceil(seconds / 10) : Math.ceil(Math.sqrt(2 * seconds));
    const allowed = trials + Math.min(1 + recoveries.length, 3);
    if (++outage.lateAttempts > allowed)
      this.violations.push(
        `${server.url} still gets requests at ${this.#nowMs} ms: ${JSON.stringify(outage)}`,
      );
  }

  #after(delayMs: number, timer: () => void): void {
    const atMs = this.#nowMs + delayMs;
    this.#timers.set(atMs, [...(this.#timers.get(atMs) ?? []), timer]);
  }
}

const responses = { ok: new Response(), unavailable: new Response(null, { status: 503 }) };
const errorCodes = { refuses: 'ECONNREFUSED', resets: 'ECONNRESET', hangs: 'UND_ERR_HEADERS_TIMEOUT' };

/** Draws the servers and one of four kinds of schedule. */
function drawServers(random: Random): readonly SimulatedServer[] {
  const count = random.integer(1, random.chance(0.5) ? 5 : 21);
  const timeMs = (mostMs: number) => tickMs * random.integer(1, mostMs / tickMs + 1);
  const firstMs = timeMs(10_000);
  const stepMs = timeMs(Math.max(2000, durationMs / count));
  const downMs = timeMs(stepMs);
  const survivor = random.integer(0, count);
  const kinds: readonly ((at: number) => readonly (readonly [fromMs: number, forMs: number])[])[] = [
    // A rolling restart.
    (at) => [[firstMs + at * stepMs, downMs]],
    // All but one fail at once. Later that one fails, when the others are back.
    (at) => [at === survivor ? [firstMs + stepMs, durationMs] : [firstMs, stepMs]],
    // All fail at once and recover one by one.
    () => [[firstMs, timeMs(durationMs)]],
    // Independent outages.
    () => Array.from({ length: random.integer(0, 4) }, () => [timeMs(durationMs), timeMs(30_000)]),
  ];
  const kind = kinds[random.integer(0, kinds.length)] ?? expect.unreachable();
  return Array.from({ length: count }, (_, at) => ({
    url: `http://s${at}`,
    hasAnswered: false,
    outages: kind(at).map(([fromMs, forMs]) => ({
      fault: faults[random.integer(0, faults.length)] ?? 'refuses',
      fromMs,
      untilMs: fromMs + forMs,
      failures: 0,
      lateAttempts: 0,
    })),
  }));
}

/** Returns an outage of the server that overlaps a period. */
function outageOf({ outages }: SimulatedServer, fromMs: number, untilMs = fromMs): Outage | undefined {
  return outages.find((outage) => outage.fromMs <= untilMs && fromMs < outage.untilMs);
}
