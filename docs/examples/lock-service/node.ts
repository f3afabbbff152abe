import { setTimeout } from 'node:timers/promises';
import { open } from 'synod';
import { locks } from './locks.ts';

const [id = 'n1'] = process.argv.slice(2);
const peers = { n1: 'ws://127.0.0.1:7141', n2: 'ws://127.0.0.1:7142', n3: 'ws://127.0.0.1:7143' };
const node = await open({ machine: locks, id, directory: `data/lock-service/${id}`, peers });
const stopping = new AbortController();
process.once('SIGTERM', () => stopping.abort());
const report = (error: Error) => console.error(error.message);

while (!stopping.signal.aborted) {
  const lock = await node.commands.acquire({ name: 'printer', owner: id, ttlMs: 3000 }).catch(report);
  if (lock?.granted) {
    console.log(`${id} prints with token ${lock.token}`);
    await setTimeout(500);
    await node.commands.release({ name: 'printer', token: lock.token }).catch(report);
  }
  await setTimeout(100);
}
await node.close(); // only now, so that a deploy lets the work finish and releases the lock
