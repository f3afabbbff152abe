/** The life of a run: how closing, its time limit and its lease end it, how problems are reported, and changes by name. */
import { once } from 'node:events';
import type { CloseOptions, ScheduledRun, ScheduleOptions } from '@synod/etcd-client';
import { Connection, createClient } from '@synod/etcd-client/internal';
import { finishSteps } from '@synod/node/internal/tasks';
import { expect, it, vi } from 'vitest';
import { JobMonitor } from '../src/observing/job-monitor.js';
import { readJobs } from '../src/rest/job-queries.js';
import { type EtcdNode, storeOf } from '../src/start-etcd.js';
import {
  channelOf,
  clients,
  etcd,
  everySecond,
  expireLeases,
  type Link,
  note,
  open,
  pass,
  sleep,
  startMs,
  starts,
  warnings,
} from './fake-time.js';

const untilAborted = ({ signal }: Pick<ScheduledRun, 'signal'>) => once(signal, 'abort');

/** Starts one run of a rare job. */
async function startRun(work: (run: ScheduledRun) => unknown, options = {}, client = open()) {
  const schedule = await client.schedule('job', '@yearly', work, options);
  await schedule.trigger();
  await pass(0.1);
  return { client, schedule };
}

/** Reads the status as a process that starts later. */
async function laterStatus() {
  return await (await open().schedule('job', '@yearly', note)).status();
}

function abortedAfter(seconds: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 1000 * seconds);
  return controller.signal;
}

for (const closed of ['client', 'schedule'] as const) {
  it.each([undefined, { timeoutMs: 25_000 }])(
    `close(%o) of the ${closed} lets a run finish`,
    async (limits) => {
      const held: boolean[] = [];
      const started = await startRun((run) => sleep(8).then(() => held.push(run.isHeld)));
      await Promise.all([started[closed].close(limits), pass(9)]);
      expect([held, (await laterStatus()).lastRun?.outcome, warnings]).toEqual([[true], 'succeeded', []]);
    },
  );

  it.each<[string, () => CloseOptions, number]>([
    ['60 s', () => ({ timeoutMs: 60_000 }), 55_000],
    ['10 s', () => ({ timeoutMs: 10_000 }), 8000],
    ['1 s', () => ({ timeoutMs: 1000 }), 500],
    ['a signal', () => ({ signal: abortedAfter(3) }), 3000],
  ])(
    `a run that the ${closed} stops for a limit of %s has failed, and is retried`,
    async (_, limits, expectedMs) => {
      let toldAtMs = 0;
      const work = async (run: ScheduledRun) => {
        await untilAborted(run);
        toldAtMs = Date.now();
      };
      const started = await startRun(work, { backoffLimit: 1 });
      const closedAtMs = Date.now();
      await Promise.all([started[closed].close(limits()), pass(70)]);
      expect(toldAtMs - closedAtMs).toBe(expectedMs);
      expect(warnings).toEqual([
        expect.stringMatching(/"job" .* has failed: it was told to stop, because .*close/),
      ]);
      const later = await open().schedule('job', '@yearly', note);
      await pass(1);
      expect((await later.status()).recent).toMatchObject([
        { outcome: 'succeeded', attempt: 2 },
        { outcome: 'failed' },
      ]);
    },
  );
}

it('closing a store in memory stops the runs of its client, without a timer', async () => {
  using printed = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await startRun(untilAborted, {}, etcd.client);
  await etcd.close();
  expect(printed.mock.calls).toMatchObject([[expect.stringContaining('told to stop'), {}]]);
});

it('a run can take and keep locks while its client closes, but nothing else waits for it', async () => {
  const client = open();
  const held: boolean[] = [];
  const step = () => client.withLock('step', (lock) => sleep(2).then(() => held.push(lock.isHeld)));
  const leading = vi.fn();
  void client.lead('chief', untilAborted).then(leading);
  const registration = await client.register('api', { address: 'a:1' });
  const share = await client.share('parts', ['a'], () => {});
  const session = await client.session();
  await startRun(() => step().then(step), {}, client);
  const closed = client.close();
  await pass(1);
  expect([leading.mock.calls.length, registration.isListed, share.owned]).toEqual([1, false, []]);
  await Promise.all([closed, pass(4)]);
  expect([held, session.isAlive]).toEqual([[true, true], false]);
  expect((await laterStatus()).lastRun?.outcome).toBe('succeeded');
});

it('a run that finishes during an outage succeeds, also if its lease is lost and its client closes', async () => {
  const link: Link = {};
  const { client } = await startRun(() => sleep(12), { ttlMs: 10_000 }, open(link));
  link.isCut = true;
  const closed = client.close({ timeoutMs: 25_000 });
  await pass(17);
  link.isCut = false;
  await Promise.all([closed, pass(3)]);
  expect(warnings).toContainEqual(expect.stringContaining('is lost'));
  expect((await laterStatus()).lastRun?.outcome).toBe('succeeded');
});

it.each<[string, (run: ScheduledRun) => unknown, number, RegExp]>([
  ['returns', untilAborted, 3, /within 3000 ms$/],
  ['throws', (run) => untilAborted(run).then(() => run.signal.throwIfAborted()), 3, /within 3000 ms$/],
  ['hangs', () => new Promise(() => {}), 13, /within 3000 ms. It ignores its signal/],
])('a run that %s at its time limit has failed, and later ones start', async (_, first, seconds, error) => {
  const work = (run: ScheduledRun) => note(run) === 1 && first(run);
  const job = await open().schedule('job', everySecond, work, { runTimeoutMs: 3000, overlap: 'skip' });
  await pass(seconds + 0.9);
  expect(starts).toEqual([1]);
  await pass(1.2);
  expect(starts).toEqual([1, seconds + 2]);
  expect((await job.status()).recent.at(-1)).toMatchObject({
    outcome: 'failed',
    error: expect.stringMatching(error),
  });
  expect(warnings).toContainEqual(expect.stringMatching(error));
});

it('the guard of a run that is given up fails from then on, also if its lease cannot be revoked', async () => {
  const link: Link = {};
  const hang = vi.fn((_: ScheduledRun) => new Promise(() => {}));
  await startRun(hang, { runTimeoutMs: 1000 }, open(link));
  link.onWritten = () => {
    link.isCut = true;
    return false;
  };
  await pass(12);
  const admin = open();
  const when = hang.mock.calls.map(([{ guard }]) => guard);
  expect((await admin.schedules.status('job'))?.running).toEqual([]);
  expect(await admin.txn({ when, write: [admin.keys('').putting('a', 1)] })).toMatchObject({
    succeeded: false,
  });
  expect(warnings).not.toContainEqual(expect.stringContaining('is lost'));
});

it('each attempt that fails causes a warning, also with the same error', async () => {
  await startRun(() => Promise.reject(new Error('no database')), { backoffLimit: 2 });
  await pass(31);
  expect(warnings).toEqual(
    [/^the run/, /^attempt 2 of the run/, /^attempt 3 of the run/].map((text) => expect.stringMatching(text)),
  );
});

it.each([
  [everySecond, undefined, 10],
  ['* * * * *', undefined, 60],
  ['0 3 * * *', undefined, 300],
  ['0 3 * * *', 4000, 4],
])('a run of "%s" with ttlMs %s has a lease of %i s', async (expression, ttlMs, seconds) => {
  const job = await open().schedule('job', expression, () => sleep(0.5), { ttlMs });
  await job.trigger();
  await pass(0.1);
  const admin = new Connection([channelOf({})]);
  const [lease] = (await admin.call('LeaseLeases', {})).leases;
  expect((await admin.call('LeaseTimeToLive', { ID: lease?.ID ?? 0n })).grantedTTL).toBe(seconds);
});

it('the default warning of a failed run, leader or part has the stack and the causes, but no other fields', async () => {
  using printed = vi.spyOn(process, 'emitWarning').mockReturnValue();
  function loadCustomers(): never {
    const cause = new AggregateError([new Error('certificate has expired')]);
    const error = Object.assign(new Error('fetch failed', { cause }), { authorization: 'secret' });
    cause.cause = error;
    throw error;
  }
  const client = createClient([channelOf({})]);
  clients.push(client);
  void client.lead('chief', loadCustomers);
  await client.share('parts', ['a'], loadCustomers);
  await startRun(loadCustomers, {}, client);
  const detail = expect.stringMatching(
    /^Error: fetch failed.*loadCustomers.*Caused by: Error: certificate has/s,
  );
  expect(printed.mock.calls).toMatchObject(
    Array(3).fill([expect.stringContaining('has failed'), { detail }]),
  );
  expect(JSON.stringify(printed.mock.calls)).not.toContain('secret');
});

it.each<[string, ScheduleOptions, number]>([
  [everySecond, {}, 1],
  [everySecond, { overlap: 'skip' }, 1],
  [everySecond, { overlap: 'allowAll' }, 0],
  ['@yearly', {}, 0],
])(
  'a long run of "%s" with %o causes %i warnings that it holds up later ones',
  async (expression, options, count) => {
    const job = await open().schedule('job', expression, untilAborted, {
      processName: 'web1',
      ...options,
    });
    await job.trigger();
    await pass(10.5);
    expect(warnings).toEqual([]);
    await pass(15);
    expect(warnings).toEqual(Array(count).fill(expect.stringMatching(/"job" .* holds up later ones.* web1/)));
  },
);

it.each([[[4]], [[0.1, 5]]])(
  'runs of %j seconds that keep falling behind cause one warning',
  async (seconds) => {
    await open().schedule('job', everySecond, (run) => sleep(seconds[note(run) % seconds.length] ?? 0));
    await pass(12);
    expect(warnings).toEqual([]);
    await pass(25);
    expect(warnings).toEqual([expect.stringMatching(/"job" keeps falling behind, and is 1\d s late/)]);
  },
);

it('runs that catch up after a downtime cause no warning', async () => {
  const first = await open().schedule('job', everySecond, note);
  await pass(2.5);
  await Promise.all([first.close(), pass(15)]);
  await open().schedule('job', everySecond, (run) => sleep(0.5).then(() => note(run)));
  await pass(5.1);
  expect([starts.length, warnings]).toEqual([12, []]);
});

it('a run whose lease has expired is shown as lost, although no process has recorded that', async () => {
  const link: Link = {};
  await startRun(() => new Promise(() => {}), { processName: 'web1' }, open(link));
  const { schedules } = open();
  const store = storeOf(etcd.nodes[0] as EtcdNode) ?? expect.unreachable();
  const monitor = new JobMonitor(store.server.backend);
  await monitor.loadSchedules();
  const expectShown = async (running: object[], lost: number) => {
    const expected = {
      running,
      counts: { lost },
      recent: Array(lost).fill({ outcome: 'lost', process: 'web1' }),
    };
    expect(await schedules.status('job')).toMatchObject(expected);
    expect(finishSteps(readJobs(store.machine)).schedules).toMatchObject([expected]);
    expect(monitor.scheduleMetrics(Date.now()).synod_schedule_failing).toEqual([['job', lost > 0]]);
  };
  await expectShown([{ process: 'web1' }], 0);
  link.isCut = true;
  await pass(15);
  await expireLeases();
  await expectShown([], 1);
  link.isCut = false;
  await pass(5);
  await expectShown([], 1);
});

it('the warning of a run in another process says that this process may have died', async () => {
  const link: Link = {};
  await startRun(untilAborted, { processName: 'web1', ttlMs: 60_000 }, open(link));
  link.isCut = true;
  const other = await open().schedule('job', '@yearly', note);
  await other.trigger();
  await pass(11);
  expect(warnings).toContainEqual(expect.stringMatching(/holds up later ones.*If web1 has died.*ttlMs/));
  link.isCut = false;
});

it('a run that holds up a triggered one causes a warning', async () => {
  const { schedule } = await startRun(untilAborted);
  await schedule.trigger();
  await pass(11);
  expect(warnings).toEqual([expect.stringContaining('holds up later ones')]);
});

it.each([
  ['@yearly', everySecond, [0, 5]],
  [everySecond, '@yearly', [0, 0]],
])(
  'a process with "%s" starts no runs and warns once, if a later one gives "%s"',
  async (first, second, calls) => {
    const works = [vi.fn(), vi.fn()] as const;
    await open().schedule('job', first, works[0]);
    await open().schedule('job', second, works[1]);
    await pass(5.5);
    expect(works.map(({ mock }) => mock.calls.length)).toEqual(calls);
    expect(warnings).toEqual([
      expect.stringContaining(`does not run in this process, which gave "${first}"`),
    ]);
  },
);

it('a process that runs the late occurrences of another expression warns', async () => {
  await (await open().schedule('job', everySecond, note)).close();
  await pass(2.5);
  await open().schedule('job', '@yearly', note);
  await pass(1);
  expect([starts, warnings]).toEqual([
    [1, 2],
    [expect.stringContaining(`late occurrences of "${everySecond}"`)],
  ]);
});

it('a process that retries an occurrence of another expression warns', async () => {
  const fail = () => Promise.reject(new Error('no database'));
  const old = await open().schedule('job', everySecond, fail, { backoffLimit: 1 });
  await pass(1.5);
  await old.close();
  await open().schedule('job', '@yearly', note);
  await pass(11);
  expect([starts, warnings.at(-1)]).toEqual([
    [1],
    expect.stringContaining(`late occurrences of "${everySecond}"`),
  ]);
});

it('a pause outlasts a deploy with a new expression, and allows only triggered runs', async () => {
  const { schedules } = open();
  const old = await open().schedule('job', everySecond, note);
  await pass(1.5);
  await schedules.pause('job');
  await pass(2);
  await old.close();
  await open().schedule('job', '*/2 * * * * *', note);
  await pass(3);
  await schedules.trigger('job');
  await pass(2);
  expect(await schedules.status('job')).toMatchObject({
    isPaused: true,
    nextRunAt: undefined,
    lastSuccessAt: new Date(startMs + 6500),
  });
  await schedules.resume('job');
  await pass(2);
  expect([starts, warnings, (await schedules.status('job'))?.counts.missed]).toEqual([[1, 6.5, 10], [], 0]);
});

it('a retry waits for the end of a pause', async () => {
  const work = vi.fn().mockRejectedValue(new Error('no database'));
  const { client } = await startRun(work, { backoffLimit: 1 });
  await client.schedules.pause('job');
  await pass(30);
  expect(work).toHaveBeenCalledOnce();
  await client.schedules.resume('job');
  await pass(1);
  expect(work).toHaveBeenCalledTimes(2);
});

it('a removed schedule stays away, also when its record has expired, until a process starts it again', async () => {
  const admin = open();
  const job = await open().schedule('job', everySecond, (run) => note(run) && sleep(0.8));
  await pass(1.5);
  await admin.schedules.remove('job');
  await pass(2);
  expect(await admin.schedules.status('job')).toBeUndefined();
  await expireLeases();
  await pass(2);
  expect(await admin.keys('synod/schedules/').get('job')).toBeUndefined();
  await expect(job.trigger()).rejects.toThrow('"job" was removed');
  await (await admin.schedule('job', everySecond, note)).close();
  await pass(1);
  expect([starts, warnings]).toEqual([[1, 6], [expect.stringContaining('"job" was removed')]]);
});

it('a process that creates a removed schedule again does not repeat its occurrences', async () => {
  const link = { isCut: true };
  const admin = open();
  await admin.schedule('job', everySecond, note);
  await Promise.all([open(link).schedule('job', everySecond, note), pass(3.5)]);
  await admin.schedules.remove('job');
  link.isCut = false;
  await pass(3);
  expect(starts).toEqual([1, 2, 3, 4, 5, 6]);
});

it.each(['trigger', 'pause', 'resume', 'remove'] as const)('%s refuses an unknown name', async (action) => {
  const client = open();
  await expect(client.schedules[action]('typo')).rejects.toThrow('"typo" does not exist');
  expect(await client.keys('synod/schedules/').get('typo')).toBeUndefined();
});

it('a schedule is created again although the watch has not yet reported its removal', async () => {
  await (await open().schedule('job', '@yearly', note)).close();
  const client = open({ watchLagMs: 300 });
  await Promise.all([client.schedule('other', '@yearly', note), pass(2)]);
  await client.schedules.remove('job');
  await Promise.all([client.schedule('job', '@yearly', note), pass(2)]);
  await client.schedules.trigger('job');
  await pass(2);
  expect([starts.length, warnings]).toEqual([1, []]);
});

it.each(['trigger', 'pause', 'resume'] as const)(
  'a run starts although %s is repeated faster than the watch reports changes',
  async (action) => {
    const client = open({ watchLagMs: 300 });
    const [job] = await Promise.all([client.schedule('job', '@yearly', note), pass(2)]);
    for (let round = 0; round < 10; round++) {
      await job.trigger();
      await client.schedules[action]('job');
      await pass(0.1);
    }
    expect(starts).not.toEqual([]);
  },
);

it('only one claim of an occurrence succeeds, although a process acts on an old record', async () => {
  await open().schedule('job', '1 * * * * *', note);
  const link = { isCut: false, watchLagMs: 4000 };
  await open(link).schedule('job', '1 * * * * *', note);
  link.isCut = true;
  await pass(1.5);
  link.isCut = false;
  await pass(3);
  expect(starts).toEqual([1]);
});

it('only one claim of an occurrence runs, if the first was given back', async () => {
  const link: Link = {};
  const schedule = await open(link).schedule('job', '1 * * * * *', note);
  link.onWritten = () => {
    void schedule.close();
    return false;
  };
  await pass(1.5);
  expect(starts).toEqual([]);
  await open().schedule('job', '1 * * * * *', note);
  await pass(1);
  expect(starts).toEqual([1]);
});

it.each([0, 12])(
  'a claim whose answer is lost runs once with a valid guard, after an outage of %i s',
  async (seconds) => {
    const link: Link = {};
    const admin = open();
    const held: boolean[] = [];
    const work = async ({ isHeld, guard }: ScheduledRun) => {
      const { succeeded } = await admin.txn({ when: [guard], write: [] });
      held.push(isHeld && succeeded);
    };
    await open(link).schedule('job', '1 * * * * *', work, { ttlMs: 10_000 });
    link.onWritten = () => {
      void admin.keys('').put('other', 1);
      link.isCut = true;
      return true;
    };
    await pass(1.1 + seconds);
    link.isCut = false;
    await pass(5);
    expect(held).toEqual([true]);
  },
);

it('a process whose write conflicts does not take the author key of another for its own', async () => {
  const client = open();
  await client.schedule('job', '@yearly', note);
  await Promise.all([
    open().schedule('job', '@daily', note),
    open().schedule('job', '@daily', note),
    pass(2),
  ]);
  const author = await client.keys('synod/schedule-authors/', 'text').get('job');
  expect(author?.modRevision).toBeGreaterThan(author?.createRevision ?? Infinity);
});
