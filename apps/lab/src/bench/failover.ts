/** Measures the failover of a real cluster: three processes, each with its log on the real disk. */

import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdCluster, HttpClient, restart } from '@synod/etcd-tests';
import { median, type Row } from '../measuring.js';
import type { BenchOptions } from './harness.js';

const rounds = 5;
const put = JSON.stringify({ key: btoa('failover'), value: btoa('x'.repeat(256)) });
const attemptTimeoutMs = 1_000;
const attemptPauseMs = 5;
const giveUpMs = 30_000;

/** Repeatedly kills the leader, and measures the time until one of the remaining nodes acknowledges a write. */
export async function measureFailover({ directory }: BenchOptions): Promise<Row[]> {
  const cluster = await EtcdCluster.start('raft', { data: directory });
  const client = new HttpClient();
  const timesMs: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const leader = await cluster.leader();
    const survivors = cluster.urls.filter((url) => url !== leader.clientUrl);
    const killedMs = performance.now();
    await leader.process.stop();
    await writeOnce(client, survivors);
    timesMs.push(performance.now() - killedMs);
    await restart(leader);
  }
  return [
    {
      rounds,
      'median ms': median(timesMs),
      'min ms': Math.min(...timesMs),
      'max ms': Math.max(...timesMs),
    },
  ];
}

/** Tries the addresses in turn until one acknowledges a write. */
async function writeOnce(client: HttpClient, urls: readonly string[]): Promise<void> {
  for (let attempt = 0, endMs = performance.now() + giveUpMs; performance.now() < endMs; attempt++) {
    const url = `${urls[attempt % urls.length]}/v3/kv/put`;
    if ((await client.send('POST', url, put, attemptTimeoutMs)).status === 200) return;
    await sleep(attemptPauseMs);
  }
  throw new Error(`no write was acknowledged within ${giveUpMs} ms after the leader was killed`);
}
