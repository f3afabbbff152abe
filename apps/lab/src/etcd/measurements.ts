/**
 * The measurements that compare Synod with etcd: throughput, memory and failover of three-node clusters, a node with
 * millions of keys, and a cluster with many watches and leases. After each measurement, the caller kills its
 * processes and removes its data.
 */

import { readFileSync } from 'node:fs';
import { EtcdCluster, programFile, restart, type ServerKind } from '@synod/etcd-tests';
import { reserveAddress, residentBytes, Subprocess } from '@synod/testing/internal/processes';
import { alignedTable, median, type Row, show } from '../measuring.js';
import { startLibraryNodes } from './library-cluster.js';
import { type Load, type LoadRunner, runLoad } from './load.js';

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
  /** The program `etcd`. */
  readonly etcd: string;
  /** Directory for the data of the nodes. */
  readonly data: string;
  /** Whether to also measure the library `synod`, with the Raft engine. Supports only the put and `get` workloads. */
  readonly withLibrary?: boolean;
  /** Sends the requests. Default: etcd's Go client. */
  readonly runner?: LoadRunner;
}

interface Throughput extends Load {
  readonly title: string;
  readonly count: number;
}

/** Where requests are sent, and the processes that serve them. */
interface Target {
  /** Name of the target's column in the table of results. */
  readonly kind: string;
  readonly runner: LoadRunner;
  readonly urls: readonly string[];
  readonly processes: readonly Subprocess[];
  readonly label?: string;
}

/** Number of keys that the requests use, and that the store has unless a measurement says otherwise. */
const keyCount = 10_000;

const throughputs: Partial<Record<(typeof speedParts)[number], Throughput>> = {
  'put-1': { title: 'puts', workload: 'put', inFlight: 1, count: 750 },
  'put-64': { title: 'puts', workload: 'put', inFlight: 64, count: 10_000 },
  'put-256': { title: 'puts', workload: 'put', inFlight: 256, count: 10_000 },
  'put-1000': { title: 'puts', workload: 'put', inFlight: 1000, count: 12_000 },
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
  const { servers, only, rounds, leaderOnly, runner } = options;
  const clusters: EtcdCluster[] = [];
  const targets: Target[] = [];
  for (const kind of servers) {
    const cluster = await EtcdCluster.start(kind, options);
    clusters.push(cluster);
    targets.push(targetOf(cluster, leaderOnly ? [(await cluster.leader()).clientUrl] : cluster.urls, runner));
    if (kind !== 'raft' || !options.withLibrary) continue;
    targets.push({ kind: 'package synod', ...(await startLibraryNodes(kind, cluster.directory)) });
  }
  for (const target of targets)
    await target.runner(target.urls, { workload: 'fill', keys: keyCount, inFlight: 64 });
  for (const target of targets) addMemory('at the start', target, results);
  const loads = Object.entries(throughputs).flatMap(([name, load]) => (only.includes(name) ? [load] : []));
  await alternate(targets, loads, rounds, results);
  if (loads.length > 0) for (const target of targets) addMemory('after these requests', target, results);
  // The REST interface does not depend on the consensus engine, so it is measured on only one of Synod's clusters.
  const synod = clusters.find(({ kind }) => kind !== 'etcd');
  if (only.includes('rest') && synod !== undefined) await measureRest(synod, rounds, results);
  for (let round = 0; only.includes('failover') && round < rounds; round++)
    for (const cluster of clusters) await measureFailover(cluster, results);
}

/** Measures taking and releasing an uncontended lock: with Synod's `embed`, and with etcd's Go library on etcd. */
export async function measureLocks(options: SpeedOptions, results: Comparison): Promise<void> {
  const etcd = await EtcdCluster.start('etcd', options);
  const targets = [targetOf(etcd, etcd.urls)];
  for (const kind of options.servers.filter((each) => each !== 'etcd'))
    targets.push({ kind, ...(await startLibraryNodes(kind, etcd.directory, true)) });
  const load = { title: 'locks taken and released', workload: 'lock', inFlight: 1, count: 600 };
  await alternate(targets, [load], options.rounds, results);
}

function targetOf(
  { kind, members }: EtcdCluster,
  urls: readonly string[],
  runner: LoadRunner = runLoad,
): Target {
  return { kind, runner, urls, processes: members.map((member) => member.process) };
}

/** Adds the highest resident memory of any member to the results. */
function addMemory(when: string, { kind, processes }: Target, results: Comparison): void {
  const bytes = Math.max(...processes.map(({ pid }) => residentBytes(pid)));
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
      for (const target of round % 2 === 0 ? targets : [...targets].reverse())
        await measureThroughput(target, load, round === 0 ? undefined : results);
}

async function measureThroughput(
  { kind, runner, urls, processes, label = '' }: Target,
  { title, ...load }: Throughput,
  results?: Comparison,
): Promise<void> {
  const cpuSeconds = () => processes.reduce((sum, each) => sum + cpuSecondsOf(each), 0);
  const before = cpuSeconds();
  const { seconds, p99Ms } = await runner(urls, { keys: keyCount, ...load });
  const name = `${title}${label}, ${load.inFlight} in flight`;
  results?.add(`${name}: per second`, kind, load.count / seconds);
  if (load.inFlight === 64) results?.add(`${name}: p99, ms`, kind, p99Ms);
  if (before > 0)
    results?.add(`${name}: server CPU, µs each`, kind, ((cpuSeconds() - before) * 1e6) / load.count);
}

/** Returns the CPU time of all threads of a process, which proc(5) gives in 10 ms ticks. Returns 0 if not on Linux. */
function cpuSecondsOf({ pid }: Subprocess): number {
  if (process.platform !== 'linux') return 0;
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
  await gateway.stop();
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

/**
 * Compares the put throughput of a cluster with many keys and of a cluster with few. In the large cluster, each put
 * goes to a different key, until all keys have been used.
 */
export async function measureGrowth(
  kind: ServerKind,
  options: SpeedOptions & { readonly keys: number },
  results: Comparison,
): Promise<void> {
  const clusters: EtcdCluster[] = [];
  const [few, many] = [keyCount, options.keys].map((keys) => keys.toLocaleString('en-US'));
  for (const keys of [keyCount, options.keys]) {
    clusters.push(await EtcdCluster.start(kind, options));
    const { seconds } = await runLoad(clusters.at(-1)?.urls ?? [], {
      workload: 'fill',
      keys,
      inFlight: 16,
    });
    console.error(`${kind}: wrote ${keys.toLocaleString('en-US')} keys in ${show(seconds)} s`);
  }
  for (let round = 0, count = 10_000; round <= options.rounds; round++) {
    const seconds = [];
    for (const [position, keys] of [keyCount, options.keys].entries()) {
      const load = { workload: 'put', inFlight: 256, first: round * count, count, keys };
      seconds.push((await runLoad(clusters[position]?.urls ?? [], load)).seconds);
    }
    const [small = 0, large = 0] = seconds;
    console.error(
      `${kind}, round ${round}: ${show(count / small)} puts/s with ${few} keys, ${show(count / large)} with ${many}`,
    );
    if (round > 0) results.add(`puts per second with ${many} keys / with ${few}`, kind, small / large);
  }
}

/** Writes keys to one node in transactions, kills and restarts the node, and checks that no key is missing. */
export async function measureKeys(
  kind: ServerKind,
  options: SpeedOptions & { readonly keys: number },
  results: Comparison,
): Promise<void> {
  const { keys } = options;
  const cluster = await EtcdCluster.start(kind, { ...options, size: 1 });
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
}

/** Holds 10,000 watches and 100,000 leases on three nodes at once, and checks that the watches report every change. */
export async function measureLeases(
  kind: ServerKind,
  options: SpeedOptions,
  results: Comparison,
): Promise<void> {
  const cluster = await EtcdCluster.start(kind, options);
  const load = { workload: 'leases', keys: 10_000, count: 100_000, inFlight: 500 };
  const seconds = await runLoad<'watch' | 'grant' | 'renew' | 'revoke'>(cluster.urls, load);
  results.add('open 10,000 watches, s', kind, seconds.watch);
  results.add('grant 100,000 leases, each with a watched key, s', kind, seconds.grant);
  results.add('renew all leases, s', kind, seconds.renew);
  results.add('revoke all leases, s', kind, seconds.revoke);
  addMemory('after watches and leases', targetOf(cluster, cluster.urls), results);
}

/** A table with one row per measurement and one column per server. */
export class Comparison {
  readonly #kinds = new Set<string>();
  readonly #rows = new Map<string, Partial<Record<string, number[]>>>();

  /** Adds the value of one round. */
  add(measurement: string, kind: string, value: number): void {
    const row = this.#rows.get(measurement) ?? {};
    this.#kinds.add(kind);
    this.#rows.set(measurement, { ...row, [kind]: [...(row[kind] ?? []), value] });
  }

  /**
   * Returns a table of medians and ranges. If etcd and another server were measured, a second table has the ratios to
   * etcd, which are computed for each round.
   */
  tables(): Row[][] {
    const rows = [...this.#rows];
    const kinds = [...this.#kinds];
    const figures = rows.map(([measurement, values]) => ({
      measurement,
      ...Object.fromEntries(kinds.map((kind) => [kind, summarize(values[kind])])),
    }));
    const ratios = rows.flatMap(([measurement, { etcd, ...others }]) => {
      if (etcd === undefined) return [];
      const cells = Object.entries(others).map(([kind, values]) => [
        kind,
        summarize(values?.map((value, round) => value / (etcd[round] ?? Number.NaN))),
      ]);
      return [{ 'ratio to etcd': measurement, ...Object.fromEntries(cells) }];
    });
    return kinds.length > 1 && ratios.length > 0 ? [figures, ratios] : [figures];
  }

  /** Returns the tables in Markdown. */
  toString(): string {
    return this.tables().map(alignedTable).join('\n\n');
  }
}

function summarize(values: readonly number[] = []): string {
  if (values.length <= 1) return show(values[0]);
  return `${show(median(values))} (${show(Math.min(...values))} to ${show(Math.max(...values))})`;
}
