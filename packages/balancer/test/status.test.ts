/** What `status()` says about the traffic of each server. */
import { describe, expect, it } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import {
  Balancer,
  type BalancerOptions,
  type Endpoint,
  EndpointHealth,
  type Outcome,
  Random,
} from '../src/index.js';
import { strategies } from './every-strategy.js';

const endpoints = [{ id: 'a' }, { id: 'b' }, { id: 'c' }];

/** Sends 600 requests, one per millisecond. The others answer well, with a latency of 20 ms. */
function statusAfter(ofFirst: Partial<Outcome>, options: BalancerOptions = {}, isWatched = false) {
  const balancer = new Balancer({ endpoints, strategy: strategies.default(new Random(1)), ...options });
  for (let nowMs = 0; nowMs < 600; nowMs++) {
    const pick = picked(balancer, nowMs);
    if (isWatched) balancer.status();
    balancer.done(pick, {
      result: 'success',
      latencyMs: 20,
      nowMs,
      ...(pick.endpoint.id === 'a' && ofFirst),
    });
  }
  return balancer.status();
}

function picked(balancer: Balancer, nowMs = 0, excluded: string[] = []) {
  const pick = balancer.pick({ nowMs, excluded, key: nowMs });
  return pick.type === 'picked' ? pick : expect.unreachable();
}

it('counts requests by result, also across an update, and errors lower the success rate', async () => {
  let nowMs = 0;
  const health = new EndpointHealth();
  const fetch = async (url: unknown) => {
    nowMs += 20;
    return new Response(null, { status: Number(String(url).slice(-3)) });
  };
  const client = balancedFetch(['http://a'], { health, fetch, nowMs: () => nowMs });
  const [before] = client.balancer.status();
  for (const status of [200, 500, 429, 503]) await client(`/${status}`);
  client.update(['http://a']);
  nowMs += 10_000;
  await client('/404');
  expect(before).toMatchObject({ requests: { success: 0 }, latencyMs: undefined });
  expect(client.balancer.status()).toMatchObject([
    { requests: { success: 1, error: 2, failure: 1, cancelled: 1 }, latencyMs: 20 },
  ]);
  expect(health.status()).toMatchObject([{ state: 'fit', successRate: 0.25 }]);
});

it.each([
  ['default', {}, 1, 'Has its full weight.'],
  ['default', { result: 'error' }, 1 / 64, 'More errors than the others: has 1.6 % of its weight.'],
  ['default', { latencyMs: 2000 }, 1 / 32, 'Slower than the others: has 3.1 % of its weight.'],
  ['default', { result: 'failure' }, 0, 'Ejected for 1 s after failures in a row.'],
  ['LeastRequest', { result: 'error' }, 0.5, 'Recent errors count as 1 more in flight.'],
  ['PeakEwma', { result: 'error' }, 0, 'Recent errors count as a latency of'],
  ['PeakEwma', { latencyMs: 2000 }, 0.01, 'Its peak latency is'],
  ['RoundRobin', { result: 'error' }, 1, 'Takes equal turns. Its last 200 requests failed.'],
  ['RingHash', { result: 'error' }, 1, 'Gets the requests for its keys.'],
] as const)('explains the weight in effect: %s, %j', (name, outcome, weight, reason) => {
  const [first] = statusAfter(outcome, { strategy: strategies[name](new Random(1)) });
  expect(first?.reason).toContain(reason);
  expect(first?.effectiveWeight).toBeCloseTo(weight, 2);
});

it.each(Object.entries(strategies))('does not affect the picks of %s', (_, create) => {
  const run = (isWatched: boolean) =>
    statusAfter({ result: 'error' }, { strategy: create(new Random(1)) }, isWatched);
  expect(run(true)).toEqual(run(false));
});

describe('names', () => {
  const lines = (balancer: Balancer) =>
    balancer.status().map(({ effectiveWeight, reason }) => `${effectiveWeight.toFixed(1)} ${reason}`);

  it('drained servers, backups, marks and slow start', () => {
    const health = new EndpointHealth({ slowStart: { windowMs: 10_000 } });
    const set = [{ id: 'a' }, { id: 'b' }, { id: 'c', priority: 1 }, { id: 'd', weight: 0 }];
    const balancer = new Balancer({ endpoints: set, health });
    health.mark('a', false);
    expect(lines(balancer)).toEqual([
      '0.0 Marked unhealthy.',
      '0.7 Its priority gets 70 % of the requests.',
      '0.3 Its priority gets 30 % of the requests.',
      '0.0 Drained: its weight is 0.',
    ]);
    health.mark('a', true);
    expect(lines(balancer).slice(0, 3)).toEqual([
      '0.1 In slow start, at 10 %.',
      '1.0 Has its full weight.',
      '0.0 Backup: those with a preferred priority take all requests.',
    ]);
  });

  it('a last resort', () => {
    expect(statusAfter({ result: 'failure' }, { endpoints: [{ id: 'a' }] })[0]?.reason).toContain(
      'last resort',
    );
  });

  it.each([
    ['passes turns', { strategy: strategies.default(new Random(1)) }],
    ['at its load bound', { strategy: strategies.Maglev(new Random(1)) }],
    ['at its limit of 3', { health: new EndpointHealth({ inFlightMax: 3 }) }],
  ])('a busy server: %s', (reason, options) => {
    const balancer = new Balancer({ endpoints, ...options });
    for (let stream = 0; stream < 3; stream++) picked(balancer, 0, ['b', 'c']);
    for (let sent = 0; sent < 60; sent++) balancer.done(picked(balancer), { result: 'success', nowMs: 0 });
    expect(lines(balancer)[0]).toContain(`Busy: ${reason}`);
  });
});

it.each([
  ['success', 1],
  ['error', 1 / 64],
] as const)('after errors, a stream that begins as a %s leaves the weight %d', (result, effectiveWeight) => {
  const balancer = new Balancer({ endpoints });
  for (let sent = 0; sent < 20; sent++)
    balancer.done(picked(balancer, 0, ['b', 'c']), { result: 'error', nowMs: 0 });
  balancer.answered(picked(balancer, 0, ['b', 'c']), result);
  expect(balancer.status()[0]).toMatchObject({ effectiveWeight });
});

it('a heavy server that fails keeps 1/64 of the weight of the others, however long they have worked', () => {
  const balancer = new Balancer<Endpoint>({ endpoints: [{ id: 'a', weight: 8 }, { id: 'b' }] });
  for (let sent = 0; sent < 30; sent++) {
    balancer.done(picked(balancer, 0, ['a']), { result: 'success', nowMs: 0 });
    balancer.done(picked(balancer, 0, ['b']), { result: 'error', nowMs: 0 });
  }
  expect(balancer.status().map(({ effectiveWeight }) => effectiveWeight)).toEqual([1 / 64, 1]);
});

it('a stream that begins well ends a series of errors', () => {
  const balancer = new Balancer({ endpoints: [{ id: 'a' }] });
  for (let sent = 0; sent < 5; sent++) balancer.done(picked(balancer), { result: 'error', nowMs: 0 });
  balancer.answered(picked(balancer), 'error');
  expect(balancer.status()[0]?.reason).toContain('Its last 5 requests failed.');
  balancer.answered(picked(balancer));
  expect(balancer.status()[0]?.reason).not.toContain('failed');
});

it('does not compare the only server with others', () => {
  expect(statusAfter({ result: 'error' }, { endpoints: [{ id: 'a' }] })).toMatchObject([
    { effectiveWeight: 1, reason: 'Has its full weight. Its last 600 requests failed.' },
  ]);
});
