/** Tests a URL that fails on every server, with retries and in virtual time. */
import { expect, it } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { AdaptiveRoundRobin, EndpointHealth, Random } from '../src/index.js';

const unavailable = () => new Response(null, { status: 503 });
const reset = () => Promise.reject({ code: 'ECONNRESET' });

function setUp(weights: readonly number[], fail: () => Response | Promise<Response>) {
  const state = { nowMs: 0, dead: '', ejected: new Set<string>() };
  const client = balancedFetch(
    weights.map((weight, at) => ({ id: `s${at}`, url: `http://s${at}`, weight })),
    {
      strategy: new AdaptiveRoundRobin({ random: new Random(1) }),
      health: new EndpointHealth({
        onEvent: (event) => event.type === 'ejected' && state.ejected.add(event.id),
      }),
      nowMs: () => state.nowMs,
      fetch: async (url) => {
        const { host, pathname, search } = new URL(String(url));
        state.nowMs += 20;
        return pathname === '/bad' || search === '?bad' || host === state.dead ? fail() : new Response();
      },
    },
  );
  async function send(badEvery: number, badUrl?: string): Promise<void> {
    for (let at = 0; at < 300; at++)
      await client(at % badEvery ? '/good' : (badUrl ?? `/bad?at=${at}`)).catch(() => {});
  }
  return { state, send };
}

it.each([
  [[1, 1], 2],
  [[1, 1, 1], 3],
  [[1, 30], 5],
])('ejects none of the servers %j if one of %i requests is bad', async (weights, badEvery) => {
  for (const fail of [unavailable, reset]) {
    const { state, send } = setUp(weights, fail);
    await send(badEvery);
    expect([...state.ejected]).toEqual([]);
  }
});

it('ejects no server if only one query of a path is bad', async () => {
  const { state, send } = setUp([1, 30], unavailable);
  await send(5, '/good?bad');
  expect([...state.ejected]).toEqual([]);
});

it('still ejects a server that fails other URLs too', async () => {
  const { state, send } = setUp([1, 1, 1], reset);
  await send(3);
  state.dead = 's1';
  await send(3);
  expect([...state.ejected]).toEqual(['s1']);
});

it('counts the failures again when nothing else has been answered for long', async () => {
  const { state, send } = setUp([1, 1, 1], unavailable);
  await send(3);
  state.nowMs += 60_000;
  await send(1);
  expect(state.ejected.size).toBe(3);
});
