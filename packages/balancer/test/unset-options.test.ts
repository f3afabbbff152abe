/** An option that is `undefined` has its default, and `false` switches it off. */
import { expect, it } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { settleHealth } from '../src/health/health-settings.js';
import { Balancer, type BalancerOptions, EndpointHealth, RoundRobin } from '../src/index.js';

type Unset = undefined | false;

function requestsToDeadEndpoint(health: BalancerOptions['health']): number {
  const endpoints = [{ id: 'alive' }, { id: 'dead', weight: undefined, priority: undefined }];
  const balancer = new Balancer({ endpoints, strategy: new RoundRobin(), health });
  let count = 0;
  for (let nowMs = 0; nowMs < 100; nowMs++) {
    const pick = balancer.pick({ nowMs });
    if (pick.type === 'none') expect.fail(pick.reason);
    const isDead = pick.endpoint.id === 'dead';
    if (isDead) count++;
    balancer.done(pick, { result: isDead ? 'failure' : 'success', nowMs });
  }
  return count;
}

it.each([
  ['health', (health: Unset) => health],
  ['ejection', (ejection: Unset) => new EndpointHealth({ ejection })],
  [
    'consecutiveFailures',
    (consecutiveFailures: Unset) => new EndpointHealth({ ejection: { consecutiveFailures } }),
  ],
])('a dead endpoint is ejected unless %s is false', (_, healthWith) => {
  expect(requestsToDeadEndpoint(healthWith(undefined))).toBe(5);
  expect(requestsToDeadEndpoint(healthWith(false))).toBe(50);
});

it('trial requests and the rule of the success rate apply unless they are false', () => {
  const settingsWith = (value: Unset) =>
    settleHealth({ trialRequests: value, ejection: { successRate: value } });
  expect(settingsWith(undefined)).toEqual(settleHealth({}));
  expect(settingsWith(false)).toMatchObject({
    trialRequests: undefined,
    ejection: { successRate: undefined },
  });
});

it('balancedFetch without health keeps using a failing server, and retries its requests', async () => {
  let failures = 0;
  const get = balancedFetch(['http://alive', 'http://dead'], {
    health: false,
    strategy: new RoundRobin(),
    fetch: async (url) => {
      const isDead = String(url).includes('dead');
      if (isDead) failures++;
      return new Response(null, { status: isDead ? 503 : 200 });
    },
  });
  for (let request = 0; request < 20; request++) expect((await get('/')).status).toBe(200);
  expect(failures).toBeGreaterThanOrEqual(10);
});
