/**
 * A schedule that runs every second and a share of 64 parts, on five real processes whose clocks are five seconds apart. The
 * processes are killed, paused and deployed. With `--long` they are also cut off, and servers fail too, for a minute or
 * `SYNOD_FAULT_SECONDS` on each kind of server.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect, type RunStatus } from '@synod/etcd-client';
import { eventually, requireProgram, waitFor } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { serverKinds } from '../../src/etcd-cluster.js';
import { type FaultyCluster, startFaultyCluster } from '../etcd/faulty-cluster.js';
import { range } from './target.js';
import { reportsOf, type Worker, Workers } from './workers.js';

const isLong = process.env.SYNOD_LONG !== undefined;
const durationMs = 1000 * Number(process.env.SYNOD_FAULT_SECONDS ?? (isLong ? 60 : 0));
const faultNames = ['kill', 'pause', 'deploy', 'partition', 'lostReplies', 'server'] as const;
const faultsMin = isLong ? faultNames.length : 3;

it.for(isLong ? serverKinds : (['raft'] as const))(
  'a schedule and a share are correct under faults on %s',
  { timeout: durationMs + 300_000 },
  async (kind, context) => {
    if (kind === 'etcd') requireProgram(context, 'etcd', 'etcd-server');
    const faulty = await startFaultyCluster(kind, { fillsDisks: false });
    const client = connect(faulty.cluster.urls, { onWarning: () => {} });
    onTestFinished(() => client.close());
    const records = follow<{ nextAt: number; recent: RunStatus<number>[] }>(client, 'synod/schedules/');
    const writes = follow<{ token: number; processName: string }>(client, 'written/');
    const workers = new Workers(faulty.cluster, 'job-process.mjs');
    for (const _ of range(5)) await startWorker(workers);
    let faults = 0;
    const endMs = performance.now() + durationMs;
    while (faults < faultsMin || performance.now() < endMs) {
      await sleep(randomInt(isLong ? 6000 : 1000));
      // Mostly the process that runs the job.
      const runner = `${records.at(-1)?.value.recent[0]?.process}:80`;
      const alive = [...workers.alive];
      const victim =
        alive.find(({ address }) => address === runner && randomInt(4) > 0) ?? alive[randomInt(5)];
      await inject(faultNames[faults++ % faultNames.length] ?? 'kill', victim as Worker, workers, faulty);
    }
    const lastMs = Date.now();
    await eventually(() => {
      const owned = [...workers.alive].map((worker) => reportsOf('owned', worker).at(-1)?.parts ?? []);
      expect(owned.map(({ length }) => length).sort()).toEqual([12, 13, 13, 13, 13]);
      expect(new Set(owned.flat()).size).toBe(64);
      expect(new Set(writes.map(({ key }) => key)).size).toBe(64);
      expect(records.at(-1)?.value.nextAt).toBeGreaterThan(lastMs + 5000);
    });
    await workers.stop();

    const starts = reportsOf('started', ...workers.all).map(({ atMs }) => atMs);
    const firstMs = records[0]?.value.nextAt ?? 0;
    const occurrences = range(Math.floor((lastMs - firstMs) / 1000)).map((at) => firstMs + 1000 * at);
    const outcomes = new Map(
      records.flatMap(({ value }) => value.recent.map((run) => [run.scheduledAt, run.outcome])),
    );
    const unstarted = occurrences.filter((atMs) => !starts.includes(atMs)).map((atMs) => outcomes.get(atMs));
    const lost = [...outcomes.values()].filter((outcome) => outcome === 'lost').length;
    const fenced = reportsOf('fenced', ...workers.all).length;
    console.info(kind, {
      faults,
      processes: workers.all.length,
      occurrences: occurrences.length,
      unstarted,
      lost,
      writes: writes.length,
      fenced,
    });
    expect(starts.length, 'no occurrence starts twice').toBe(new Set(starts).size);
    expect(unstarted.filter((outcome) => outcome !== 'lost')).toEqual([]);
    const owners = new Map<string, (typeof writes)[number]['value']>();
    for (const { key, value } of writes) {
      const before = owners.get(key) ?? value;
      if (value.token <= before.token) expect(value, `the writer of part ${key}`).toEqual(before);
      owners.set(key, value);
    }
    expect(fenced).toBeGreaterThan(0);
  },
);

/** Returns an array that receives every write under a prefix. */
function follow<Value>(client: Client, prefix: string) {
  const writes: { readonly key: string; readonly value: Value }[] = [];
  void (async () => {
    for await (const { changes } of client.keys<Value>(prefix).watch({ from: 1 }))
      writes.push(...changes.filter((change) => change.type === 'put'));
  })();
  return writes;
}

async function startWorker(workers: Workers): Promise<void> {
  await workers.start(workers.all.length % 2 === 0 ? 2500 : -2500);
  await waitFor('a worker', () => workers.all.at(-1)?.reports[0]);
}

async function inject(
  name: (typeof faultNames)[number],
  victim: Worker,
  workers: Workers,
  { cluster, faults }: FaultyCluster,
): Promise<void> {
  if (name === 'deploy') {
    for (const worker of [...workers.alive]) {
      workers.alive.delete(worker);
      expect(await worker.process.stop('SIGTERM')).toMatchObject({ code: 0 });
      await startWorker(workers);
    }
    return;
  }
  const servers = cluster.members.slice(randomInt(3)).slice(0, randomInt(1, 3));
  const end = await (name === 'server' ? faults.kill?.(servers) : workers.faults[name](victim));
  await sleep(name === 'pause' ? randomInt(6000, 9000) : randomInt(500, 8000));
  await (name === 'kill' ? startWorker(workers) : end?.());
}
