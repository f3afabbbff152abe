/** Compares the end-to-end performance of the `synod` library, the `synod etcd` server, and etcd itself. */

import { serverKinds } from '@synod/etcd-tests';
import { killSubprocesses, runCommand } from '@synod/testing/internal/processes';
import { buildLoadProgram, runJsonLoad, runLoad } from '../etcd/load.js';
import { Comparison, measureGrowth, measureSpeed } from '../etcd/measurements.js';
import type { Row } from '../measuring.js';
import type { BenchOptions } from './harness.js';

const rounds = 5;
const only = ['put-1', 'put-64', 'put-256', 'put-1000', 'get'];
const engines = serverKinds.filter((kind) => kind !== 'etcd');

/** Returns tables of the setup and the results. Skips etcd if it is not in the PATH and `--etcd` was not given. */
export async function measureBesideEtcd({ directory: data, etcd: given }: BenchOptions): Promise<Row[][]> {
  const etcd = given ?? 'etcd';
  const version = await runCommand(etcd, '--version').then(
    (output) => /[\d.]+/.exec(output)?.[0],
    (error: unknown) => (given === undefined ? undefined : Promise.reject(error)),
  );
  const hasGo = await hasGoClient();
  const servers = version === undefined ? engines : serverKinds;
  const runner = hasGo ? runLoad : runJsonLoad;
  const results = new Comparison();
  // Only the Go program can time a failover.
  const parts = hasGo ? [...only, 'failover'] : only;
  await measureSpeed({ servers, only: parts, rounds, etcd, data, runner, withLibrary: true }, results);
  const setup = {
    etcd: version ?? 'not found: install it, or pass --etcd',
    "client of etcd's API": hasGo
      ? "etcd's Go client"
      : "JSON from Node.js, because etcd's Go client was not found",
    figures: `median of ${rounds} rounds (range)`,
  };
  return [[setup], ...results.tables()];
}

/** Compares puts to a store that has 2,000,000 keys with puts to a small one. */
export async function measureLargeStore({ directory: data }: BenchOptions): Promise<Row[][]> {
  if (!(await hasGoClient()))
    return [[{ skipped: "needs Go and etcd's Go client: see npm run lab -- etcd --help" }]];
  const results = new Comparison();
  const options = { servers: engines, only, rounds, etcd: 'etcd', data, keys: 2_000_000 };
  for (const engine of engines) await measureGrowth(engine, options, results).finally(killSubprocesses);
  return results.tables();
}

function hasGoClient(): Promise<boolean> {
  return buildLoadProgram().then(
    () => true,
    () => false,
  );
}
