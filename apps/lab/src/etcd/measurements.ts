/**
 * The measurements that compare Synod with etcd: throughput, memory and failover of three-node clusters, a node with
 * millions of keys, and a cluster with many watches and leases. The load comes from the program in `apps/lab/etcd-load`,
 * which uses etcd's Go client.
 */

import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { reserveAddress, residentBytes, runCommand, Subprocess } from '@synod/testing/processes';
import { alignedTable, median, type Row } from '../measuring.js';
import { programFile } from '../synod-program.js';
import { EtcdCluster, restart, type ServerKind } from './etcd-cluster.js';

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

/** The flags of the load generator, which are described in its `main.go`. */
interface Load {
  readonly workload: string;
  readonly count?: number;
  readonly inFlight?: number;
  readonly keys?: number;
  readonly pid?: number;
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

/**
 * Runs the selected measurements of speed and adds them to the results. The clusters take turns within each round, so
 * that other load on the machine affects them alike. All get the same number of requests, so that their memory use is
 * comparable.
 */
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
function addMemory(when: string, { kind, members }: EtcdCluster, results: Comparison): void {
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

/** Writes keys to one node in transactions, kills and restarts the node, and checks that no key is missing. */
export async function measureKeys(kind: ServerKind, keys: number, results: Comparison): Promise<void> {
  const cluster = await EtcdCluster.start(kind, { size: 1 });
  try {
    const member = await cluster.leader();
    const add = (name: string, value: number) =>
      results.add(`${keys.toLocaleString('en-US')} keys on one node: ${name}`, kind, value);
    const addBytesPerKey = (when: string): void => {
      add(`resident bytes per key ${when}`, residentBytes(member.process.pid) / keys);
      add(`the same without mapped files, ${when}`, residentBytes(member.process.pid, 'RssAnon') / keys);
    };
    add('load, s', (await runLoad(cluster.urls, { workload: 'fill', keys, inFlight: 16 })).seconds);
    addBytesPerKey('after the load');
    const killedMs = performance.now();
    await restart(member);
    add('restart after SIGKILL, s', (performance.now() - killedMs) / 1000);
    addBytesPerKey('after the restart');
    await runLoad(cluster.urls, { workload: 'count', keys });
  } finally {
    await cluster.stop();
  }
}

/** Holds 10,000 watches and 100,000 leases on three nodes at once, and checks that the watches report every change. */
export async function measureLeases(kind: ServerKind, results: Comparison): Promise<void> {
  const cluster = await EtcdCluster.start(kind);
  try {
    const load = { workload: 'leases', keys: 10_000, count: 100_000, inFlight: 500 };
    const seconds = await runLoad<'watch' | 'grant' | 'renew' | 'revoke'>(cluster.urls, load);
    results.add('open 10,000 watches, s', kind, seconds.watch);
    results.add('grant 100,000 leases, each with a watched key, s', kind, seconds.grant);
    results.add('renew all leases, s', kind, seconds.renew);
    results.add('revoke all leases, s', kind, seconds.revoke);
    addMemory('after watches and leases', cluster, results);
  } finally {
    await cluster.stop();
  }
}

/** Where Debian installs the sources of Go libraries. */
const goPath = '/usr/share/gocode';
// Both paths are relative to `dist`.
const sources = fileURLToPath(new URL('../etcd-load', import.meta.url));
const program = fileURLToPath(new URL('../node_modules/.cache/etcd-load', import.meta.url));

/** Builds the load generator if it has changed. Rejects if Go or etcd's sources are missing. */
export async function buildLoadProgram(): Promise<void> {
  if (!existsSync(`${goPath}/src/go.etcd.io/etcd`)) throw new Error(`etcd's Go client is not in ${goPath}.`);
  const env = { GOPATH: goPath, GO111MODULE: 'off' };
  await new Subprocess(['go', 'build', '-buildvcs=false', '-o', program], { cwd: sources, env }).result();
}

/** Runs a workload and returns its times in seconds, by name. Rejects if any request fails. */
async function runLoad<Name extends string = 'seconds'>(
  endpoints: readonly string[],
  load: Load,
): Promise<Record<Name, number>> {
  const flags = Object.entries({ endpoints, ...load }).map(([name, value]) => `-${name}=${value}`);
  return JSON.parse(await runCommand(program, ...flags));
}

/** A table with one row per measurement and one column per server. */
export class Comparison {
  readonly #kinds: readonly ServerKind[];
  readonly #rows = new Map<string, Partial<Record<ServerKind, number[]>>>();

  constructor(kinds: readonly ServerKind[]) {
    this.#kinds = kinds;
  }

  /** Adds the value of one round. */
  add(measurement: string, kind: ServerKind, value: number): void {
    const row = this.#rows.get(measurement) ?? {};
    this.#rows.set(measurement, { ...row, [kind]: [...(row[kind] ?? []), value] });
  }

  /** Returns the table in Markdown, with the ratios to etcd if it was measured. */
  toString(): string {
    const compared = this.#kinds.includes('etcd') ? this.#kinds.filter((kind) => kind !== 'etcd') : [];
    const rows = [...this.#rows].map(([measurement, values]): Row => {
      const medianOf = (kind: ServerKind) => median(values[kind] ?? []);
      return Object.fromEntries([
        ['measurement', measurement],
        ...this.#kinds.map((kind) => [kind, values[kind] && medianOf(kind)]),
        ...compared.map((kind) => [`${kind} / etcd`, values.etcd && medianOf(kind) / medianOf('etcd')]),
      ]);
    });
    return alignedTable(rows);
  }
}
