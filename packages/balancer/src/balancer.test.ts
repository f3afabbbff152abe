import { Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { Balancer } from './balancer.js';
import type { Endpoint } from './endpoint.js';
import { EndpointHealth } from './health/endpoint-health.js';
import type { Health, HealthVerdicts } from './health/health.js';
import { Pick } from './pick.js';
import { LeastRequest } from './strategies/least-request.js';
import { RoundRobin } from './strategies/round-robin.js';

const at = (nowMs: number) => ({ nowMs });
const success = (nowMs = 0) => ({ result: 'success', nowMs }) as const;

function leastRequest(ids: readonly string[], health?: Health) {
  return new Balancer<Endpoint>({
    endpoints: ids.map((id) => ({ id })),
    strategy: new LeastRequest({ random: new Random(1) }),
    ...(health === undefined ? {} : { health }),
  });
}

function picked(pick: ReturnType<Balancer['pick']>): Pick {
  if (pick.type === 'none') throw new Error(`nothing picked: ${pick.reason}`);
  return pick;
}

describe('a pick without an available endpoint', () => {
  it('returns the reason: empty, drained, unavailable or excluded', () => {
    const health = new EndpointHealth({ ejection: false, panicShare: 0 });
    const balancer = leastRequest([], health);
    expect(balancer.pick(at(0))).toEqual({ type: 'none', reason: 'empty' });
    balancer.update([{ id: 'a', weight: 0 }]);
    expect(balancer.pick(at(0))).toEqual({ type: 'none', reason: 'drained' });
    balancer.update([{ id: 'a', weight: 0 }, { id: 'b' }]);
    health.mark('b', false);
    expect(balancer.pick(at(0))).toEqual({ type: 'none', reason: 'unavailable' });
    health.mark('b', true);
    expect(balancer.pick({ nowMs: 0, excluded: ['b', 'x'] })).toEqual({ type: 'none', reason: 'excluded' });
    expect(picked(balancer.pick(at(0))).endpoint.id).toBe('b');
  });
});

describe('an invalid set of endpoints', () => {
  it.each([
    ['an empty id', [{ id: '' }], 'endpoint id is "": it must be a non-empty string'],
    ['an id twice', [{ id: 'a' }, { id: 'a' }], 'endpoint id "a" is used twice: ids must be unique'],
    ['NaN', [{ id: 'a', weight: Number.NaN }], 'weight of endpoint "a" is NaN: it must be 0'],
    ['infinity', [{ id: 'a', weight: Number.POSITIVE_INFINITY }], 'weight of endpoint "a" is Infinity'],
    ['a negative weight', [{ id: 'a', weight: -1 }], 'weight of endpoint "a" is -1'],
    ['a weight that sums to infinity', [{ id: 'a', weight: 1e308 }], 'weight of endpoint "a" is 1e+308'],
    ['a weight that is too small', [{ id: 'a', weight: 1e-320 }], 'weight of endpoint "a" is'],
    [
      'a fractional priority',
      [{ id: 'a', priority: 0.5 }],
      'priority of endpoint "a" is 0.5: it must be a whole',
    ],
  ])('%s', (_, endpoints, message) => {
    const balancer = leastRequest(['a', 'b']);
    const busy = picked(balancer.pick(at(0)));
    const before = balancer.status();
    expect(() => balancer.update(endpoints)).toThrow(message);
    expect(balancer.status()).toEqual(before);
    expect(balancer.done(busy, success())).toBe(true);
  });

  it('a string instead of a number', () => {
    const endpoints = JSON.parse('[{ "id": "a", "weight": "2" }]');
    expect(() => leastRequest([]).update(endpoints)).toThrow('weight of endpoint "a" is "2"');
  });

  it('-0 is 0: drained', () => {
    const balancer = leastRequest([]);
    balancer.update([{ id: 'a', weight: -0 }]);
    expect(balancer.status()).toMatchObject([
      { endpoint: { id: 'a', weight: -0 }, weight: 0, share: 1, inFlight: 0 },
    ]);
    expect(balancer.pick(at(0))).toEqual({ type: 'none', reason: 'drained' });
  });
});

describe('the end of a pick', () => {
  it('is counted once, and only by the balancer of the pick', () => {
    const balancer = leastRequest(['a']);
    const pick = picked(balancer.pick(at(0)));
    expect(leastRequest(['a']).done(pick, success())).toBe(false);
    expect(balancer.status()[0]?.inFlight).toBe(1);
    expect(balancer.done(pick, success())).toBe(true);
    expect(balancer.done(pick, success())).toBe(false);
    expect(balancer.status()[0]?.inFlight).toBe(0);
  });

  it('of a removed endpoint neither restores it nor makes its counter negative', () => {
    const balancer = leastRequest(['a']);
    const early = picked(balancer.pick(at(0)));
    const late = picked(balancer.pick(at(0)));
    balancer.update([]);
    balancer.done(early, success());
    balancer.update([{ id: 'b' }]);
    expect(balancer.status()).toMatchObject([{ endpoint: { id: 'b' }, weight: 1, share: 1, inFlight: 0 }]);
    balancer.update([{ id: 'a' }, { id: 'b' }]);
    expect(balancer.status().map(({ inFlight }) => inFlight)).toEqual([0, 1]);
    balancer.done(late, success());
    expect(balancer.status().map(({ inFlight }) => inFlight)).toEqual([0, 0]);
  });

  it('allows the object to be reused, but not while it is in flight', () => {
    const balancer = leastRequest(['a', 'b']);
    const first = picked(balancer.pick(at(0)));
    const second = balancer.pick(at(1), first);
    expect(second).not.toBe(first);
    balancer.done(first, success(2));
    const third = picked(balancer.pick(at(3), first));
    expect(third).toBe(first);
    expect(third).toMatchObject({ isOpen: true, pickedAtMs: 3 });
    expect(third).toBeInstanceOf(Pick);
  });
});

describe('health', () => {
  it('is notified of endpoint changes, time, picks and results with latencies', () => {
    const calls: string[] = [];
    let verdicts: HealthVerdicts | undefined;
    const health: Health = {
      update: (given, nowMs) => {
        verdicts = given;
        calls.push(`set ${given.slots.map((slot) => given.idOf(slot))} +${given.added.length} at ${nowMs}`);
      },
      advance: (nowMs) => calls.push(`time ${nowMs}`),
      picked: (slot, nowMs) => calls.push(`picked ${verdicts?.idOf(slot)} at ${nowMs}`),
      ended: (slot, result, latencyMs, nowMs) =>
        calls.push(`${result} of ${verdicts?.idOf(slot)} after ${latencyMs} at ${nowMs}`),
    };
    const balancer = leastRequest(['a'], health);
    const pick = picked(balancer.pick(at(5)));
    balancer.done(pick, { result: 'failure', nowMs: 9 });
    balancer.done(picked(balancer.pick(at(2))), { result: 'success', nowMs: Number.NaN, latencyMs: 7 });
    balancer.update([{ id: 'a' }, { id: 'b' }], 20);
    expect(calls).toEqual([
      'set a +1 at 0',
      'time 5',
      'picked a at 5',
      'failure of a after 4 at 9',
      'time 9',
      'picked a at 9',
      'success of a after 7 at 9',
      'set a,b +1 at 20',
    ]);
  });

  it('excludes endpoints with share 0 at once, and does not affect the share of the others', () => {
    const health = new EndpointHealth({ ejection: false, panicShare: 0 });
    const balancer = leastRequest(['a', 'b'], health);
    expect(health.mark('a', false)).toBe(true);
    expect(health.mark('x', false)).toBe(false);
    balancer.update([{ id: 'c' }, { id: 'a' }]);
    expect(balancer.status().map(({ endpoint, share }) => [endpoint.id, share])).toEqual([
      ['a', 0],
      ['c', 1],
    ]);
    balancer.update([{ id: 'c' }]);
    balancer.update([{ id: 'c' }, { id: 'a' }]);
    expect(health.status()).toMatchObject([{ id: 'c' }, { id: 'a', state: 'fit' }]);
  });
});

it('an endpoint that fails fast receives no more requests than one with a latency of failureMs', () => {
  const balancer = new Balancer({
    endpoints: [{ id: 'hole' }, { id: 'good' }],
    strategy: new LeastRequest({ random: new Random(1), failureMs: 1000 }),
    health: false,
  });
  const ends: { readonly atMs: number; readonly pick: Pick }[] = [];
  let fails = 0;
  for (let nowMs = 0; nowMs < 20_000; nowMs += 2) {
    for (const due of ends.splice(0, ends.findIndex(({ atMs }) => atMs > nowMs) >>> 0)) {
      balancer.done(due.pick, success(nowMs));
    }
    const pick = picked(balancer.pick(at(nowMs)));
    if (pick.endpoint.id === 'good') ends.push({ atMs: nowMs + 50, pick });
    else {
      fails += 1;
      balancer.done(pick, { result: 'failure', nowMs });
    }
  }
  // 500 requests/s with latencies of 50 ms at one endpoint and 1000 ms at the other. By Little's law, the slow one gets
  // 1/21 of them.
  expect(fails / 10_000).toBeGreaterThan(0.03);
  expect(fails / 10_000).toBeLessThan(0.07);
});

it('round robin continues with the next remaining endpoint', () => {
  const strategy = new RoundRobin({ random: new Random(3) });
  const balancer = new Balancer({ endpoints: ['a', 'b', 'c', 'd'].map((id) => ({ id })), strategy });
  const order = [1, 2, 3, 4].map((nowMs) => picked(balancer.pick(at(nowMs))).endpoint.id);
  balancer.pick(at(5));
  balancer.update(order.filter((id) => id !== order[1]).map((id) => ({ id })));
  expect(picked(balancer.pick(at(6))).endpoint.id).toBe(order[2]);
});
