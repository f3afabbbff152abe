/**
 * An application in the fault test. It uses a lock, an election, a watch, a mirror and the registry at a low rate, and
 * prints what it observes as lines of JSON (`Report` in workers.ts). Arguments: its name and the endpoints.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, EtcdError } from '@synod/etcd-client';

const [name, endpoints] = process.argv.slice(2);
const ttlMs = 3000;
const client = connect(endpoints, { timeoutMs: 4000, onWarning: () => {} });
const counters = client.keys('counter/', 'text');
const data = client.keys('data/', 'text');
let writes = 0;

await Promise.all([
  repeat(useLock),
  repeat(() => client.lead('election', (lock) => count('election', lock, 8), { ttlMs })),
  repeat(write),
  repeat(watch),
  repeat(mirror),
  repeat(takePartInRegistry),
]);

/** Runs a task again and again. An error that is not one of the client ends the process. */
async function repeat(task) {
  for (;;) {
    await task().catch((error) => {
      if (!(error instanceof EtcdError)) throw error;
      report({ type: 'error', code: error.code });
    });
    await sleep(randomInt(100, 700));
  }
}

async function useLock() {
  const lock = await client.lock('lock', { ttlMs });
  await count('lock', lock, 2).finally(() => lock.release());
}

/** Increments a counter slowly. It ignores the signal on purpose, so that only the guard prevents a lost update. */
async function count(lockName, lock, times) {
  for (let time = 0; time < times; time++) {
    const old = await counters.get(lockName);
    // This clock is the same in all processes of a machine.
    const atMs = Number(process.hrtime.bigint()) / 1e6;
    if (lock.isHeld) report({ type: 'held', lockName, token: lock.token, atMs });
    await sleep(randomInt(200, 600));
    const value = `${Number.parseInt(old?.value ?? '0', 10) + 1} ${lock.token}`;
    await counters.put(lockName, value, { when: [lock.guard] }).catch((error) => {
      if (error.code === 'CONDITION_FAILED') report({ type: 'fenced' });
      throw error;
    });
  }
}

/** Changes three keys in one revision, so that a mirror can be caught with a part of it. */
async function write() {
  const value = `${name}-${writes++}`;
  const first = randomInt(6);
  const [a, b, c] = [0, 1, 2].map((offset) => String((first + offset) % 6));
  try {
    const { revision } = await client.txn({
      write: [data.putting(a, value), data.putting(b, ''), data.deleting(c)],
    });
    report({ type: 'written', value, revision });
  } catch (error) {
    if (error.effect === 'none') report({ type: 'written', value });
    throw error;
  }
}

async function watch() {
  const from = (await data.revision()) + 1;
  report({ type: 'watching', from });
  try {
    for await (const { revision, changes } of data.watch({ from }))
      for (const { key, value = null } of changes) report({ type: 'change', revision, key, value });
  } catch (error) {
    report({ type: 'watchFailed', code: error.code });
  }
}

async function mirror() {
  const copy = await data.mirror();
  for await (const _ of copy)
    report({ type: 'mirror', revision: copy.revision, values: Object.fromEntries(copy.current) });
  throw new Error('the mirror has ended');
}

async function takePartInRegistry() {
  await client.register('api', { address: `${name}:80` }, { ttlMs });
  for await (const instances of client.discover('api'))
    report({ type: 'instances', addresses: instances.map(({ address }) => address) });
  throw new Error('the discovery has ended');
}

function report(observation) {
  console.log(JSON.stringify(observation));
}
