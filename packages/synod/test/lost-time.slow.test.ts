/** A restored store does not know what happened after its backup. Locks and runs wait, and schedules do not repeat. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EngineKind } from '@synod/core';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { embed, restore } from '../src/index.js';

type Client = Awaited<ReturnType<typeof embed>>['client'];

/** Backs up a store after `prepare`, and restores it `laterMs` afterwards. `skip` moves the time of day forward. */
async function restoredStore(
  engine: EngineKind,
  laterMs = 0,
  prepare?: (client: Client) => Promise<unknown>,
) {
  const folder = await mkdtemp(join(tmpdir(), 'synod-lost-time-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const { now } = Date;
  let skippedMs = 0;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + skippedMs);
  onTestFinished(() => clock.mockRestore());
  const skip = (ms: number) => {
    skippedMs += ms;
  };
  const file = join(folder, 'backup');
  const old = await embed({ id: 'n1', directory: join(folder, 'old'), engine });
  await (prepare?.(old.client) ?? old.client.keys('').put('a', 1));
  await old.backup(file);
  await old.close();
  skip(laterMs);
  const restoredAtMs = Date.now();
  const { cluster } = await restore({ file, directory: join(folder, 'new'), ids: ['n1'] });
  const warnings: string[] = [];
  const client = { onWarning: ({ message }: Error) => void warnings.push(message) };
  const store = await embed({ id: 'n1', directory: join(folder, 'new', 'n1'), cluster, engine, client });
  onTestFinished(() => store.close());
  return { store, client: store.client, restoredAtMs, skip, warnings };
}

describe.each<EngineKind>(['raft', 'paxos'])('with %s', (engine) => {
  it('locks, elections, shares and runs wait for their TTL, and leases do not', async () => {
    const { client, restoredAtMs, skip, warnings } = await restoredStore(engine);
    await (await client.session({ ttlMs: 3_600_000 })).close();
    expect(warnings).toEqual([]);
    skip(restoredAtMs + 29_000 - Date.now());
    const options = { ttlMs: 30_000 };
    const times: number[] = [];
    const note = () => void times.push(Date.now());
    await Promise.all([
      client.withLock('lock', note, options),
      client.tryLock('try', options).then((lock) => lock && note()),
      client.lead('election', note, options),
      client.share('share', ['part'], note, options),
      client.schedule('yearly', '@yearly', note, options).then((schedule) => schedule.trigger()),
    ]);
    await vi.waitUntil(() => times.length === 5, 10_000);
    // Timers can fire slightly early.
    expect(Math.min(...times)).toBeGreaterThan(restoredAtMs + 29_990);
  });

  it('runs that may overlap do not wait', async () => {
    const { client, warnings } = await restoredStore(engine);
    const work = vi.fn();
    await (await client.schedule('yearly', '@yearly', work, { overlap: 'allowAll' })).trigger();
    await vi.waitUntil(() => work.mock.calls.length > 0, 10_000);
    expect(warnings).toEqual([]);
  });

  it('a lock with a short TTL waits too, and the diagnosis says why', async () => {
    const { store, client, restoredAtMs, skip, warnings } = await restoredStore(engine);
    skip(restoredAtMs + 3000 - Date.now());
    const stopping = new AbortController();
    const lock = client.lock('job', { ttlMs: 2000, signal: stopping.signal });
    const findings = async () => (await store.explain()).findings.map(({ code }) => code);
    await expect.poll(findings, { timeout: 6000 }).toContain('LOCK_DELAYED');
    expect(warnings).toEqual([expect.stringContaining('the lock "job" is delayed')]);
    stopping.abort();
    await expect(lock).rejects.toMatchObject({ code: 'ABORTED' });
    skip(10_000);
    expect(await client.tryLock('job')).toBeDefined();
  });

  it('an occurrence between the backup and the restore is missed, and can be triggered', async () => {
    const at = new Date(Date.now() + 3_600_000);
    const nightly = `${at.getUTCMinutes()} ${at.getUTCHours()} * * *`;
    const work = vi.fn();
    const schedule = (client: Client) => client.schedule('invoices', nightly, work, {});
    const { client, skip } = await restoredStore(engine, 3_700_000, schedule);
    // The runs of a daily job wait for five minutes after the restore.
    skip(300_000);
    const invoices = await schedule(client);
    const counts = async () => (await invoices.status()).counts;
    await expect.poll(counts, { timeout: 10_000 }).toMatchObject({ missed: 1, succeeded: 0 });
    await invoices.trigger();
    await expect.poll(counts, { timeout: 10_000 }).toMatchObject({ missed: 1, succeeded: 1 });
    expect(work).toHaveBeenCalledTimes(1);
  });
});

it('a restore with a fast clock delays locks only once', async () => {
  const { client, skip } = await restoredStore('raft', 3_600_000);
  skip(-3_600_000);
  await client.withLock('first', () => undefined, { timeoutMs: 20_000 });
  await client.withLock('second', () => undefined, { timeoutMs: 8000 });
}, 60_000);
