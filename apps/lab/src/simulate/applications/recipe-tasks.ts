/**
 * Simulated tasks that use the client's recipes: elections, locks, sessions and the service registry. Mutual exclusion
 * is checked by the simulator, not here.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Process } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type { Client, Lock, Ownership, Registration } from 'synod';
import type { Written } from './key-tasks.js';
import type { Limits, Tasks } from './tasks.js';
import type { Writes } from './writes.js';

/** How the applications of one run use the recipes. */
export interface Habits {
  readonly ttlMs: number;
  /** Names of the election and of the service, which may be the same. */
  readonly election: string;
  readonly service: string;
  /** Key prefix under which the elected job saves its progress. Some runs use the election's own prefix. */
  readonly progress: string;
  /** Longest time that a job needs to stop, in milliseconds. */
  readonly stopMs: number;
  /** Chance that a job resigns after a step. */
  readonly resigns: number;
  /** `waiters` tasks per process compete for the lock. At most `limit` tasks in total may hold it at once. */
  readonly waiters: number;
  readonly limit: number;
}

/**
 * Runs a job on the process that wins the election. The job throws during a simulated outage of the application's own
 * database. It may also resign, or be slow to stop.
 */
export function leadJob(tasks: Tasks, client: Client, writes: Writes, habits: Habits): void {
  const { election, ttlMs, stopMs } = habits;
  const hasWorked = tasks.duty(`the job ${election} runs`, true);
  const job = async (lock: Lock) => {
    while (!lock.signal.aborted && lock.isHeld) {
      if (tasks.stage.deployment.outages > 0) throw new Error('the database is down');
      if (await writeUnder(tasks, client, writes, lock, habits.progress)) hasWorked();
      if (tasks.random.chance(habits.resigns)) return await lock.release();
      await tasks.pause(400);
    }
    await sleep(tasks.random.integer(0, stopMs + 1));
  };
  tasks.repeat(200, async () => {
    const signal = tasks.random.chance(0.1) ? AbortSignal.timeout(tasks.random.integer(1, 8000)) : undefined;
    const ending = await client.lead(election, job, { ttlMs, signal, value: tasks.id }).catch(String);
    if (ending !== undefined || !(signal?.aborted || tasks.signal.aborted))
      tasks.gaveUp(`the candidacy for ${election} has ended`, ending);
  });
}

/** Follows the leader of the election. */
export function observeLeader(tasks: Tasks, client: Client, { election }: Habits): void {
  const { history } = tasks.stage.deployment;
  const isCurrent = tasks.duty(`it knows the leader of ${election}`);
  let token: number | undefined;
  tasks.repeat(200, async () => {
    for await (const leader of client.leader(election)) token = leader?.token ?? 0;
    if (!tasks.signal.aborted) tasks.fail('documented behaviour', 'leader() ends without an error');
  });
  tasks.repeat(500, () => {
    const candidates = [...history.current.values()].filter(
      ({ key, lease }) => key === `${election}/${lease.toString(16)}`,
    );
    if (token === (candidates[0]?.createRevision ?? 0)) isCurrent();
  });
}

/** Lets several tasks take turns at one lock or semaphore. */
export function takeLocks(
  tasks: Tasks,
  client: Client,
  writes: Writes,
  { ttlMs, stopMs, waiters, limit }: Habits,
): void {
  const { stage, process, random } = tasks;
  const isGranted = tasks.duty('the lock is granted', true);
  const work = async (lock: Lock) => {
    isGranted();
    await tasks.pause(pick(random, [5, 100, 600]));
    if (lock.isHeld) await writeUnder(tasks, client, writes, lock, 'guarded/');
    else await sleep(random.integer(0, stopMs + 1));
  };
  const step = async () => {
    const kind = pick(random, ['withLock', 'lock', 'tryLock'] as const);
    const timeoutMs = random.chance(0.4) ? undefined : pick(random, [5, 50, 2000]);
    const options = { ttlMs, limit, timeoutMs };
    // `timeoutMs` limits only the wait for the lock. `withLock` also runs the work, so its duration has no limit.
    const limitMs = kind === 'withLock' ? Infinity : (timeoutMs ?? Infinity);
    const { value: lock } = await stage.progress.call(
      process,
      kind,
      { limitMs, mayFail: timeoutMs !== undefined },
      () =>
        kind === 'withLock'
          ? client.withLock('lock', work, options).then(() => undefined)
          : client[kind]('lock', options),
    );
    if (lock === undefined) return;
    await work(lock);
    await lock.release();
  };
  for (let waiter = 0; waiter < waiters; waiter++) tasks.repeat(700 * (waiters + 1), step);
}

/** Writes a key on the condition that the lock is still held, and returns whether the write succeeded. */
export async function writeUnder(
  tasks: Tasks,
  client: Client,
  writes: Writes,
  lock: Ownership,
  prefix: string,
): Promise<boolean> {
  const write = writes.next();
  const outcome = await tasks.call('a guarded put', (limits) =>
    client
      .keys<Written>(prefix)
      .put('cursor', { write, token: lock.token }, { when: [lock.guard], ...limits }),
  );
  writes.answered(write, outcome);
  return outcome.error === undefined;
}

/** Keeps a key in a session. The store must not expire the session while `session.isAlive` is still true. */
export function keepSession(tasks: Tasks, client: Client, { ttlMs }: Habits): void {
  const { history } = tasks.stage.deployment;
  const isAlive = tasks.duty('it has a session');
  tasks.repeat(300, async () => {
    const { value: session } = await tasks.call('session', (limits) => client.session({ ttlMs, ...limits }));
    if (session === undefined) return;
    const key = `${tasks.id}-${session.id}`;
    const put = await tasks.call('put', (limits) =>
      client.keys('sessions/').put(key, 0, { session, ...limits }),
    );
    for (; put.error === undefined && session.isAlive; await tasks.pause(100)) {
      isAlive();
      if (!history.current.has(`sessions/${key}`) && !history.revoked.has(session.id) && session.isAlive)
        tasks.fail('leases', 'a session has expired, but its process has not been told');
    }
    // A lost session is left to expire.
    if (session.isAlive) await session.close();
  });
}

/**
 * Registers the process as an instance of a service, and discovers the other instances. The discovered list must
 * eventually contain every process that can reach a majority, and no process that has ended. A process that is shutting
 * down counts as ended, because `close` removes its registration first, however long the process still runs.
 */
export function useRegistry(
  tasks: Tasks,
  client: Client,
  { service, ttlMs }: Pick<Habits, 'service' | 'ttlMs'>,
): void {
  const { deployment } = tasks.stage;
  const addressOf = ({ host, startedMs }: Process) =>
    `${host.id}:${1000 + (Math.round(startedMs / 10) % 60_000)}`;
  const isRight = tasks.duty('it discovers the right instances');
  const instance = { address: addressOf(tasks.process) };
  const register = (limits: Limits) => client.register(service, instance, { ttlMs, ...limits });
  let registration: Registration | undefined;
  let listed: readonly string[] | undefined;
  tasks.repeat(300, async () => {
    if (registration === undefined) registration = (await tasks.call('register', register)).value;
    const processes = deployment.processes.filter(({ shutdown }) => !shutdown.signal.aborted);
    const served = processes.filter((each) => deployment.reachesMajority(each));
    const hasAll = served.every((each) => listed?.includes(addressOf(each)));
    if (hasAll && listed?.every((address) => processes.some((each) => addressOf(each) === address)))
      isRight();
  });
  tasks.repeat(200, async () => {
    for await (const instances of client.discover(service)) listed = instances.map(({ address }) => address);
    if (!tasks.signal.aborted) tasks.fail('documented behaviour', 'discover() ends without an error');
  });
}
