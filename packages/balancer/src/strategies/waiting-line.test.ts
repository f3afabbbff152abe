import { expect, it } from 'vitest';
import { Balancer } from '../balancer.js';
import { LeastRequest } from './least-request.js';
import { RoundRobin } from './round-robin.js';

it('equally loaded endpoints of LeastRequest share a periodic load', () => {
  const endpoints = [{ id: 'a', weight: 2 }, { id: 'b' }, { id: 'c' }];
  const balancer = new Balancer({ strategy: new LeastRequest(), endpoints });
  for (let nowMs = 0; nowMs < 100; nowMs++)
    for (const pick of [balancer.pick({ nowMs }), balancer.pick({ nowMs })])
      if (pick.type === 'picked') balancer.done(pick, { result: 'success', nowMs });
  const [, b = 0, c = 0] = balancer.status().map(({ requests }) => requests.success);
  expect(Math.abs(b - c)).toBeLessThanOrEqual(1);
});

it('an endpoint that RoundRobin has passed over is picked as soon as it can be', () => {
  const balancer = new Balancer({
    strategy: new RoundRobin(),
    endpoints: [{ id: 'a' }, { id: 'b' }, { id: 'c' }],
  });
  const pick = (...excluded: string[]) => Object(balancer.pick({ nowMs: 0, excluded })).endpoint.id;
  for (let others = 2; others < 6; others++) {
    for (let count = 0; count < others; count++) pick('a');
    expect(pick()).toBe('a');
  }
});
