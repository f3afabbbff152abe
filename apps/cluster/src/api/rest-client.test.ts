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
