/**
 * Compares the calls, streams and live views of `@synod/transport-ws` with those of other libraries, over loopback. Each
 * candidate has a process for its server and one for its clients, so that none shares its heap or compiled code.
 */
import { median, type Row, times } from '../../measuring.js';
import { type BenchOptions, selectedRows, takeTurns } from '../harness.js';
import { type Comparison, installPeers, measureBundles } from '../packages/comparison.js';
import type { CandidateName } from './call-process.js';
import { type Job, jobs } from './jobs.js';
import { microsecondsEach, type Pair, startPair } from './process-pair.js';

/** The other libraries. socket.io is a dependency of this program. */
export const callPeers = [
  'birpc@4.2.0',
  '@trpc/server@11.37.2',
  '@trpc/client@11.37.2',
  '@orpc/server@2.0.4',
  '@orpc/client@2.0.4',
  'capnweb@0.13.1',
];

const imports: Comparison['imports'] = [
  ['@synod/transport-ws', 'createWebSocketTransport, typedCalls'],
  ['@synod/transport-ws/client', 'createWebSocketClient, typedCalls', 'browser'],
  ['birpc', 'createBirpc', 'browser'],
  ['@trpc/client', 'createTRPCClient, createWSClient, wsLink', 'browser'],
  ['@orpc/client/websocket', 'RPCLink', 'browser'],
  ['capnweb', 'newWebSocketRpcSession, RpcTarget', 'browser'],
];
const names: readonly CandidateName[] = [
  'Synod',
  'birpc',
  'socket.io',
  'tRPC',
  'oRPC',
  "Cap'n Web",
  'Synod mesh',
];
const rounds = 7;

/** Installs the peers, and returns a table of processor times in microseconds, and a table of bundle sizes. */
export async function compareCalls(options: BenchOptions): Promise<Row[][]> {
  const cwd = await installPeers(callPeers, options);
  const pairs: Pair[] = [];
  for (const name of names) pairs.push(await startPair(name, cwd));
  const rows: Row[] = [];
  for (const [title, job] of selectedRows(jobs, options)) {
    const candidates = pairs.filter(({ name }) => !(job.isFanOut && name === 'Synod mesh'));
    rows.push(await measureRow(candidates, title, job, options.durationMs));
  }
  return [rows, await measureBundles(imports, cwd)];
}

/**
 * Gives each candidate `durationMs` of processor time to warm up, and half as much for the rounds. The warm-up is the
 * longer part, because V8 optimizes a function only after thousands of calls, and its compiler's time is counted too.
 */
async function measureRow(pairs: readonly Pair[], title: string, job: Job, durationMs: number): Promise<Row> {
  for (const pair of pairs) await microsecondsEach(pair, title, job, durationMs);
  const results = await takeTurns(pairs, rounds, (pair) =>
    microsecondsEach(pair, title, job, durationMs / 2 / rounds),
  );
  const roundsOf = (name: CandidateName) =>
    results.find(({ candidate }) => candidate.name === name)?.rounds ?? [];
  const ratioTo = (peer: CandidateName) =>
    median(roundsOf('Synod').map((own, round) => own / (roundsOf(peer)[round] ?? Number.NaN)));
  return {
    'µs each': title,
    ...Object.fromEntries(results.map(({ candidate, median }) => [candidate.name, median(Number)])),
    'Synod / better of birpc and socket.io': times(Math.max(ratioTo('birpc'), ratioTo('socket.io'))),
  };
}
