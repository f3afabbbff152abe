/** HTTP requests on the port of a transport, which the user's code can answer. */
import { afterEach, expect, it } from 'vitest';
import { closeNodes, startNode, urlOf } from './test-node.js';

afterEach(closeNodes);

it('HTTP requests are answered by the function of the user, except those of pages', async () => {
  const node = await startNode('b', {
    onRequest: (request, response, certificateNames) => {
      response.end(`${request.method} ${request.url} ${certificateNames}`);
    },
  });
  const url = `${urlOf(node).replace('ws:', 'http:')}/join`;
  expect(await (await fetch(url, { method: 'POST' })).text()).toBe('POST /join undefined');
  const fromPage = await fetch(url, { method: 'POST', headers: { origin: 'https://example.org' } });
  expect(fromPage.status).toBe(403);
});

it('an HTTP request gets status 500 when the function of the user throws', async () => {
  const node = await startNode('b', {
    onRequest: () => {
      throw new Error('a bug');
    },
  });
  expect((await fetch(urlOf(node).replace('ws:', 'http:'))).status).toBe(500);
});
