import { expect, it } from 'vitest';
import { BadUrls } from './bad-urls.js';

const get = (path: string) => ({ method: 'GET', path });
const bad = get('/bad');

/** Returns the records after server a has failed a URL at 1000 ms, and answered another at 2000 ms. */
function afterFailure(): BadUrls {
  const urls = new BadUrls();
  urls.failed('a', bad, 1000);
  urls.answered('a', get('/good'), 2000);
  return urls;
}

it('blames a URL only for 30 s after an answer of another server on which it had failed before', () => {
  const urls = afterFailure();
  expect(urls.failed('a', bad, 3000)).toBe(false);
  const timesMs = [3000, 31_999, 32_000, -30_000];
  expect(timesMs.map((nowMs) => urls.failed('b', bad, nowMs))).toEqual([true, true, false, false]);
  expect(urls.failed('a', bad, 4000)).toBe(false);
  expect(['a', 'b'].map((id) => urls.failed(id, get('/later'), 5000))).toEqual([false, false]);
});

it('blames a path with any query, but not with another method', () => {
  expect(afterFailure().failed('b', get('/bad?page=2'), 3000)).toBe(true);
  expect(afterFailure().failed('b', { ...bad, method: 'POST' }, 3000)).toBe(false);
});

it('forgets a URL that any server has answered', () => {
  const urls = afterFailure();
  urls.answered('c', bad, 2500);
  expect(urls.failed('b', bad, 3000)).toBe(false);
});

it('remembers only the URLs that have failed most recently', () => {
  const urls = afterFailure();
  const verdicts = [90, 90, 200].map((others, round) => {
    for (let at = 0; at < others; at++) urls.failed('b', get(`/${round}/${at}`), 3000);
    return urls.failed('b', bad, 3000);
  });
  expect(verdicts).toEqual([true, true, false]);
});

it.each([
  ['failures', (urls: BadUrls) => urls.answered('a', get('/good'), 2000)],
  ['answers', (urls: BadUrls) => urls.failed('a', bad, 1000)],
])('forgets the %s of a server that has left', (_, repeatOtherRecord) => {
  const urls = afterFailure();
  urls.keepOnly(new Set(['a', 'b']));
  expect(urls.failed('b', bad, 3000)).toBe(true);
  urls.keepOnly(new Set(['b']));
  repeatOtherRecord(urls);
  expect(urls.failed('b', bad, 3000)).toBe(false);
});
