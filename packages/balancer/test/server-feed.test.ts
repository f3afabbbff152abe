/** `balancedFetch` with a source of server sets. */
import { PassThrough } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';

afterEach(() => void vi.useRealTimers());

function following(options?: BalancedFetchOptions) {
  const source = new PassThrough({ objectMode: true });
  const errors: unknown[] = [];
  const get = balancedFetch(source, {
    fetch: async (url) => new Response(new URL(String(url)).host),
    onSourceError: (error) => errors.push(error),
    ...options,
  });
  return { source, errors, get, ask: async () => await (await get('/')).text() };
}

it('waits for the first set, and keeps the last valid one when the source fails', async () => {
  const { source, errors, ask } = following();
  const first = ask();
  source.write(['http://a']);
  expect(await first).toBe('a');
  source.write(['not a URL']);
  source.write([{ url: 'http://b', address: 'b:80', metadata: {} }]);
  await expect.poll(ask).toBe('b');
  source.destroy(new Error('gone'));
  await expect.poll(() => errors).toMatchObject([{ code: 'INVALID_ARGUMENT' }, { message: 'gone' }]);
  expect(await ask()).toBe('b');
});

it('ends the wait for the first set by the signal, after ten seconds, or with the error of the source', async () => {
  const { source, get, ask } = following();
  await expect(get('/', { signal: AbortSignal.timeout(1) })).rejects.toMatchObject({ name: 'TimeoutError' });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const late = ask().catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await late).toMatchObject({ code: 'NO_SERVER', retryable: true });
  source.destroy(new Error('denied'));
  await expect(ask()).rejects.toThrow('denied');
});

it('update supplies the first set, while the source is silent or after it has failed', async () => {
  const failed = following();
  failed.source.destroy(new Error('denied'));
  await expect(failed.ask()).rejects.toThrow('denied');
  failed.get.update(['http://fallback']);
  expect(await failed.ask()).toBe('fallback');

  const silent = following();
  const waiting = silent.ask();
  silent.get.update(['http://fallback']);
  expect(await waiting).toBe('fallback');
});

it.each([
  ['fails', new Error('no such file')],
  ['is closed', undefined],
])('an upload whose stream %s during the wait rejects, and is not left in flight', async (_, cause) => {
  const { source, get } = following();
  const body = new PassThrough();
  const outcome = get('/', { method: 'PUT', body, duplex: 'half' });
  await new Promise((resolve) => body.destroy(cause).on('close', resolve));
  source.write(['http://a']);
  await expect(outcome).rejects.toMatchObject({ name: 'TypeError', ...(cause && { cause }) });
  expect(get.balancer.status()).toMatchObject([{ inFlight: 0 }]);
});

it('does not wait for the first set if the request is aborted already', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const failed = vi.fn();
  following()
    .get('/', { signal: AbortSignal.abort('stop') })
    .catch(failed);
  await vi.advanceTimersByTimeAsync(1);
  expect(failed).toHaveBeenCalledWith('stop');
});

it('an abort during the wait for the first set ends a Request, and cancels a streamed body', async () => {
  const { get } = following();
  const caller = new AbortController();
  const { signal } = caller;
  const cancel = vi.fn();
  const request = new Request('http://a/', { signal });
  const upload: RequestInit = { method: 'PUT', body: new ReadableStream({ cancel }), duplex: 'half', signal };
  const outcomes = Promise.allSettled([get(request), get('/', upload)]);
  caller.abort('stop');
  expect(await outcomes).toMatchObject([{ reason: 'stop' }, { reason: 'stop' }]);
  expect(cancel).toHaveBeenCalledExactlyOnceWith('stop');
});

it.each([{}, { healthCheck: { path: '/health' } }])(
  'stops following when it is closed, with %j',
  async (options) => {
    const { source, get, ask } = following(options);
    source.write(['http://a']);
    await ask();
    get.close();
    source.write(['http://b']);
    await expect.poll(() => source.destroyed).toBe(true);
    expect(await ask()).toBe('a');
  },
);

it('stops following at the end of a block with await using', async () => {
  const source = new PassThrough({ objectMode: true });
  {
    await using _client = balancedFetch(source);
  }
  source.write(['http://a']);
  await expect.poll(() => source.destroyed).toBe(true);
});

it('warns about a listener that throws, and keeps following', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const source = new PassThrough({ objectMode: true });
  const get = balancedFetch(source, { onSourceError: () => expect.fail('a mistake') });
  source.write(['not a URL']);
  source.write(['http://a']);
  await expect.poll(() => get.balancer.status()).toHaveLength(1);
  expect(warn).toHaveBeenCalledWith(
    expect.stringContaining('onSourceError of balancedFetch threw'),
    expect.anything(),
  );
});
