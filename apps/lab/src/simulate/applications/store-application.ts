/** An application that embeds the store or connects to it. Each seed enables some of its tasks. */
import type { Application, Stage } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type * as synod from 'synod';
import { scheduleTask, shareParts } from './job-tasks.js';
import { checkWrites, mirrorKeys, useKeys, watchKeys } from './key-tasks.js';
import { type Habits, keepSession, leadJob, observeLeader, takeLocks, useRegistry } from './recipe-tasks.js';
import { type Task, Tasks } from './tasks.js';
import { Writes } from './writes.js';

/** Time allowed for `close` after the application's work has ended: 3 s to close the client, 4 s to close the node. */
const closingMsMax = 7000;

/** Returns the application of one run. */
export function storeApplication(stage: Stage, { embed, connect }: typeof synod): Application {
  const { deployment, progress, holders } = stage;
  const enabled = drawTasks(stage);
  const probesNodes = stage.random.chance(0.5);
  return async (process) => {
    const { host } = process;
    const store = host.isNode ? await embed(deployment.storeOptions(host)) : undefined;
    if (store !== undefined) deployment.opened(process, store);
    const client = store?.client ?? connect(deployment.endpointsOf(host));
    const tasks = new Tasks(stage, process);
    const checked = holders.watch(process, client);
    for (const start of enabled) start(tasks, checked);
    if (store !== undefined && probesNodes) {
      const keys = client.keys('probe/');
      const limits = { timeoutMs: 1500 };
      const probes = { read: () => keys.get(host.id, limits), write: () => keys.put(host.id, 0, limits) };
      void progress.watchNode(process, store, probes);
    }
    await tasks.closeAtShutdown(() => close(tasks, store ?? client));
  };
}

/** Closes a store or a client. Usually passes no time limit, but sometimes a limit of one second. */
async function close({ stage, process, random }: Tasks, opened: Pick<synod.Client, 'close'>): Promise<void> {
  if (random.chance(0.8)) return await opened.close();
  // Soon after the time limit, the process stops renewing its locks. `changed` records this as a fault, so that the
  // simulator does not report the lost locks as a violation.
  setTimeout(() => stage.deployment.changed([process.host]), 1000);
  await stage.progress.call(process, 'close', { limitMs: 1000 + closingMsMax }, () =>
    opened.close({ timeoutMs: 1000 }),
  );
}

function drawTasks(stage: Stage): readonly Task[] {
  const { random, deployment } = stage;
  const writes = new Writes(stage);
  checkWrites(stage, writes);
  const habits: Habits = {
    ttlMs: deployment.script.ttlMs,
    election: 'job',
    service: random.chance(0.15) ? 'job' : 'api',
    progress: random.chance(0.15) ? 'job/' : 'progress/',
    stopMs: pick(random, [0, 500, 7000]),
    resigns: pick(random, [0, 0, 0.05]),
    waiters: pick(random, [1, 1, 3, 12]),
    limit: pick(random, [1, 1, 2]),
  };
  const lead: Task = (tasks, client) => leadJob(tasks, client, writes, habits);
  const write: Task = (tasks, client) => useKeys(tasks, client, writes);
  const groups: readonly (readonly Task[])[] = [
    [lead],
    [lead, (tasks, client) => observeLeader(tasks, client, habits)],
    [(tasks, client) => takeLocks(tasks, client, writes, habits)],
    [(tasks, client) => keepSession(tasks, client, habits)],
    [(tasks, client) => useRegistry(tasks, client, habits)],
    [scheduleTask(stage, writes, habits)],
    [(tasks, client) => shareParts(tasks, client, writes, habits)],
    [write, watchKeys],
    [write, mirrorKeys],
  ];
  return [...new Set([pick(random, groups), ...groups.filter(() => random.chance(0.2))].flat())];
}
