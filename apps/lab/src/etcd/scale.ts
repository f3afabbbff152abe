/** Measures a node with millions of keys, and a cluster with many watches and leases. */

import { residentBytes } from '@synod/testing/processes';
import type { Comparison } from './comparison.js';
import { EtcdCluster, restart, type ServerKind } from './etcd-cluster.js';
import { runLoad } from './load-program.js';
import { addMemory } from './speed.js';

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
