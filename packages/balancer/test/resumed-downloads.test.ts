/** A download that undici resumes is one version of its file, or fails. */
import type { ServerResponse } from 'node:http';
import * as undici from 'undici';
import { describe, expect, it } from 'vitest';
import { intercept, passOn, retryAnything } from './intercepted.js';

describe('a download', () => {
  /**
   * Reads a file of three equal letters. Each response breaks off after one letter, and has the next version of the
   * file. Like many servers, these ignore `If-Match`.
   */
  async function download(
    { etags = [], status = 200, headers = {} }: { etags?: string[]; status?: number; headers?: object },
    interceptors: Parameters<typeof intercept>[1],
  ) {
    let unfinished: ServerResponse | undefined;
    let requests = 0;
    const { servers, balanced, dispatcher } = await intercept(undici, interceptors);
    for (const server of servers)
      server.handler = ({ headers: { range } }, response) => {
        const start = Number(/(\d)-\d?$/.exec(range ?? '0-')?.[1]);
        const etag = etags[requests] ?? etags[0];
        if (etag !== undefined) response.setHeader('etag', etag);
        if (range !== undefined) response.setHeader('content-range', `bytes ${start}-2/3`);
        response.writeHead(range === undefined ? status : 206, { 'content-length': 3 - start });
        response.write('abc'.charAt(requests++));
        if (start === 2) response.end();
        unfinished = start === 2 ? undefined : response;
      };
    const { body } = await undici.request('http://service/', { dispatcher, headers: headers as never });
    let text = '';
    try {
      for await (const letter of body) {
        text += String(letter);
        unfinished?.destroy();
      }
    } catch (error) {
      text += ` ${Object(error).code}`;
    }
    expect(balanced.balancer.status()).toMatchObject([{ inFlight: 0 }, { inFlight: 0 }]);
    return { text, requests: servers.map((server) => server.requests.length).sort() };
  }
  const retry = undici.interceptors.retry({ minTimeout: 1 });

  describe.each([
    ['the retries of undici', [retry]],
    ['another interceptor before the retries', [passOn, retry]],
    ['retries after any error', [retryAnything(undici)]],
  ])('and %s', (_name, interceptors) => {
    it.each([
      {},
      { etags: ['W/"1"'] },
      { etags: [''] },
      { etags: ['"1"'], status: 404 },
      { headers: { range: 'bytes=0-' } },
      { headers: { 'if-match': '*' } },
    ])('fails if the version cannot be checked: %j', async (options) => {
      const { text, requests } = await download(options, interceptors);
      expect(text).toMatch(/^a (UND_ERR_SOCKET|NOT_REPEATED)$/);
      expect(requests).toEqual([0, 1]);
    });

    it('continues on other servers with a strong ETag', async () => {
      expect(await download({ etags: ['"1"'] }, interceptors)).toEqual({ text: 'abc', requests: [1, 2] });
    });
  });

  it('fails if the strong ETag changes', async () => {
    expect((await download({ etags: ['"1"', '"2"', '"2"'] }, [retry])).text).toBe('a UND_ERR_REQ_RETRY');
  });
});
