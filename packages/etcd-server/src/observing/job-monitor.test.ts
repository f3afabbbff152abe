/** The monitor sees all locks and schedules of a large store, and reads only what changes. */

import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { formatMetrics } from '@synod/telemetry';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StoreHost } from '../host/store-host.js';
import { encodeTransaction } from '../kv/index.js';
import { JobMonitor } from './job-monitor.js';

const patience = { timeout: 20_000 };

async function start() {
  const network = new MemoryNetwork({ cluster: 'c', defer: setImmediate });
  const platform = memoryPlatform('n1', network, new MemoryNodeStorage('0'.repeat(32)));
  const host = new StoreHost({ id: 'n1', settings: parseSettings({}, 'store') });
  const { node, machine, server } = await host.open({ platform });
  onTestFinished(() => node.stop());
  const { kv, feed } = server.backend;
  const monitor = new JobMonitor(server.backend);
  let nowMs = 0;
  const write = async (transaction: Parameters<typeof encodeTransaction>[0]) => {
    await kv.write(() => encodeTransaction(transaction), {});
    await expect.poll(() => feed.isCurrent, patience).toBe(true);
  };
  return {
    ...{ monitor, machine, feed, write },
    grant: (id: number) =>
      kv.control(() => ({ type: 'grantLease', lease: { id: BigInt(id), ttlSeconds: 600 } })),
    put: (key: string, value = '', lease = 0n) => write({ success: [{ type: 'put', key, value, lease }] }),
    remove: (key: string) => write({ success: [{ type: 'deleteRange', key }] }),
    /** Returns what the monitor reports four seconds later. */
    sample: () => {
      const lines: string[] = [];
      nowMs += 4_000;
      monitor.sample({ add: (kind, describe) => lines.push(`${kind}: ${describe()}`) }, nowMs);
      return lines.join('\n');
    },
  };
}

function recordDueAt(nextAt: number, more = {}): string {
  const runs = {
    queued: [],
    running: [],
    recent: [],
    counts: { succeeded: 0, failed: 0, lost: 0, missed: 0 },
  };
  return JSON.stringify({ expression: '@daily', timeZone: 'UTC', doneThrough: 0, nextAt, ...runs, ...more });
}

/** The time limit of a write includes its wait for the others, so one burst would time out on a busy machine. */
async function inBatches(count: number, write: (at: number) => Promise<unknown>): Promise<void> {
  const left = Array.from({ length: count }, (_, at) => at);
  while (left.length > 0) await Promise.all(left.splice(0, 25).map(write));
}

test('finds one lock among 1,500 leases and the last of 300 schedules, and does not read them again', async () => {
  const { monitor, machine, grant, put, remove, sample } = await start();
  const tomorrow = recordDueAt(Date.now() + 86_400_000);
  await inBatches(1_500, (at) => grant(at + 1));
  await inBatches(299, (at) => put(`synod/schedules/${at}`, tomorrow));
  await put('synod/schedules/foreign', 'no record');
  await put('synod/schedules/last', recordDueAt(1_000));
  await put('orders/2', 'worker', 2n);
  monitor.followLock(Buffer.from('orders/2'), 1);
  await put('orders/1', '', 1n);
  await expect
    .poll(sample, patience)
    .toMatch(/lockHeld: "orders" has been held by worker.*\n.*"last" is .* overdue/);
  expect(monitor.scheduleMetrics(61_000).synod_schedule_overdue_seconds).toContainEqual(['last', 60]);

  const get = vi.spyOn(machine, 'get');
  const range = vi.spyOn(machine, 'range');
  await put('unrelated');
  await put('synod/schedules/last', tomorrow);
  await remove('orders/2');
  expect(sample()).toBe('');
  expect(get.mock.calls.map(([key]) => Buffer.from(key).toString())).toEqual([
    'synod/schedules/last',
    'orders/2',
  ]);
  expect(range).not.toHaveBeenCalled();
});

test('has metrics for each schedule, and beyond 1,000 for those with a problem', async () => {
  const { monitor, put, write } = await start();
  const after = (...outcomes: string[]) => ({
    recent: outcomes.map((outcome) => ({ scheduledAt: 0, outcome })),
  });
  const records = {
    failed: { succeededAt: 5000, ...after('missed', 'failed', 'succeeded') },
    lost: after('lost'),
    paused: { isPaused: true, nextAt: undefined, ...after('failed') },
    recovered: { succeededAt: 7000, ...after('missed', 'succeeded', 'failed') },
    removed: { isRemoved: true },
    triggered: { queued: [{ scheduledAt: 40_000, dueAt: 0, attempt: 1, isManual: true }] },
  };
  for (const [name, more] of Object.entries(records))
    await put(`synod/schedules/${name}`, recordDueAt(1e6, more));
  const series = async () =>
    (await formatMetrics(monitor.scheduleMetrics(100_000))).match(/^synod.* [1-9].*/gm)?.sort();
  const problems = [
    'synod_schedule_failing{schedule="failed"} 1',
    'synod_schedule_failing{schedule="lost"} 1',
    'synod_schedule_overdue_seconds{schedule="triggered"} 60',
  ];
  const others = [
    'synod_schedule_last_success_timestamp_seconds{schedule="failed"} 5',
    'synod_schedule_last_success_timestamp_seconds{schedule="recovered"} 7',
    'synod_schedule_paused{schedule="paused"} 1',
  ];
  await expect.poll(series, patience).toEqual([...problems, ...others].sort());
  expect(monitor.scheduleMetrics(0).synod_schedule_paused).toHaveLength(5);
  expect(monitor.scheduleMetrics(100_000, false)).toEqual({
    synod_schedule_overdue_seconds: [['', 60]],
    synod_schedule_failing: [['', true]],
  });

  const keys = Array.from({ length: 1_000 }, (_, at) => `synod/schedules/${at}`);
  await write({ success: keys.map((key) => ({ type: 'put', key, value: recordDueAt(1e6) })) });
  await put('synod/schedules/newest', recordDueAt(1e6, after('failed')));
  expect(monitor.scheduleMetrics(0).synod_schedule_paused).toHaveLength(1_000);
  expect(await series()).toEqual(
    expect.arrayContaining([...problems, 'synod_schedule_failing{schedule="newest"} 1']),
  );
});

test.each(['after', 'before'])(
  'reports waiters that keep giving up %s a sample, and then unsubscribes',
  async (when) => {
    const { monitor, feed, grant, put, remove, sample } = await start();
    const added = vi.spyOn(feed, 'add');
    const deleted = vi.spyOn(feed, 'delete');
    await Promise.all([1, 2].map(grant));
    await put('orders/1', '', 1n);
    const giveUp = async () => {
      await put('orders/2', '', 2n);
      monitor.followLock(Buffer.from('orders/2'), 1);
      if (when === 'after') sample();
      await remove('orders/2');
      return sample();
    };
    await expect.poll(giveUp, patience).toMatch(/lockHeld: .* others leave its queue/);
    await remove('orders/1');
    expect(sample()).toBe('');
    expect(added).toHaveBeenCalledOnce();
    expect(deleted).toHaveBeenCalledOnce();
  },
);

test('names all failing schedules, without what a schema has said about a value', async () => {
  const { put, sample } = await start();
  const error = 'the value of "a" is not valid: got hunter2';
  const recent = [{ scheduledAt: 0, process: 'web1', outcome: 'failed', endedAt: 0, error }];
  for (const name of ['mail', 'bills'])
    await put(`synod/schedules/${name}`, recordDueAt(2 * Date.now(), { recent }));
  await expect.poll(sample, patience).toMatch(/is not valid; the schedule .* is not valid$/);
});

test('reports the schedules that fail or are overdue, and no others', async () => {
  const { put, sample } = await start();
  const nowMs = Date.now();
  const now = vi.spyOn(Date, 'now').mockReturnValue(nowMs);
  onTestFinished(() => now.mockRestore());
  const run = { scheduledAt: 0, process: 'web1' };
  const after = (agoMs: number, ...outcomes: string[]) => ({
    recent: outcomes.map((outcome) => ({ ...run, outcome, endedAt: nowMs - agoMs, error: 'no server' })),
  });
  const records = {
    failed: after(15_000, 'missed', 'failed', 'succeeded'),
    often: after(0, ...Array(10).fill('failed')),
    missing: after(0, ...Array(10).fill('missed')),
    frequent: after(9_000, 'failed', 'missed', 'failed'),
    abandoned: { running: [{ ...run, id: 'gone' }] },
    paused: { isPaused: true, ...after(60_000, 'failed') },
    recovered: after(60_000, 'succeeded', 'failed', 'failed'),
    hung: { nextAt: 1_000, running: [{ ...run, id: 'alive' }] },
    skipping: { nextAt: 1_000, running: [{ ...run, id: 'alive', isSkipping: true }] },
  };
  const write = (name: string, more: object) => put(`synod/schedules/${name}`, recordDueAt(2 * nowMs, more));
  await put('synod/schedule-runs/alive');
  for (const [name, more] of Object.entries(records)) await write(name, more);
  const named = () =>
    sample()
      .split('\n')
      .map((line) =>
        line
          .match(/^\w+|(?<=")\w+(?=")/g)
          ?.sort()
          .join(' '),
      );
  const late = ['hung scheduleOverdue', 'scheduleSkips skipping'];
  await expect.poll(named, patience).toEqual(['failed missing often scheduleFailing', ...late]);
  expect(sample()).toContain('"failed" fails. Its last run in web1 failed: no server');

  // The first failures of a frequent job are no longer in its record.
  await write('frequent', after(-15_000, 'failed', 'missed', 'failed'));
  await write('failed', { succeededAt: nowMs, ...after(0, 'succeeded', 'failed') });
  now.mockReturnValue(nowMs + 15_000);
  expect(named()).toEqual(['abandoned frequent missing often scheduleFailing', ...late]);
});

test('reports a schedule that has run ahead, until the time has caught up', async () => {
  const { put, sample } = await start();
  const nowMs = Date.UTC(2030, 0, 1);
  const now = vi.spyOn(Date, 'now').mockReturnValue(nowMs);
  onTestFinished(() => now.mockRestore());
  const ahead = (ms: number, more = {}) =>
    recordDueAt(nowMs + ms + 5_000, { doneThrough: nowMs + ms, ...more });
  await put('synod/schedules/slightly', ahead(15_000));
  await put('synod/schedules/paused', ahead(600_000, { isPaused: true }));
  await put('synod/schedules/invoices', ahead(600_000));
  await expect
    .poll(sample, patience)
    .toMatch(
      /^scheduleAhead: the schedule "invoices" has run [^;]* until 2030-01-01T00:10:00.000Z has passed$/,
    );
  now.mockReturnValue(nowMs + 590_000);
  expect(sample()).not.toContain('invoices');
});
