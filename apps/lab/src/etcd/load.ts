/**
 * Generates load for benchmarks. `runLoad` uses the Go program in `apps/lab/etcd-load`, which is built on etcd's Go
 * client. If that program cannot be built, `runJsonLoad` can send puts and reads from this process instead.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { HttpClient } from '@synod/etcd-tests';
import { runCommand, Subprocess } from '@synod/testing/internal/processes';
import { concurrently, quantile } from '../measuring.js';

/** The flags of the load generator, which are described in its `main.go`. */
export interface Load {
  readonly workload: string;
  readonly count?: number;
  readonly inFlight?: number;
  readonly keys?: number;
  readonly first?: number;
  readonly pid?: number;
}

/** The duration of a load, and the 99th percentile of the durations of its requests. */
export type Timing = Record<'seconds' | 'p99Ms', number>;

/** Runs a workload, and spreads its requests over the nodes at `urls`. Rejects if any request fails. */
export type LoadRunner = (urls: readonly string[], load: Load) => Promise<Timing>;

/** The value of every put. */
export const value = 'v'.repeat(256);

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

/** Runs a workload with etcd's Go client and returns its times, by name. Rejects if any request fails. */
export async function runLoad<Name extends string = keyof Timing>(
  endpoints: readonly string[],
  load: Load,
): Promise<Record<Name, number>> {
  const flags = Object.entries({ endpoints, ...load }).map(([name, value]) => `-${name}=${value}`);
  return JSON.parse(await runCommand(program, ...flags));
}

/** Runs the workloads `fill`, `put` and `get` through etcd's JSON gateway. */
export const runJsonLoad: LoadRunner = async (urls, load) => {
  const http = new HttpClient();
  const isRead = load.workload === 'get';
  const fields = isRead ? {} : { value: btoa(value) };
  return await timeRequests(load, async (key, number) => {
    const url = `${urls[number % urls.length]}/v3/kv/${isRead ? 'range' : 'put'}`;
    const { status, body } = await http.send('POST', url, JSON.stringify({ key: btoa(key), ...fields }));
    if (status !== 200) throw new Error(`POST ${url} returned ${status}: ${body}`);
  }).finally(() => http.close());
};

/**
 * Makes and times the requests of a workload, with the same keys as the Go program. The workload `fill` makes one
 * request per key, and the other workloads make `count` requests.
 */
export async function timeRequests(
  { workload, keys = 1000, count = 1, inFlight = 1, first = 0 }: Load,
  request: (key: string, number: number) => Promise<unknown>,
): Promise<Timing> {
  const total = workload === 'fill' ? keys : count;
  const durationsMs: number[] = [];
  const startMs = performance.now();
  await concurrently(total, inFlight, async (turn) => {
    const number = first + turn;
    const beganMs = performance.now();
    await request(`key-${String((number * 15_485_863) % keys).padStart(12, '0')}`, number);
    durationsMs.push(performance.now() - beganMs);
  });
  return { seconds: (performance.now() - startMs) / 1000, p99Ms: quantile(durationsMs, 0.99) };
}
