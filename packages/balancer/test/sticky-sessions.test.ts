/** `keyOf` gets the headers of a request in every form, so that a session stays on one server. */

import * as undici from 'undici';
import { Headers as UndiciHeaders, Request as UndiciRequest } from 'undici';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { balancedFetch, type KeyedRequest } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { Balancer, Maglev, PriorityTiers, Random, RingHash, type Strategy } from '../src/index.js';
import { strategies } from './every-strategy.js';
import { startServers, type TestServer } from './servers.js';

let servers: readonly TestServer[] = [];
const urls = () => servers.map(({ url }) => url);

beforeAll(async () => {
  servers = await startServers(3);
  for (const server of servers)
    server.handler = ({ headers }, response) =>
      void response.end(JSON.stringify([server.name, headers['x-user'] ?? null]));
});

afterAll(async () => {
  for (const server of servers) await server.stop();
});

/** Options that use the header `x-user` as the key, and the keys that were returned. */
function byUser() {
  const keys: (string | null)[] = [];
  const keyOf = ({ headers }: KeyedRequest) => {
    const key = headers.get('x-user');
    headers.set('x-user', 'changed'); // Must not reach the server.
    keys.push(key);
    return key;
  };
  return { keys, options: { strategy: new RingHash(), keyOf } };
}

/** Expects that `keyOf` and the server see the same value, and that one server gets all requests with a key. */
async function expectSticky(key: string | null, keys: unknown[], ask: () => Promise<unknown>): Promise<void> {
  const answers = await Promise.all(Array.from({ length: 8 }, ask));
  expect(keys).toEqual(Array(8).fill(key));
  expect(answers).toEqual(Array(8).fill([key === null ? expect.any(String) : Object(answers[0])[0], key]));
}

const pairs = (): [string, string][] => [['X-User', 'ada']];
/** Name of a form of headers, a function that creates them, and the value of `x-user`. */
type Form = readonly [string, () => unknown, string | null];
const sharedForms: readonly Form[] = [
  ['an object', () => ({ 'X-User': 'ada' }), 'ada'],
  ['a number', () => ({ 'x-user': 17 }), '17'],
  ['Headers', () => new Headers(pairs()), 'ada'],
  ['Headers of undici', () => new UndiciHeaders(pairs()), 'ada'],
  ['a Map', () => new Map(pairs()), 'ada'],
  ['an iterator', () => pairs().values(), 'ada'],
  ['no headers', () => undefined, null],
];

describe('balancedFetch', () => {
  it.each<Form>([...sharedForms, ['pairs', pairs, 'ada']])('takes %s', async (_, create, key) => {
    const { keys, options } = byUser();
    const client = balancedFetch(urls(), options);
    await expectSticky(key, keys, async () => (await client('/', { headers: create() as never })).json());
  });

  const url = 'http://service/';
  const post = { method: 'POST', body: 'text', headers: pairs() };
  it.each<[string, () => unknown, RequestInit | undefined, string | null]>([
    ['a Request', () => new Request(url, { headers: pairs() }), undefined, 'ada'],
    ['a Request with a body', () => new Request(url, post), undefined, 'ada'],
    ['a Request of undici', () => new UndiciRequest(url, post), undefined, 'ada'],
    ['a Request with replaced headers', () => new Request(url, post), { headers: { 'x-user': 'bo' } }, 'bo'],
    ['only a path', () => '/', undefined, null],
  ])('takes %s', async (_, create, init, key) => {
    const { keys, options } = byUser();
    const client = balancedFetch(urls(), options);
    await expectSticky(key, keys, async () => (await client(create() as never, init)).json());
  });
});

describe('the interceptor', () => {
  const { Agent, request } = undici;
  it.each<Form>([
    ...sharedForms,
    ['a list of names and values', () => ['accept', 'x-user', 'X-User', 'ada'], 'ada'],
    ['several values', () => ({ 'x-user': ['ada', 'bo'] }), 'ada, bo'],
    ['the value undefined', () => ({ 'x-user': undefined }), null],
    ['the value null', () => ({ 'x-user': null }), ''],
    ['null', () => null, null],
  ])('takes %s', async (_, create, key) => {
    const { keys, options } = byUser();
    const dispatcher = new Agent().compose(balance(urls(), options));
    const ask = () => request('http://service/', { dispatcher, headers: create() as never });
    await expectSticky(key, keys, async () => (await ask()).body.json());
    await dispatcher.destroy();
  });
});

it.each([balancedFetch, balance])('keyOf is refused unless the strategy uses keys: %o', (create) => {
  const open = (strategy?: Strategy) => () => create(urls(), { strategy, keyOf: ({ path }) => path });
  expect(open()).toThrow('pass strategy: new RingHash()');
  for (const [name, createStrategy] of Object.entries(strategies)) {
    const strategy = () => createStrategy(new Random(1));
    for (const each of [strategy(), new PriorityTiers({ strategy })])
      if (name === 'RingHash' || name === 'Maglev') expect(open(each)).not.toThrow();
      else expect(open(each)).toThrow('does not keep a key on one server');
  }
});

it.each([RingHash, Maglev])('status() says when requests have no key: %o', (Strategy) => {
  const balancer = new Balancer({ endpoints: [{ id: 'a' }], strategy: new Strategy() });
  const reasonAfter = (count: number, key?: string) => {
    for (let nowMs = 0; nowMs < count; nowMs++) balancer.pick({ nowMs, key });
    return balancer.status()[0]?.reason;
  };
  expect(reasonAfter(1)).toContain('had no key');
  expect(reasonAfter(1, 'ada')).toBe('Gets the requests for its keys.');
  expect(reasonAfter(19)).toBe('Gets the requests for its keys.');
  expect(reasonAfter(1)).toContain('had no key');
});
