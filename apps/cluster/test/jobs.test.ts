/** The command and the metric for jobs, against an embedded store. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { embed } from '@synod/etcd-server';
import { cleanUp, temporaryDirectory } from '@synod/testing/processes';
import { afterAll, expect, it } from 'vitest';
import { runSynod } from './cluster-process.js';

afterAll(cleanUp);

it('shows an overdue schedule, a share, and the holder and the waiter of an election', async () => {
  const root = await temporaryDirectory('jobs');
  const operatorToken = 'token-of-the-operators';
  await writeFile(join(root, 'token'), operatorToken, { mode: 0o600 });
  await using store = await embed({
    id: 'n1',
    directory: join(root, 'data'),
    serve: { port: 0, operatorToken },
  });
  const { client, endpoint = '' } = store;
  const options = { processName: 'web1', ttlMs: 600_000 };
  const job = await client.schedule('invoices', '@yearly', () => {}, options);
  const share = await client.share('mail/boxes', ['a/1', 'b'], () => {}, options);
  await using _ = await client.lock('poller', { value: 'first', ttlMs: 600_000 });
  void client.lead('poller', () => {}, { value: 'second' });
  await job.trigger();
  await expect.poll(async () => (await job.status()).lastRun && share.owned.length).toBe(2);
  await job.close();
  expect(await store.metrics()).toMatch(/^synod_schedule_overdue_seconds 0$/m);
  const records = client.keys<object>('synod/schedules/');
  await records.update('invoices', (record) => ({ ...record, nextAt: Date.now() - 1_000_000 }));
  await records.put('foreign', {});
  expect(await store.metrics()).toMatch(/^synod_schedule_overdue_seconds 1\d{3}\b/m);
  for (const target of [[endpoint], ['--endpoint', endpoint, '--token-file', join(root, 'token')]])
    expect((await runSynod(['jobs', ...target])).stdout).toMatch(
      /invoices .*OVERDUE.*succeeded on web1\n.*mail\/boxes +web1 +2 +a\/1, b\n.*waiting\n +poller +first +\d+ +second\n$/s,
    );
});
