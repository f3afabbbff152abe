/**
 * Compares the calls, streams and live views of `@synod/transport-ws` with those of other libraries, over loopback. Each
 * candidate has a process for its server and one for its clients, so that none shares its heap or compiled code.
 */
import { fileURLToPath } from 'node:url';
import { reservePorts, Subprocess } from '@synod/testing/internal/processes';
import { median, type Row, times } from '../../measuring.js';
import { type BenchOptions, takeTurns } from '../harness.js';
import { type Comparison, installPeers, measureBundles } from '../packages/comparison.js';
import type { CandidateName, Totals } from './call-process.js';
import { type Job, jobs } from './jobs.js';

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

/** The two processes of a candidate. */
interface Pair {
  readonly name: CandidateName;
  readonly server: Subprocess;
  readonly client: Subprocess;
}

/** Installs the peers, and returns a table of processor times in microseconds, and a table of bundle sizes. */
export async function compareCalls(options: BenchOptions): Promise<Row[][]> {
  const cwd = await installPeers(callPeers, options);
  const pairs: Pair[] = [];
  for (const name of names) pairs.push(await startPair(name, cwd));
  const rows: Row[] = [];
  for (const [title, job] of Object.entries(jobs)) {
    if (options.rows?.some((text) => title.includes(text)) === false) continue;
    const candidates = pairs.filter(({ name }) => !(job.isFanOut && name === 'Synod mesh'));
    rows.push(await measureRow(candidates, title, job, options.durationMs));
  }
  return [rows, await measureBundles(imports, cwd)];
}

async function startPair(name: CandidateName, cwd: string): Promise<Pair> {
  const program = fileURLToPath(new URL('./call-process.js', import.meta.url));
  const port = await reservePorts(2);
  // A process that waits for its turn must not be taken for idle, and lose its compiled code.
  const start = (role: string) =>
    new Subprocess([process.execPath, '--no-memory-reducer', program, name, role, `${port}`], {
      cwd,
      keepsInputOpen: true,
    });
  const pair = { name, server: start('server'), client: start('client') };
  await Promise.all([ask(pair.server), ask(pair.client)]);
  return pair;
}

/** Gives each candidate `durationMs` of processor time: one half to warm up, and the other for the rounds. */
async function measureRow(pairs: readonly Pair[], title: string, job: Job, durationMs: number): Promise<Row> {
  for (const pair of pairs) await microsecondsEach(pair, title, job, durationMs / 2);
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

/** Lets a candidate work until its two processes have used `durationMs` of processor time. */
async function microsecondsEach(
  { server, client }: Pair,
  title: string,
  { units = 1, isFanOut }: Job,
  durationMs: number,
): Promise<number> {
  const [clientBefore, serverBefore] = await Promise.all([ask(client), ask(server)]);
  for (;;) {
    const { processorUs, operations } = await ask(client, title);
    const serverUs = (await ask(server)).processorUs - serverBefore.processorUs;
    const bothUs = serverUs + processorUs - clientBefore.processorUs;
    if (bothUs >= durationMs * 1000)
      return (isFanOut ? serverUs : bothUs) / (operations - clientBefore.operations) / units;
  }
}

/** Returns the totals of a process, after it has worked for a moment at the job with this title, if there is one. */
async function ask(child: Subprocess, title = ''): Promise<Totals> {
  const number = child.output.length;
  child.child.stdin.write(`${number} ${title}\n`);
  const [, totals = ''] = await child.printed(new RegExp(`answer ${number} (.*)\n`));
  return JSON.parse(totals);
}
