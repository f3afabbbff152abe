import dns from 'node:dns';
import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { observedLookup, sharedLookup } from './shared-lookup.js';

const addresses = [
  { address: '10.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];
const running: { host: string; done: (error: Error | null, all?: object) => void }[] = [];
const runningNames = () => turn().then(() => running.map(({ host }) => host));
const lookUp = (host: string, all = false) =>
  new Promise((resolve) =>
    sharedLookup(host, { all }, (error, ...found) => resolve(error?.message ?? found)),
  );

/** Ends all running lookups, with an error if a code is given. */
async function answer(code?: string): Promise<void> {
  await turn();
  for (const { done } of running.splice(0)) {
    if (code === undefined) done(null, addresses);
    else done(Object.assign(new Error(code), { code }));
  }
  await turn();
}

function start(...hosts: string[]): void {
  for (const host of hosts) void lookUp(host);
}

beforeEach(() => {
  const record = (host: string, _: object, done: () => void) => running.push({ host, done });
  vi.spyOn(dns, 'lookup').mockImplementation(record as never);
});

afterEach(async () => {
  while (running.length > 0) await answer();
  vi.restoreAllMocks();
});

it('callers share a pending lookup, and neither an answer nor an error is cached', async () => {
  for (const code of [undefined, 'ENOTFOUND', 'EAI_AGAIN', undefined]) {
    const results = [lookUp('a'), lookUp('a', true)];
    expect(await runningNames()).toEqual(['a']);
    await answer(code);
    expect(await Promise.all(results)).toEqual(code ? [code, code] : [['10.0.0.1', 4], [addresses]]);
  }
});

it('names that timed out take turns until they answer, and other names do not wait', async () => {
  start('unknown');
  await answer('ENOTFOUND');
  start('a', 'b');
  await answer('EAI_AGAIN');
  start('a', 'b', 'b');
  expect(await runningNames()).toEqual(['a']);
  await answer('EAI_AGAIN');
  start('a', 'b', 'new', 'unknown');
  expect(await runningNames()).toEqual(['b', 'new', 'unknown']);
  await answer();
  start('b');
  expect(await runningNames()).toEqual(['a', 'b']);
});

it('only the last 1000 names that timed out are remembered', async () => {
  start(...Array.from({ length: 1001 }, (_, number) => `lost${number}`));
  await answer('EAI_AGAIN');
  start('lost1000');
  await turn();
  start('lost0', 'lost1');
  expect(await runningNames()).toEqual(['lost1000', 'lost0']);
});

it('a lookup that throws fails its callers, and can be repeated', async () => {
  vi.mocked(dns.lookup).mockImplementationOnce(() => {
    throw new Error('denied');
  });
  expect(await lookUp('a')).toBe('denied');
  start('a');
  expect(await runningNames()).toEqual(['a']);
});

it('an observed lookup names its host only while it is pending', async () => {
  const { lookup, pendingLookup } = observedLookup();
  lookup('a', {}, () => {});
  expect(pendingLookup()).toBe('a');
  await answer();
  expect(pendingLookup()).toBeUndefined();
});
