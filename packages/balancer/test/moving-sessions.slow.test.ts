/** When a session moves to another server, as the README's section "Sticky sessions" says. Runs in virtual time. */
import { describe, expect, it } from 'vitest';
import { type BalancedFetchOptions, balancedFetch, type Server } from '../src/fetch/index.js';
import { Hedging, PriorityTiers, RetryBudget, RingHash } from '../src/index.js';

const [a, b, c, backup] = [
  'http://10.0.0.1',
  'http://10.0.0.2',
  'http://10.0.0.3',
  'http://10.0.0.9',
] as const;
const sessions = Array.from({ length: 100 }, (_, at) => `s${at}`);

/** A client with the `keyOf` of the README, and servers that answer with their address. */
class Site {
  readonly down = new Set<string>();
  readonly hanging = new Set<string>();
  readonly client: ReturnType<typeof balancedFetch>;
  nowMs = 0;

  constructor(servers: readonly (string | Server)[], options: BalancedFetchOptions) {
    this.client = balancedFetch(servers, {
      keyOf: ({ headers }) => headers.get('cookie')?.match(/(?:^|;\s*)session=([^;]+)/)?.[1],
      fetch: (url) => this.#answer(new URL(String(url)).origin),
      nowMs: () => this.nowMs,
      ...options,
    });
  }

  async ask(cookie: string): Promise<string> {
    return await (await this.client('/cart', { headers: { cookie } })).text();
  }

  /** Sends a request of each session, all at once, and returns the servers that have answered. */
  async places(): Promise<string[]> {
    this.nowMs += 100;
    return await Promise.all(sessions.map((id) => this.ask(`theme=dark; session=${id}`)));
  }

  /** Waits until any ejection is over, and lets the servers answer their trial requests. */
  async recover(): Promise<void> {
    this.down.clear();
    this.nowMs += 600_000;
    await this.places();
  }

  async #answer(server: string): Promise<Response> {
    if (this.down.has(server)) throw Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
    if (this.hanging.has(server)) await new Promise(() => {});
    return new Response(server);
  }
}

/** Expects that exactly the sessions of one server have moved. */
function expectMovedFrom(server: string, before: readonly string[], after: readonly string[]): void {
  expect(before).toContain(server);
  expect(after).not.toContain(server);
  expect(after.map((place, at) => (before[at] === server ? server : place))).toEqual(before);
}

const tiers = (overprovisioning?: number) =>
  new PriorityTiers({ strategy: () => new RingHash(), overprovisioning });
const backups = [{ url: backup, priority: 1 }];

describe.each([
  ['without backups', () => new RingHash(), []],
  ['with a backup', () => new RingHash(), backups],
  ['with a backup in PriorityTiers', () => tiers(), backups],
])('%s', (_, strategy, others) => {
  const open = (...servers: readonly string[]) => new Site([...servers, ...others], { strategy: strategy() });

  it('only the sessions of a failed server move, stay at their new server, and return', async () => {
    const site = open(a, b, c);
    const before = await site.places();
    site.down.add(a);
    const retried = await site.places();
    expectMovedFrom(a, before, retried);
    expect(retried).not.toContain(backup);
    expect(await site.places()).toEqual(retried);
    site.nowMs += 5000; // The server gets a trial request.
    expect(await site.places()).toEqual(retried);
    await site.recover();
    expect(await site.places()).toEqual(before);
  });

  it('only the sessions of a drained server move, also while another one fails, and return', async () => {
    const site = open(a, b, c);
    const before = await site.places();
    site.client.update([{ url: a, weight: 0 }, b, c, ...others]);
    const drained = await site.places();
    expectMovedFrom(a, before, drained);
    site.down.add(b);
    expectMovedFrom(b, drained, await site.places());
    site.client.update([a, b, c, ...others]);
    await site.recover();
    expect(await site.places()).toEqual(before);
  });

  it('some sessions move to an added server, and a restarted client agrees', async () => {
    const site = open(a, b);
    const before = await site.places();
    site.client.update([a, b, c, ...others]);
    const after = await site.places();
    expectMovedFrom(c, after, before);
    expect(await open(c, b, a).places()).toEqual(after);
  });

  it('requests without a key go to any server', async () => {
    const site = open(a, b);
    const places = await Promise.all(sessions.map(() => site.ask('theme=dark; old-session=17')));
    expect(new Set(places)).toEqual(new Set([a, b]));
  });
});

it('a backup gets sessions only while all other servers are down', async () => {
  const site = new Site([a, b, ...backups], { strategy: tiers() });
  const before = await site.places();
  for (const [failed, left] of [
    [a, b],
    [b, backup],
  ] as const) {
    site.down.add(failed);
    for (let round = 0; round < 3; round++) expect(new Set(await site.places())).toEqual(new Set([left]));
  }
  await site.recover();
  expect(await site.places()).toEqual(before);
});

it('with little overprovisioning, a failure moves sessions of a healthy server to the backup', async () => {
  const site = new Site([a, b, ...backups], { strategy: tiers(1.4) });
  const before = await site.places();
  site.down.add(a);
  await site.places();
  const after = await site.places();
  expect(after.filter((_, at) => before[at] === b)).toContain(backup);
});

it('hedging sends a slow request of a session to another server', async () => {
  const hedging = new Hedging({ budget: new RetryBudget(), samplesMin: 1 });
  const site = new Site([a, b], { strategy: new RingHash(), hedging });
  const home = await site.ask('session=17');
  site.hanging.add(home);
  expect(await site.ask('session=17')).toBe(home === a ? b : a);
});
