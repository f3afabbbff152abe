/** Tests misuse by callers: clocks that are set back, callbacks that throw, and values of wrong types. */
import { Random } from '@synod/core';
import { describe, expect, it, vi } from 'vitest';
import { Balancer, type BalancerOptions } from './balancer.js';
import type { Endpoint } from './endpoint.js';
import { ActiveChecks } from './health/active-checks.js';
import { EndpointHealth } from './health/endpoint-health.js';
import type { Health } from './health/health.js';
import type { Outcome, PickContext } from './pick.js';
import { Hedging, RetryBudget } from './retries.js';
import { LeastRequest } from './strategies/least-request.js';
import { Maglev } from './strategies/maglev.js';
import { PeakEwma } from './strategies/peak-ewma.js';
import { RoundRobin } from './strategies/round-robin.js';
import type { Strategy } from './strategies/strategy.js';
import { SmoothWeightedRoundRobin } from './strategies/weighted-round-robin.js';

const hourMs = 3_600_000;
const random = new Random(1);
const endpoints: readonly Endpoint[] = [{ id: 'a' }, { id: 'b' }];

/** Passes a value of any type, as callers without TypeScript can. */
function untyped<T>(value: unknown): T {
  return value as T;
}

function end(balancer: Balancer, nowMs: number, result: Outcome['result']): string {
  const pick = balancer.pick({ nowMs });
  if (pick.type === 'none') return pick.reason;
  balancer.done(pick, { result, nowMs });
  return pick.endpoint.id;
}

describe('a clock that is set back by an hour', () => {
  it('does not prolong an ejection by an hour', () => {
    const health = new EndpointHealth({ ejection: { consecutiveFailures: 1 }, panicShare: 0 });
    const balancer = new Balancer({ endpoints, strategy: new RoundRobin({ random }), health });
    end(balancer, 2 * hourMs, 'failure');
    expect(health.status().filter(({ state }) => state === 'ejected')).toHaveLength(1);
    for (let nowMs = hourMs; nowMs < hourMs + 45_000; nowMs += 1000) end(balancer, nowMs, 'success');
    expect(health.status().map(({ state }) => state)).toEqual(['fit', 'fit']);
  });

  it('does not stop a retry budget from being refilled', () => {
    const budget = new RetryBudget();
    while (budget.tryRetry(2 * hourMs));
    expect(budget.left(hourMs)).toBe(0);
    expect(budget.left(hourMs + 11_000)).toBe(100);
  });

  it('does not stop active checks, and their next time follows the new clock', () => {
    const checks = new ActiveChecks({ random, jitterShare: 0 });
    checks.update(['a'], 2 * hourMs);
    expect(checks.due(2 * hourMs)).toEqual(['a']);
    checks.answered('a', true, hourMs);
    expect(checks.nextDueMs).toBe(hourMs + 2000);
    expect(checks.due(hourMs + 2000)).toEqual(['a']);
  });

  it('does not prolong a slow start', () => {
    const health = new EndpointHealth({ slowStart: { windowMs: 10_000 } });
    const balancer = new Balancer({ endpoints, strategy: new RoundRobin({ random }), health });
    end(balancer, 1000, 'success');
    health.mark('a', false, 1e12);
    health.mark('a', true, 1e12);
    for (let nowMs = 1000; nowMs < 13_000; nowMs += 500) end(balancer, nowMs, 'success');
    expect(health.status()[0]).toMatchObject({ state: 'fit', share: 1 });
  });
});

describe('callbacks that throw', () => {
  it.each([
    ['throws', () => untyped<void>(JSON.parse('{'))],
    ['is async and rejects', async () => await Promise.reject(new Error('rejected'))],
  ])('a listener that %s causes one warning, and has no other effect', async (_, onEvent) => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const health = new EndpointHealth({ ejection: { consecutiveFailures: 1 }, onEvent });
    const balancer = new Balancer({ endpoints, strategy: new RoundRobin({ random }), health });
    end(balancer, 0, 'failure');
    expect(
      health
        .status()
        .map(({ state }) => state)
        .sort(),
    ).toEqual(['ejected', 'fit']);
    end(balancer, 0, 'failure');
    // An unhandled rejection would fail this test run.
    await new Promise((resolve) => setTimeout(resolve));
    expect(warn).toHaveBeenCalledExactlyOnceWith(
      expect.stringContaining('onEvent of EndpointHealth threw'),
      expect.anything(),
    );
  });

  it('leave no request in flight', () => {
    const fail = () => {
      throw new RangeError('oops');
    };
    const called: string[] = [];
    const health: Health = { update: () => {}, advance: () => {}, ended: () => void called.push('health') };
    const first = new RoundRobin({ random });
    const strategy = (more: Partial<Strategy>): Strategy => ({
      name: 'custom',
      update: (view) => first.update(view),
      choose: () => first.choose(),
      ...more,
    });
    for (const more of [{ choose: fail }, { picked: fail }]) {
      const balancer = new Balancer({ endpoints, strategy: strategy(more) });
      expect(() => balancer.pick({ nowMs: 0 })).toThrow('oops');
      expect(balancer.status().map(({ inFlight }) => inFlight)).toEqual([0, 0]);
    }
    const balancer = new Balancer({ endpoints, strategy: strategy({ ended: fail }), health });
    expect(() => end(balancer, 0, 'success')).toThrow('oops');
    expect(balancer.status().map(({ inFlight }) => inFlight)).toEqual([0, 0]);
    expect(called).toEqual(['health']);
  });

  it.each([[7], [Number.NaN], ['a'], [undefined], [0.5], [1]])(
    'a strategy that chooses %s is named in the error',
    (slot) => {
      const strategy: Strategy = {
        name: 'custom',
        update: () => {},
        choose: () => untyped(slot),
      };
      const balancer = new Balancer<Endpoint>({ endpoints: [{ id: 'a' }, { id: 'b', weight: 0 }], strategy });
      expect(() => balancer.pick({ nowMs: 0 })).toThrow('strategy custom chose');
      expect(() => balancer.pick({ nowMs: 0, excluded: ['a'] })).toThrow('strategy custom chose');
    },
  );
});

describe('values of the wrong type', () => {
  const balancer = new Balancer({ endpoints, strategy: new RoundRobin({ random }) });
  const budget = new RetryBudget();

  it.each<readonly [string, () => unknown]>([
    ['endpoints is "a": it must be an array', () => balancer.update(untyped('a'))],
    ['an endpoint is null', () => balancer.update(untyped([null]))],
    ['the key of a request is an object', () => balancer.pick({ nowMs: 0, key: untyped({}) })],
    ['excluded is "a": it must be an array', () => balancer.pick({ nowMs: 0, excluded: untyped('a') })],
    ['an id in excluded is an object', () => balancer.pick({ nowMs: 0, excluded: untyped(endpoints) })],
    ['pick is an object', () => balancer.pick({ nowMs: 0 }, untyped({ key: 'a' }))],
    [
      'strategy is null',
      () => new Balancer<Endpoint>(untyped<BalancerOptions>({ endpoints, strategy: null })),
    ],
    [
      'health is true',
      () =>
        new Balancer<Endpoint>(
          untyped<BalancerOptions>({ strategy: new RoundRobin({ random }), health: true }),
        ),
    ],
    ['such as new RoundRobin()', () => new Balancer(untyped<BalancerOptions>({ strategy: 'round-robin' }))],
    ['such as new RoundRobin()', () => new Balancer(untyped<BalancerOptions>({ strategy: RoundRobin }))],
    ['random is null', () => new RoundRobin(untyped({ random: null }))],
    ['random is 7', () => new SmoothWeightedRoundRobin(untyped({ random: 7 }))],
    ['did you mean choices', () => new PeakEwma(untyped({ choises: 3 }))],
    ['did you mean tableSize', () => new Maglev(untyped({ tablesize: 7 }))],
    ['did you mean ejectionMs', () => new EndpointHealth(untyped({ ejection: { ejectMs: 1 } }))],
    ['did you mean windowMs', () => new EndpointHealth(untyped({ slowStart: { window: 1 } }))],
    [
      'did you mean requestsMin',
      () => new EndpointHealth(untyped({ ejection: { successRate: { requestMin: 1 } } })),
    ],
    ['context is undefined', () => balancer.pick(untyped(undefined))],
    ['pick is an object', () => balancer.done(untyped({ type: 'none' }), { result: 'success', nowMs: 0 })],
    ['random.float is undefined', () => new Maglev(untyped({ random: {} }))],
    ['failureMs is "5"', () => new LeastRequest(untyped({ random, failureMs: '5' }))],
    ['failureMs is null', () => new LeastRequest(untyped({ random, failureMs: null }))],
    ['ejection.intervalMs is "5"', () => new EndpointHealth(untyped({ ejection: { intervalMs: '5' } }))],
    ['whenInPanic is "all"', () => new EndpointHealth(untyped({ whenInPanic: 'all' }))],
    ['onEvent is 5', () => new EndpointHealth(untyped({ onEvent: 5 }))],
    ['healthy is "unhealthy"', () => new EndpointHealth().mark('a', untyped('unhealthy'))],
    ['healthy is undefined', () => new EndpointHealth().mark('a', untyped(undefined))],
    ['freePerSecond is "10"', () => new RetryBudget(untyped({ freePerSecond: '10' }))],
    ['budget is undefined', () => new Hedging(untyped({}))],
    ['waitMsMin is 2147483648', () => new Hedging({ budget, waitMsMin: 2 ** 31 })],
    ['intervalMs is 2147483648', () => new ActiveChecks({ random, intervalMs: 2 ** 31 })],
  ])('%s', (message, call) => {
    expect(call).toThrow(message);
    expect(call).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
  });

  it.each([
    ['result of a pick is "ok"', { result: 'ok' }],
    ['cause is 503: it must be a string', { cause: 503 }],
    ['isExcused is "no"', { isExcused: 'no' }],
    ['isAmbiguous is "no"', { isAmbiguous: 'no' }],
  ])('an invalid outcome is rejected, and the pick can still be completed: %s', (message, invalid) => {
    const pick = balancer.pick({ nowMs: 0 });
    if (pick.type === 'none') return expect.unreachable();
    expect(() => balancer.done(pick, { result: 'failure', nowMs: 0, ...untyped<object>(invalid) })).toThrow(
      message,
    );
    expect(balancer.done(pick, { result: 'success', nowMs: 0 })).toBe(true);
  });

  it('an invalid time counts as unchanged', () => {
    const times = ['5', null, undefined, {}, Number.NaN, Number.POSITIVE_INFINITY, 1e300];
    const one = new Balancer({ endpoints, strategy: new RoundRobin({ random }) });
    for (const nowMs of [3, ...times]) {
      const pick = one.pick(untyped<PickContext>({ nowMs }));
      expect(pick).toMatchObject({ type: 'picked', pickedAtMs: 3 });
    }
  });

  it('delays are limited to what timers support', () => {
    const hedging = new Hedging({ budget, samplesMin: 1 });
    hedging.answered(1e12);
    expect(hedging.waitMs).toBe(2 ** 31 - 1);
  });
});
