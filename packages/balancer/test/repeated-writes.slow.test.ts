/** The precautions that the manual's "Limits of retries" name against writes that are executed late or twice. */
import { deferred } from '@synod/core/toolkit';
import { describe, expect, it, onTestFinished } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { startServers, type TestServer } from './servers.js';

async function threeServers() {
  const servers = await startServers(3);
  onTestFinished(async () => {
    for (const server of servers) await server.stop();
  });
  return servers as readonly [TestServer, TestServer, TestServer];
}

const inOrder = (...servers: readonly TestServer[]) =>
  servers.map(({ url }, priority) => ({ url, priority }));

describe('a PUT with a version number in If-Match', () => {
  /** The database of all servers. */
  class Switch {
    value = 'off';
    version = 1;

    /** Compares and writes in one step. Returns the status. */
    put(value: string, ifMatch: unknown): number {
      if (ifMatch !== undefined && ifMatch !== `"${this.version}"`) return 412;
      this.value = value;
      this.version++;
      return 200;
    }
  }

  /** The first server stalls until `resume` is called. The answer of the second can be lost. */
  function open(losesAnswer: boolean) {
    const stored = new Switch();
    const attempts = { stalled: deferred<() => number>(), isAnswerLost: losesAnswer };
    const fetch: typeof globalThis.fetch = async (url, { body, headers, signal } = {}) => {
      const execute = () => stored.put(String(body), new Headers(headers).get('if-match') ?? undefined);
      if (String(url).includes('10.0.0.1') && body === 'on') {
        attempts.stalled.resolve(execute);
        await new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
      }
      const status = execute();
      if (!attempts.isAnswerLost) return new Response(null, { status });
      attempts.isAnswerLost = false;
      throw Object.assign(new Error('reset'), { code: 'ECONNRESET' });
    };
    const servers = [1, 2, 3].map((priority) => ({ url: `http://10.0.0.${priority}`, priority }));
    const client = balancedFetch(servers, { fetch, attemptTimeoutMs: 50 });
    const put = async (body: string) => {
      const headers = { 'if-match': `"${stored.version}"` };
      return (await client('/switch', { method: 'PUT', body, headers })).status;
    };
    return { stored, put, resume: async () => (await attempts.stalled.promise)() };
  }

  it.each([
    ['that is answered', false, 200],
    ['whose answer is lost', true, 412],
  ])('is not overwritten by a stalled earlier attempt, after a retry %s', async (_, losesAnswer, status) => {
    const { stored, put, resume } = open(losesAnswer);
    expect(await put('on')).toBe(status);
    expect(stored).toMatchObject({ value: 'on', version: 2 });
    expect(await put('off')).toBe(200);
    expect(await resume()).toBe(412);
    expect(stored).toMatchObject({ value: 'off', version: 3 });
  });
});

describe('a POST that is redirected to a dead server, with a fetch like node-fetch', () => {
  /** Ignores the dispatcher, and does not say which address has refused. */
  const vagueFetch: typeof fetch = (url, { method = 'GET', body = null, redirect = 'follow' } = {}) =>
    fetch(url, { method, body, redirect }).catch(({ cause }) => {
      throw Object.assign(new Error('the request failed'), { code: cause.code });
    });

  it.each([
    ['manual', 1],
    ['follow', 2],
  ] as const)(
    'with redirect: %s is executed %i times, after a refused connection',
    async (redirect, times) => {
      const [dead, redirecting, other] = await threeServers();
      await dead.stop();
      redirecting.handler = (_, response) => void response.writeHead(303, { location: dead.url }).end();
      const client = balancedFetch(inOrder(dead, redirecting, other), { fetch: vagueFetch });
      await client('/orders', { method: 'POST', body: 'one', redirect });
      expect([...redirecting.requests, ...other.requests]).toHaveLength(times);
    },
  );
});
