import { describe, expect, it, vi } from 'vitest';
import { Balancer, type BalancerOptions } from './balancer.js';
import type { Endpoint } from './endpoint.js';
import { EndpointHealth } from './health/endpoint-health.js';
import type { Pick, PickContext } from './pick.js';
import { type QueueOptions, RequestQueue, type Waiter } from './request-queue.js';
import { RingHash } from './strategies/ring-hash.js';
import { RoundRobin } from './strategies/round-robin.js';

const endpoints = [{ id: 'a' }, { id: 'b' }];

function setUp(options: BalancerOptions = {}) {
  const balancer = new Balancer({
    endpoints,
    strategy: new RoundRobin(),
    sticky: { idleMs: 100 },
    ...options,
  });
  const open = (context: PickContext): Pick => {
    const pick = balancer.pick(context);
    if (pick.type === 'none') throw new Error(pick.reason);
    return pick;
  };
  const end = (pick: Pick, nowMs = 0, result: 'success' | 'failure' = 'success') => {
    balancer.done(pick, { result, nowMs });
    return pick.endpoint.id;
  };
  const ask = (key: string, nowMs = 0, excluded: string[] = []) => end(open({ key, nowMs, excluded }), nowMs);
  const keys = (nowMs = 0) => {
    balancer.advance(nowMs);
    return balancer.status().map(({ stickyKeys }) => stickyKeys);
  };
  return { balancer, open, end, ask, keys };
}

describe('sticky', () => {
  it('keeps a key on the endpoint that last answered it, and not on one that was only tried', () => {
    const { open, end, ask } = setUp();
    expect([ask('k', 0, ['b']), ask('k'), ask('k')]).toEqual(['a', 'a', 'a']);
    end(open({ key: 'k', nowMs: 0, excluded: ['a'] }), 0, 'failure');
    expect([ask('k'), ask('k', 0, ['a']), ask('k'), ask('k')]).toEqual(['a', 'b', 'b', 'b']);
  });

  it('keeps the first requests of a key together, and forgets an endpoint that has only failed it', () => {
    const { open, end, keys } = setUp();
    const picks = [open({ key: 'k', nowMs: 0 }), open({ key: 'k', nowMs: 0 })];
    expect(new Set(picks.map((pick) => end(pick, 0, 'failure'))).size).toBe(1);
    expect(keys()).toEqual([0, 0]);
  });

  it('counts the idle time from the end of the last request, which does not move its key back', () => {
    const { balancer, open, end, ask, keys } = setUp();
    const stream = open({ key: 'k', nowMs: 0, excluded: ['b'] });
    balancer.answered(stream);
    expect(keys(500)).toEqual([1, 0]);
    ask('k', 500, ['a']);
    end(stream, 550);
    expect([keys(649), keys(650)]).toEqual([
      [0, 1],
      [0, 0],
    ]);
  });

  it('forgets the least recently used key beyond keysMax', () => {
    const { ask, keys } = setUp({ sticky: { idleMs: 100, keysMax: 2 } });
    for (const [key, other] of [
      ['x', 'b'],
      ['y', 'a'],
      ['x', 'b'],
      ['z', 'b'],
    ] as const)
      ask(key, 0, [other]);
    expect(keys()).toEqual([2, 0]);
  });

  it.each([[[{ id: 'b' }]], [[{ id: 'a', weight: 0 }, { id: 'b' }]]])(
    'moves keys for good after an update to %j',
    (set) => {
      const { balancer, ask } = setUp();
      ask('k', 0, ['b']);
      balancer.update(set);
      expect(ask('k')).toBe('b');
      balancer.update(endpoints);
      expect([ask('k'), ask('k')]).toEqual(['b', 'b']);
    },
  );
});

describe('drain', () => {
  it.each([RoundRobin, RingHash])(
    'keeps active keys for keepStickyMs, and moves them once: %o',
    (Strategy) => {
      const { balancer, ask } = setUp({ strategy: new Strategy() });
      ask('old', 0, ['b']);
      balancer.drain('a', 0, 150);
      balancer.update([...endpoints]);
      expect([...'uvwxyz'].map((key) => ask(key)).join('')).toBe('bbbbbb');
      expect(balancer.status()[0]?.reason).toBe(
        'Draining: has 0 in flight, and keeps 1 of its keys for up to 1 s.',
      );
      expect([ask('old', 90), ask('old', 149), balancer.drainState('a')]).toEqual(['a', 'a', 'draining']);
      expect([ask('old', 150), balancer.drainState('a')]).toEqual(['b', 'drained']);
      balancer.resume('a');
      expect([ask('old', 151), ask('old', 151), balancer.drainState('a')]).toEqual(['b', 'b', 'inUse']);
      expect(ask('new', 151, ['b'])).toBe('a');
    },
  );

  it('ends early when its keys are idle', () => {
    const { balancer, ask, keys } = setUp();
    ask('k', 0, ['b']);
    balancer.drain('a', 0, 1e6);
    expect([keys(100), balancer.drainState('a')]).toEqual([[0, 0], 'drained']);
  });

  it('waits for requests in flight, whose late answers bring no key back', () => {
    const { balancer, open, end } = setUp();
    const pick = open({ key: 'k', nowMs: 0, excluded: ['b'] });
    balancer.drain('a', 0, 0);
    balancer.answered(pick);
    expect(balancer.drainState('a')).toBe('draining');
    end(pick);
    expect(balancer.drainState('a')).toBe('drained');
  });

  it('covers all addresses of a name, and ends when the name leaves the set', () => {
    const addresses = ['1', '2'].map((id) => ({ id, hashedAs: { id: 'name', weight: 1 } }));
    const { balancer, ask } = setUp({ endpoints: addresses });
    balancer.drain('name', 0);
    expect(() => ask('k')).toThrow('drained');
    balancer.update([]);
    balancer.update(addresses);
    expect(balancer.drainState('name')).toBe('inUse');
  });

  it('refuses an unknown id, and keepStickyMs without sticky', () => {
    const { balancer } = setUp({ sticky: undefined });
    expect(() => balancer.drain('c', 0)).toThrow('id is "c"');
    expect(() => balancer.drain('a', 0, 5)).toThrow('set the option sticky');
  });
});

describe('the queue', () => {
  function setUpQueue(options: QueueOptions = { waitMs: 50 }) {
    const health = new EndpointHealth({ inFlightMax: 1 });
    const parts = setUp({ health });
    const queue = new RequestQueue(parts.balancer, options);
    const log: string[] = [];
    const picks = new Map<string, Pick>();
    const add = (key: string, excluded: string[] = [], nowMs = 0) => {
      const settle: Waiter<Endpoint>['settle'] = (result) => {
        if (typeof result !== 'string') picks.set(result.endpoint.id, result);
        log.push(`${key} ${typeof result === 'string' ? result : result.endpoint.id}`);
      };
      const waiter = { key, excluded, settle, fail: () => {} };
      queue.add(waiter, nowMs);
      return waiter;
    };
    const free = (id: string) => {
      parts.end(picks.get(id) as Pick);
      queue.serve(0);
    };
    add('onA', ['b']);
    add('onB', ['a']);
    log.length = 0;
    return { ...parts, health, queue, log, add, free };
  }

  it('serves in order, retries first, and skips those that have left', () => {
    const { queue, log, add, free } = setUpQueue();
    add('1');
    queue.remove(add('2'));
    add('3');
    add('retry', ['b']);
    for (const id of 'aaa') free(id);
    expect(log).toEqual(['retry a', '1 a', '3 a']);
  });

  it('makes one pick for all requests that wait for one endpoint, and none of them misses a change', () => {
    const { balancer, queue, log, add, free } = setUpQueue();
    free('b');
    for (let count = 0; count < 100; count++) add('onA');
    const pick = vi.spyOn(balancer, 'pick');
    queue.serve(49);
    expect([pick.mock.calls.length, log]).toEqual([1, []]);
    balancer.drain('a', 49, 0);
    queue.serve(49);
    expect(log).toEqual(['onA b']);
    queue.serve(50);
    expect([queue.length, log.length]).toEqual([0, 100]);
  });

  it('lets a key wait for its own endpoint without blocking others, and status() shows both', () => {
    const { balancer, log, add, free } = setUpQueue();
    add('onA');
    add('new');
    expect(balancer.status().map(({ queued }) => queued)).toEqual([2, 1]);
    expect(balancer.status()[0]?.reason).toMatch(/^Busy.* 2 in the queue/);
    for (const id of 'ba') free(id);
    expect(log).toEqual(['new b', 'onA a']);
  });

  it('refuses requests beyond lengthMax and after waitMs', () => {
    const { queue, log, add } = setUpQueue({ waitMs: 50, lengthMax: 2 });
    for (const [at, key] of [...'123'].entries()) add(key, [], at);
    expect(queue.dueInMs(10)).toBe(40);
    queue.serve(50);
    expect([log, queue.length]).toEqual([['3 queueFull', '1 waitedTooLong'], 1]);
  });

  it('waits for a healthy endpoint rather than use an unhealthy one, and no newcomer overtakes at a recovery', () => {
    const { health, log, add, free } = setUpQueue();
    health.mark('b', false);
    free('b');
    add('1');
    expect(log).toEqual([]);
    health.mark('b', true);
    add('2');
    expect(log).toEqual(['1 b']);
  });
});
