/** Follows the recipes of the guides for the client, with clients that are cut off or lose an answer. */
import { readFileSync } from 'node:fs';
import type { Client, Lock } from '@synod/etcd-client';
import { expect, it, vi } from 'vitest';
import { everySecond, expireLeases, type Link, note, open, pass, sleep, starts } from './fake-time.js';

type Holder = Pick<Lock, 'guard' | 'token'>;

const losingAnAnswer = (): Link => ({ onWritten: () => true });

it('a repeated write is applied once, although its answer was lost and its key was deleted', async () => {
  const code = `${codeOf('docs/guide/client-manual.md', 'function enqueueOnce')} return enqueueOnce;`;
  const enqueueOnce = await evaluate(code, {});
  const jobs = open().keys('jobs/');
  await expect(enqueueOnce(open(losingAnAnswer()), '7', 'mail')).rejects.toMatchObject({ effect: 'unknown' });
  expect(await jobs.delete('7'), 'a worker takes the job').toBe(true);
  expect(await enqueueOnce(open(), '7', 'mail')).toMatchObject({ succeeded: false });
  expect(await jobs.get('7')).toBeUndefined();

  const attempts = await Promise.all([enqueueOnce(open(), '8', 'mail'), enqueueOnce(open(), '8', 'mail')]);
  expect(attempts.filter(({ succeeded }) => succeeded)).toHaveLength(1);
});

it('a key whose write lost its answer lasts as long as its session, which expires in a partition', async () => {
  const link = losingAnAnswer();
  const client = open(link);
  const session = await client.session();
  const write = () => client.txn({ write: [client.keys('online/').putting('ann', true, { session })] });
  await expect(write()).rejects.toMatchObject({ effect: 'unknown' });
  const online = open().keys('online/');
  await pass(30);
  expect([session.isAlive, (await online.get('ann'))?.value]).toEqual([true, true]);
  link.isCut = true;
  await pass(10);
  expect(session.isAlive).toBe(false);
  await expireLeases();
  link.isCut = false;
  await expect(write()).rejects.toMatchObject({ code: 'SESSION_LOST' });
  expect(await online.get('ann')).toBeUndefined();
});

it.each<[string, (client: Client, work: (holder: Holder) => Promise<unknown>) => Promise<unknown>]>([
  ['lock', (client, work) => client.withLock('job', work)],
  ['leader', (client, work) => client.lead('job', work)],
  ['run', (client, work) => client.schedule('job', everySecond, work)],
  ['part', (client, work) => client.share('job', ['a'], (_, holder) => work(holder))],
])('the guard and the token exclude the old holder of a %s, if the next loses an answer', async (_, hold) => {
  const holders: Holder[] = [];
  const work = (holder: Holder) => {
    holders.push(holder);
    return new Promise(() => {});
  };
  const link: Link = {};
  hold(open(link), work).catch(() => {});
  await pass(2);
  link.isCut = true;
  await expireLeases();
  hold(open(losingAnAnswer()), work).catch(() => {});
  await pass(5);
  const client = open();
  const writes = await Promise.all(holders.map(({ guard }) => client.txn({ when: [guard], write: [] })));
  expect(writes.map(({ succeeded }) => succeeded)).toEqual([false, true]);
  expect(holders[1]?.token).toBeGreaterThan(holders[0]?.token ?? Infinity);
});

it('saved progress never goes back after a pause, and a shutdown with a lost answer repeats no batch', async () => {
  const code = codeOf('docs/guide/leader-election.md', 'sendBatch');
  const sent: number[] = [];
  const start = (client: Client, seconds: number) => {
    const sendBatch = async (cursor: number) => {
      sent.push(cursor);
      await sleep(seconds);
      return cursor + 1;
    };
    evaluate(code, { client, sendBatch }).catch(() => {});
    return client;
  };
  const paused = start(open(), 5.5);
  await pass(1);
  await expireLeases();
  const link: Link = {};
  const next = start(open(link), 1);
  void paused.close();
  await pass(4.75);
  expect(await next.keys('cursors/').get('mailer'), 'after the pause').toMatchObject({ value: 4 });
  await pass(1.75);
  link.onWritten = () => true;
  start(open(), 1);
  await Promise.all([next.close(), pass(3)]);
  expect(sent).toEqual([0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

it('a job that stops early is retried for the same time, although the next claim loses its answer', async () => {
  const unsent = new Set([1, 2, 3]);
  const unsentInvoices = vi.fn((_: Date) => [...unsent]);
  const send = (invoice: number) => sleep(8).then(() => unsent.delete(invoice));
  const code = `${codeOf('docs/guide/cron-jobs.md', 'throwIfAborted')} return sendInvoices;`;
  const sendInvoices = await evaluate(code, { unsentInvoices, send });
  const options = { backoffLimit: 3, ttlMs: 10_000 };
  const link: Link = {};
  const first = await open(link).schedule('invoices', '1 0 0 * * *', sendInvoices, options);
  await pass(2);
  link.isCut = true;
  await pass(20);
  link.isCut = false;
  await Promise.all([first.close(), pass(3)]);
  const second = await open(losingAnAnswer()).schedule('invoices', '1 0 0 * * *', sendInvoices, options);
  await pass(30);
  const { recent } = await second.status();
  expect(recent.map(({ outcome }) => outcome)).toEqual(['succeeded', 'failed']);
  expect(unsent.size).toBe(0);
  expect(unsentInvoices.mock.calls).toEqual(recent.map(() => [recent[1]?.scheduledAt]));
});

it('an occurrence whose claim was given back runs after later ones', async () => {
  const link: Link = {};
  await open(link).schedule('job', everySecond, note);
  link.onWritten = () => {
    link.isCut = true;
    return true;
  };
  await pass(1.5);
  await expireLeases();
  await open().schedule('job', everySecond, note);
  await pass(2);
  link.isCut = false;
  await pass(5);
  expect(starts[0]).toBe(2);
  expect(starts.toSorted((left, right) => left - right)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
});

it('migrations that outlast the TTL are applied once, after an outage and a lost answer', async () => {
  const code = codeOf('docs/guide/locks.md', 'migrations');
  let applied = 0;
  const latest = async () => {
    if (applied > 0) return;
    await sleep(30);
    applied++;
  };
  const links: Link[] = [{ isCut: true }, { ...losingAnAnswer(), isCut: true }];
  const started = links.map((link) => evaluate(code, { client: open(link), db: { migrate: { latest } } }));
  await pass(25);
  for (const link of links) link.isCut = false;
  await Promise.all([...started, pass(70)]);
  expect(applied).toBe(1);
});

/** Returns the first JavaScript block of a page that contains a text. */
function codeOf(page: string, text: string): string {
  const markdown = readFileSync(new URL(`../../../${page}`, import.meta.url), 'utf8');
  const blocks = markdown.match(/(?<=^```js\n).*?(?=^```)/gms) ?? [];
  return blocks.find((code) => code.includes(text)) ?? expect.unreachable(`${page} has no ${text}`);
}

/** Runs code as the body of an async function that has the given variables. */
function evaluate(body: string, variables: Readonly<Record<string, unknown>>) {
  const run = new Function(...Object.keys(variables), `return (async () => {\n${body}\n})()`);
  return run(...Object.values(variables));
}
