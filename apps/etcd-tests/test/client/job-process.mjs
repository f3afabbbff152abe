// A process of jobs.essential.test.ts. It prints what it does as lines of JSON.
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@synod/etcd-client';

const [processName, endpoints] = process.argv.slice(2);
const report = (fields) => writeSync(1, `${JSON.stringify(fields)}\n`);
const client = connect(endpoints, { onWarning: () => {} });
const options = { processName, ttlMs: 4000 };
process.once('SIGTERM', () => void client.close());

async function tick({ scheduledAt }) {
  report({ type: 'started', atMs: scheduledAt.getTime() });
  await sleep(Math.random() * 600);
}

/** Writes once more after the signal, as careless work does, so that the guard has something to refuse. */
async function work(part, { signal, token, guard }) {
  while (!signal.aborted) {
    await sleep(Math.random() * 6000, undefined, { signal }).catch(() => {});
    await client
      .keys('written/')
      .put(part, { token, processName }, { when: [guard] })
      .catch(({ code }) => code === 'CONDITION_FAILED' && report({ type: 'fenced' }));
  }
}

const parts = Array.from({ length: 64 }, (_, at) => String(at));
const [share] = await Promise.all([
  client.share('parts', parts, work, options),
  client.schedule('tick', '* * * * * *', tick, options),
]);
setInterval(() => report({ type: 'owned', parts: share.owned }), 500).unref();
