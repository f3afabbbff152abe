import { afterEach, describe, expect, it, vi } from 'vitest';
import { requestKey } from './gateway-requests.js';

function respondWith(status: number, document: unknown, headers: Readonly<Record<string, string>> = {}) {
  const fetchMock = vi.fn(
    async (_url: string, _init: RequestInit) => new Response(JSON.stringify(document), { status, headers }),
  );
  vi.stubGlobal('fetch', fetchMock);
  return fetchMock;
}

afterEach(() => {
  vi.unstubAllGlobals();
});

describe('requestKey', () => {
  it('returns value, revision and the node that responded', async () => {
    respondWith(200, { key: 'a', value: '1', revision: 9, modRevision: 7 }, { 'synod-node': 'n3' });
    const result = await requestKey({ operation: 'get', key: 'a' });
    expect(result).toMatchObject({ type: 'done', value: '1', revision: 9, modRevision: 7, node: 'n3' });
  });

  it('encodes the key as one path segment', async () => {
    const fetchMock = respondWith(200, { revision: 2 });
    await requestKey({ operation: 'put', key: 'a/b ü?', value: 'x' });
    expect(fetchMock.mock.calls[0]?.[0]).toBe('v1/kv/a%2Fb%20%C3%BC%3F');
    expect(fetchMock.mock.calls[0]?.[1]).toMatchObject({ method: 'PUT', body: 'x' });
  });

  it('refuses keys that a browser cannot send in a URL', async () => {
    const fetchMock = respondWith(200, {});
    for (const key of ['', '.', '..', '\ud800']) {
      expect(await requestKey({ operation: 'put', key, value: '' })).toMatchObject({
        type: 'problem',
        effect: 'none',
      });
    }
    expect(fetchMock).not.toHaveBeenCalled();
  });

  it('returns binary values in base64', async () => {
    respondWith(200, { keyBase64: 'YQ==', valueBase64: '/w==', revision: 3 });
    expect(await requestKey({ operation: 'get', key: 'a' })).toMatchObject({ value: 'base64 /w==' });
  });

  it('returns a missing key as a result, not as an error', async () => {
    respondWith(404, {
      error: { code: 'KEY_NOT_FOUND', message: 'there is no key a', effect: 'none', retryable: false },
    });
    expect(await requestKey({ operation: 'get', key: 'a' })).toMatchObject({ type: 'missing', key: 'a' });
  });

  it('returns the code and the effect of an error', async () => {
    respondWith(504, {
      error: { code: 'OUTCOME_UNKNOWN', message: 'sent', effect: 'unknown', retryable: false },
    });
    expect(await requestKey({ operation: 'put', key: 'a', value: '1' })).toMatchObject({
      type: 'problem',
      code: 'OUTCOME_UNKNOWN',
      effect: 'unknown',
    });
  });

  it('reports the effect of a write without a response as unknown', async () => {
    vi.stubGlobal('fetch', async () => {
      throw new TypeError('failed to fetch');
    });
    expect(await requestKey({ operation: 'delete', key: 'a' })).toMatchObject({
      code: 'GATEWAY_UNREACHABLE',
      effect: 'unknown',
    });
    expect(await requestKey({ operation: 'get', key: 'a' })).toMatchObject({
      code: 'GATEWAY_UNREACHABLE',
      effect: 'none',
    });
  });

  it('uses the status code for errors without a JSON document, for example from a proxy', async () => {
    vi.stubGlobal('fetch', async () => new Response('<h1>Bad Gateway</h1>', { status: 502 }));
    expect(await requestKey({ operation: 'put', key: 'a', value: '1' })).toMatchObject({
      code: 'HTTP_502',
      effect: 'unknown',
    });
  });
});
