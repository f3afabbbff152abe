/** The command and the metric for jobs, against an embedded store. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { embed } from '@synod/etcd-server';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { runSynod } from './cluster-process.js';

afterAll(cleanUp);

/** Returns a store, and the arguments that reach it through etcd's API and through REST. */
async function start() {
  const root = await temporaryDirectory('jobs');
  const operatorToken = 'token-of-the-operators';
  await writeFile(join(root, 'token'), operatorToken, { mode: 0o600 });
  const serve = { port: 0, operatorToken };
  const store = await embed({ id: 'n1', directory: join(root, 'data'), serve, client: { onWarning() {} } });
  onTestFinished(() => store.close());
  const { endpoint = '' } = store;
  return {
    store,
    targets: { etcd: [endpoint], rest: ['--endpoint', endpoint, '--token-file', join(root, 'token')] },
  };
}

it('shows an overdue schedule, a share, and the holder and the waiter of an election', async () => {
  const { store, targets } = await start();
  const { client } = store;
  const options = { processName: 'web1', ttlMs: 600_000 };
  const job = await client.schedule('invoices', '@yearly', () => {}, options);
  const share = await client.share('mail/boxes', ['a/1', 'b'], () => {}, options);
  await using _ = await client.lock('poller', { value: 'first', ttlMs: 600_000 });
  void client.lead('poller', () => {}, { value: 'second' });
  await job.trigger();
  await expect.poll(async () => (await job.status()).lastRun && share.owned.length).toBe(2);
  await job.close();
  expect(await store.metrics()).toMatch(/^synod_schedule_overdue_seconds{schedule="invoices"} 0$/m);
  const records = client.keys<object>('synod/schedules/');
  await records.update('invoices', (record) => ({ ...record, nextAt: Date.now() - 1_000_000 }));
  await records.put('foreign', {});
  expect(await store.metrics()).toMatch(/^synod_schedule_overdue_seconds{schedule="invoices"} 1\d{3}\b/m);
  for (const target of Object.values(targets))
    expect((await runSynod(['jobs', ...target])).stdout).toMatch(
      /invoices .*OVERDUE.*succeeded on web1\n.*mail\/boxes +web1 +2 +a\/1, b\n.*waiting\n +poller +first +\d+ +second\n$/s,
    );
});

it.each(['etcd', 'rest'] as const)('pauses, runs, resumes and removes a schedule through %s', async (way) => {
  const { store, targets } = await start();
  const name = 'mail/in voices';
  const jobs = (...args: string[]) => runSynod(['jobs', ...args, ...targets[way]]);
  const status = () => store.client.schedules.status(name);
  await store.client.schedule(name, '@yearly', () => {});
  expect(await jobs('pause', name)).toMatchObject({ code: 0, stdout: `the schedule "${name}" is paused\n` });
  await jobs('run', name);
  await expect.poll(status).toMatchObject({ isPaused: true, lastRun: { isManual: true } });
  expect((await jobs()).stdout).toContain('PAUSED');
  await jobs('resume', name);
  expect(await status()).toMatchObject({ isPaused: false, nextRunAt: expect.any(Date) });
  await jobs('remove', name);
  expect((await jobs()).stdout).toContain('Schedules: none');
  expect(await jobs('run', 'other')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('"other" does not exist'),
  });
});
