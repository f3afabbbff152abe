/**
 * Measures throughput, memory and failover of three-node clusters. The clusters take turns within each round, so that
 * other load on the machine affects them alike. All clusters get the same number of requests, so that their memory use
 * is comparable.
 */

import { readFileSync } from 'node:fs';
import { reserveAddress, residentBytes, Subprocess } from '@synod/testing/processes';
import { programFile } from '../synod-program.js';
import type { Comparison } from './comparison.js';
import { EtcdCluster, restart, type ServerKind } from './etcd-cluster.js';
import { type Load, runLoad } from './load-program.js';

/** Names of the measurements. */
export const speedParts = [
  'put-1',
  'put-64',
  'put-256',
  'put-1000',
  'get',
  'json-put',
  'json-get',
  'rest',
  'failover',
] as const;

/** What to measure. */
export interface SpeedOptions {
  readonly servers: readonly ServerKind[];
  readonly only: readonly string[];
  readonly rounds: number;
  /** Whether clients use only the leader, instead of all members in turn. */
  readonly leaderOnly?: boolean;
}

interface Throughput extends Load {
  readonly title: string;
  readonly count: number;
}

/** Where requests are sent, and the processes that serve them. */
interface Target {
  readonly kind: ServerKind;
  readonly urls: readonly string[];
  readonly processes: readonly Subprocess[];
  readonly label?: string;
}

const throughputs: Partial<Record<(typeof speedParts)[number], Throughput>> = {
  'put-64': { title: 'puts', workload: 'put', inFlight: 64, count: 10_000 },
  'put-256': { title: 'puts', workload: 'put', inFlight: 256, count: 10_000 },
  'put-1000': { title: 'puts', workload: 'put', inFlight: 1000, count: 15_000 },
  'put-1': { title: 'puts', workload: 'put', inFlight: 1, count: 1000 },
  get: { title: 'linearizable reads', workload: 'get', inFlight: 64, count: 12_000 },
  'json-put': { title: 'JSON puts', workload: 'json-put', inFlight: 64, count: 8000 },
  'json-get': { title: 'JSON reads', workload: 'json-get', inFlight: 64, count: 8000 },
};

/** Runs the selected measurements and adds them to the results. */
export async function measureSpeed(options: SpeedOptions, results: Comparison): Promise<void> {
  const { servers, only, rounds, leaderOnly } = options;
  const clusters: EtcdCluster[] = [];
  try {
    const targets: Target[] = [];
    for (const kind of servers) {
      const cluster = await EtcdCluster.start(kind);
      clusters.push(cluster);
      await runLoad(cluster.urls, { workload: 'fill' });
      targets.push(targetOf(cluster, leaderOnly ? [(await cluster.leader()).clientUrl] : cluster.urls));
    }
    for (const cluster of clusters) addMemory('at the start', cluster, results);
    const loads = Object.entries(throughputs).flatMap(([name, load]) => (only.includes(name) ? [load] : []));
    await alternate(targets, loads, rounds, results);
    if (loads.length > 0) for (const cluster of clusters) addMemory('after these requests', cluster, results);
    // The client protocols that are compared here do not depend on the engine, so one engine is enough.
    const synod = clusters.find(({ kind }) => kind !== 'etcd');
    if (only.includes('rest') && synod !== undefined) await measureRest(synod, rounds, results);
    for (let round = 0; only.includes('failover') && round < rounds; round++)
      for (const cluster of clusters) await measureFailover(cluster, results);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

function targetOf({ kind, members }: EtcdCluster, urls: readonly string[]): Target {
  return { kind, urls, processes: members.map((member) => member.process) };
}

/** Adds the highest resident memory of any member to the results. */
export function addMemory(when: string, { kind, members }: EtcdCluster, results: Comparison): void {
  const bytes = Math.max(...members.map((member) => residentBytes(member.process.pid)));
  results.add(`resident memory of the largest node ${when}, MiB`, kind, bytes / 2 ** 20);
}

async function alternate(
  targets: readonly Target[],
  loads: readonly Throughput[],
  rounds: number,
  results: Comparison,
): Promise<void> {
  // The first round is a warm-up for the JIT compiler and is not counted.
  for (let round = 0; round <= rounds; round++)
    for (const load of loads)
      for (const target of targets) await measureThroughput(target, load, round === 0 ? undefined : results);
}

async function measureThroughput(
  { kind, urls, processes, label = '' }: Target,
  { title, ...load }: Throughput,
  results?: Comparison,
): Promise<void> {
  const cpuSeconds = () => processes.reduce((sum, each) => sum + cpuSecondsOf(each), 0);
  const before = cpuSeconds();
  const { seconds } = await runLoad(urls, load);
  const name = `${title}${label}, ${load.inFlight} in flight`;
  results?.add(`${name}: per second`, kind, load.count / seconds);
  results?.add(`${name}: server CPU, µs each`, kind, ((cpuSeconds() - before) * 1e6) / load.count);
}

/** Returns the CPU time of all threads of a process. Linux only; proc(5) gives it in ticks of 10 ms. */
function cpuSecondsOf({ pid }: Subprocess): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

async function measureRest(cluster: EtcdCluster, rounds: number, results: Comparison): Promise<void> {
  const nodes = await Promise.all(
    cluster.urls.map(async (url) => {
      const { id }: { id: string } = JSON.parse(await (await fetch(`${url}/v1/status`)).text());
      return `${id}=${url}`;
    }),
  );
  const address = await reserveAddress();
  const gateway = new Subprocess([
    process.execPath,
    programFile(),
    'gateway',
    `--nodes=${nodes}`,
    `--listen=${address}`,
  ]);
  try {
    await gateway.printed('gateway at');
    const all = targetOf(cluster, cluster.urls);
    const targets = [
      { ...all, label: ' to the leader', urls: [(await cluster.leader()).clientUrl] },
      { ...all, label: ' to all nodes' },
      {
        ...all,
        label: ' through `synod gateway`',
        urls: [`http://${address}`],
        processes: [...all.processes, gateway],
      },
    ];
    const loads = [64, 1000].map((inFlight) => ({
      title: 'REST puts',
      workload: 'rest-put',
      inFlight,
      count: 6000,
    }));
    await alternate(targets, loads, rounds, results);
  } finally {
    await gateway.stop();
  }
}

/**
 * Measures failover after the leader is killed, and after it is paused. Peers notice a kill immediately, because the
 * connections close. A pause resembles a machine failure: peers detect it only by a timeout.
 */
async function measureFailover(cluster: EtcdCluster, results: Comparison): Promise<void> {
  for (const [workload, signal] of Object.entries({ pause: 'SIGSTOP', kill: 'SIGKILL' })) {
    const leader = await cluster.leader();
    const others = cluster.urls.filter((url) => url !== leader.clientUrl);
    const { seconds } = await runLoad(others, { workload, pid: leader.process.pid });
    results.add(`failover after ${signal} of the leader, ms`, cluster.kind, seconds * 1000);
    if (workload === 'kill') await restart(leader);
    else leader.process.signal('SIGCONT');
  }
}
