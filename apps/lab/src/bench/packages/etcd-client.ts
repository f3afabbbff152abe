/** Compares `@synod/etcd-client` with `etcd3`: CPU time per call, CPU time to import, and packages installed. */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '@synod/etcd-client';
import { EtcdCluster } from '@synod/etcd-tests';
import { Subprocess } from '@synod/testing/internal/processes';
import type * as etcd3 from 'etcd3';
import { concurrently, type Row, times } from '../../measuring.js';
import { type BenchOptions, takeTurns } from '../harness.js';
import { installPeers, measureJobs } from './comparison.js';

/** The npm package to compare with, as `name@version`. */
export const etcd3Peer = 'etcd3@1.1.2';

/** Returns two tables: the cost of each client's calls, and the cost of importing it. `etcd3` is the baseline. */
export async function compareEtcdClients(options: BenchOptions): Promise<Row[][]> {
  const directory = await installPeers([etcd3Peer], options);
  const { Etcd3 }: typeof etcd3 = createRequire(path.join(directory, 'package.json'))('etcd3');
  // The server is another process, so its processor time is not counted.
  const cluster = await EtcdCluster.start('raft', { size: 1, data: options.directory });
  const theirs = new Etcd3({ hosts: cluster.urls });
  const client = connect(cluster.urls);
  const ours = client.keys('', 'bytes');
  const value = Buffer.alloc(256, 'v');
  const job = (inFlight: number, theirCall: () => PromiseLike<unknown>, ourCall: () => Promise<unknown>) => ({
    etcd3: (count: number) => concurrently(count, inFlight, theirCall),
    '@synod/etcd-client': (count: number) => concurrently(count, inFlight, ourCall),
  });
  const gets = [() => theirs.get('key').buffer(), () => ours.get('key')] as const;
  const puts = [() => theirs.put('key').value(value).exec(), () => ours.put('key', value)] as const;
  try {
    await ours.put('key', value);
    const jobs = {
      'get of 256 B, 64 in flight': job(64, ...gets),
      'put of 256 B, 64 in flight': job(64, ...puts),
      'get of 256 B, 1 in flight': job(1, ...gets),
    };
    return [await measureJobs(jobs, 2 * options.durationMs), await measureImports(directory)];
  } finally {
    theirs.close();
    await client.close();
  }
}

async function measureImports(peerDirectory: string): Promise<Row[]> {
  const candidates = [
    { name: 'etcd3', cwd: peerDirectory },
    { name: '@synod/etcd-client', cwd: fileURLToPath(new URL('.', import.meta.url)) },
  ];
  const results = await takeTurns(candidates, 7, async ({ name, cwd }) => {
    const script = `const start = process.cpuUsage(); await import('${name}');
      const { user, system } = process.cpuUsage(start); console.log((user + system) / 1000);`;
    const env = { NODE_EXTRA_CA_CERTS: undefined };
    return Number(
      await new Subprocess([process.execPath, '--input-type=module', '-e', script], { cwd, env }).result(),
    );
  });
  return results.map(({ candidate: { name, cwd }, median, ofFirst }) => ({
    package: name,
    'ms to import': median(Number),
    'time / first': times(ofFirst(Number)),
    'installed packages': addPackages(new Set(), name, cwd).size,
  }));
}

/** Adds the directories of a package and of its transitive dependencies to `found`, and returns `found`. */
function addPackages(found: Set<string>, name: string, from: string): Set<string> {
  const place = path.join(from, 'node_modules', name);
  if (!existsSync(place))
    return from === path.dirname(from) ? found : addPackages(found, name, path.dirname(from));
  const directory = realpathSync(place);
  if (found.has(directory)) return found;
  found.add(directory);
  const { dependencies = {} } = JSON.parse(readFileSync(path.join(directory, 'package.json'), 'utf8'));
  for (const dependency of Object.keys(dependencies)) addPackages(found, dependency, directory);
  return found;
}
