import * as http from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RestClient } from './rest-client.js';

type Answer = (response: http.ServerResponse) => void;

const unreachable = 'http://127.0.0.1:1';
const value = Buffer.from('a');
const succeeds: Answer = (response) => response.end(JSON.stringify({ revision: 2, valueBase64: '' }));
const disconnects: Answer = (response) => response.destroy();

function refuses(status: number, code: string, effect = 'none'): Answer {
  const error = { code, message: `it says ${code}`, effect, retryable: status >= 500 };
  return (response) => response.writeHead(status).end(JSON.stringify({ error }));
}

/** Returns a client of an unreachable URL and of one server for each answer, and the numbers of their requests. */
async function clientOf(...answers: readonly Answer[]) {
  const requests = answers.map(() => 0);
  const urls = [];
  for (const [at, answer] of answers.entries()) {
    const server = http.createServer((_, response) => {
      requests[at] = (requests[at] ?? 0) + 1;
      answer(response);
    });
    onTestFinished(() => void server.close());
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    urls.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  }
  const client = new RestClient([unreachable, ...urls]);
  onTestFinished(() => client.close());
  return { client, urls, requests };
}

describe('a client of several endpoints', () => {
  it('passes over those that are unreachable or not ready, and stays with the one that has answered', async () => {
    const { client, urls, requests } = await clientOf(refuses(503, 'STARTING'), succeeds, succeeds);
    await client.put('a', value);
    await client.put('a', value);
    expect([client.url, requests]).toEqual([urls[1], [1, 2, 0]]);
  });

  it.each([
    ['a lost connection', disconnects],
    ['a timeout', refuses(504, 'OUTCOME_UNKNOWN', 'unknown')],
    ['the error page of a proxy', (response) => response.writeHead(502).end('Bad Gateway')],
  ] satisfies [string, Answer][])('repeats a read after %s, but never a write', async (_, answer) => {
    const { client, requests } = await clientOf(answer, succeeds);
    await expect(client.put('a', value)).rejects.toMatchObject({ effect: 'unknown' });
    expect(requests).toEqual([1, 0]);
    await client.get('a', 'linearizable');
    expect(requests).toEqual([2, 1]);
  });

  it('accepts a final answer', async () => {
    const { client, requests } = await clientOf(refuses(404, 'KEY_NOT_FOUND'), succeeds);
    await expect(client.get('a', 'stale')).rejects.toMatchObject({ code: 'KEY_NOT_FOUND' });
    expect(requests).toEqual([1, 0]);
  });

  it('downloads from the first that is ready', async () => {
    const { client } = await clientOf(refuses(503, 'NOT_READY'), (response) => response.end('bytes'));
    expect(String(await buffer(client.download('/v1/backup')))).toBe('bytes');
  });

  it('names each with its reason if all fail', async () => {
    const { client, urls } = await clientOf(refuses(503, 'NO_LEADER'), refuses(503, 'STARTING'));
    await expect(client.put('a', value)).rejects.toMatchObject({
      code: 'NO_LEADER',
      effect: 'none',
      message: [
        'all 3 endpoints failed:',
        `no response from ${unreachable}: connect ECONNREFUSED 127.0.0.1:1`,
        `NO_LEADER from ${urls[0]}: it says NO_LEADER`,
        `STARTING from ${urls[1]}: it says STARTING`,
      ].join('\n  '),
    });
  });
});

describe('a client with a user', () => {
  const issuesToken: Answer = (response) => response.end(JSON.stringify({ token: 'valid' }));

  function refusesAsEtcd(status: number, text: string): Answer {
    return (response) => response.writeHead(status).end(JSON.stringify({ message: `etcdserver: ${text}` }));
  }

  /** Returns a server that needs a token, and answers logins with `login`. */
  function withLogin(login: Answer, answer = succeeds): Answer {
    return (response) => {
      const { url, headers } = response.req;
      if (url === '/v3/auth/authenticate') login(response);
      else if (headers['grpc-metadata-token'] === 'valid') answer(response);
      else refuses(401, 'LOGIN_REQUIRED')(response);
    };
  }

  function putAsUser(urls: readonly string[]) {
    const client = new RestClient(urls, 60_000, {}, 'root:secret');
    return client.put('a', value).finally(() => client.close());
  }

  it.each([
    ['NO_LEADER', 'no leader', refusesAsEtcd(503, 'request timed out')],
    ['NOT_READY', 'corrupt cluster', refusesAsEtcd(500, 'corrupt cluster')],
    ['NOT_READY', 'status 502', (response) => response.writeHead(502).end('Bad Gateway')],
    ['STARTING', 'it says STARTING', refuses(503, 'STARTING')],
    ['NODE_UNREACHABLE', 'socket hang up', disconnects],
    ['NODE_UNREACHABLE', 'gateway got no response', refuses(504, 'OUTCOME_UNKNOWN', 'unknown')],
  ] satisfies [string, string, Answer][])(
    'reports a failed login as %s (%s), and fails over',
    async (code, reason, login) => {
      const { urls } = await clientOf(withLogin(login), withLogin(issuesToken));
      const message = expect.stringContaining(reason);
      await expect(putAsUser(urls.slice(0, 1))).rejects.toMatchObject({ code, message, effect: 'none' });
      await putAsUser(urls);
    },
  );

  it('does not try a wrong password at the next endpoint', async () => {
    const { urls, requests } = await clientOf(
      withLogin(refusesAsEtcd(400, 'authentication failed')),
      succeeds,
    );
    await expect(putAsUser(urls)).rejects.toMatchObject({ code: 'UNAUTHORIZED' });
    expect(requests).toEqual([2, 0]);
  });

  it('logs in again when its token has expired', async () => {
    const answers = [succeeds, refuses(401, 'UNAUTHORIZED'), succeeds];
    const { urls, requests } = await clientOf(
      withLogin(issuesToken, (response) => answers.shift()?.(response)),
    );
    const client = new RestClient(urls, 60_000, {}, 'root:secret');
    onTestFinished(() => client.close());
    await client.put('a', value);
    await client.put('a', value);
    expect(requests).toEqual([6]);
  });
});
