/** With a small heap and default limits, one user neither ends a process, nor blocks a leader, nor gets others refused. */
import { fileURLToPath } from 'node:url';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { createWebSocketClient, typedCalls } from '@synod/transport-ws/client';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

type Call = (method: string, input?: unknown, options?: object) => Promise<unknown>;

const program = fileURLToPath(new URL('small-heap-server.mjs', import.meta.url));
const ids = ['n1', 'n2', 'n3'];
const defaultElectionTimeoutMs = 1000;
const connectionsPerIdMax = 16;
const patient = { timeoutMs: 120_000 };
const servers: { readonly process: Subprocess; readonly url: string }[] = [];

beforeAll(async () => {
  const port = await reservePorts(ids.length);
  const peers = Object.fromEntries(ids.map((id, at) => [id, `ws://127.0.0.1:${port + at}`]));
  const start = async (id: string) => {
    // A busy machine would cause elections by itself. The tests compare the longest turn with the default instead.
    const options = { id, peers, directory: await temporaryDirectory(id), electionTimeoutMs: 4000 };
    const server = new Subprocess([
      process.execPath,
      '--max-old-space-size=256',
      program,
      JSON.stringify(options),
    ]);
    const [, ownPort] = await server.printed(/port (\d+)\./);
    servers.push({ process: server, url: `ws://127.0.0.1:${ownPort}/` });
  };
  await Promise.all(ids.map(start));
});
afterAll(cleanUp);

/** Connects without `createClient`, which would send one command at a time, and hide a refusal by repeating it. */
async function connect(url: string, credentials: string): Promise<Call> {
  const socket = createWebSocketClient({ url, credentials, onEvent() {} });
  onTestFinished(() => socket.close({ drainMs: 0 }));
  await socket.start();
  return typedCalls(socket) as Call;
}

/** Returns the attack of one connection: `count` commands at once, each in a session of its own. */
function flood(name: string, input: unknown, count: number, options: object = patient) {
  const once = async (call: Call) => {
    const session = await call('session', name, patient);
    await call(`command/${name}`, { session, number: 1, input }, options);
  };
  return (call: Call) => Promise.allSettled(Array.from({ length: count }, () => once(call)));
}

const gaps = (length: number) => Array(length).fill({ 1000: 0 });

it.each([
  ['refusals with large data', flood('refuse', 'x'.repeat(60_000), 8)],
  [
    'sessions',
    (call: Call) => Promise.all(Array.from({ length: 40 }, () => call('session', 'echo', patient))),
  ],
  ['large inputs and results', flood('echo', 'x'.repeat(1_900_000), 1)],
  ['small inputs with large results', flood('print', 3_000_000, 1)],
  ['results that just fit a session', flood('print', 500_000, 3)],
  ['inputs that grow in memory', flood('echo', gaps(2500), 1)],
  ['large inputs that are given up at once', flood('count', 'x'.repeat(1_900_000), 4, { timeoutMs: 200 })],
  ['invalid inputs', flood('echo', Array(9999).fill(0), 2)],
])('a flood of %s on all connections of a user', { timeout: 300_000 }, async (_, attack) => {
  const honest = await Promise.all(servers.map(({ url }) => connect(url, 'ada')));
  const sessions = await Promise.all(honest.map((call) => call('session', 'count', patient)));
  const report = () => Promise.all(honest.map((call) => call('report'))) as Promise<Record<string, number>[]>;
  const before = await report();
  const hostile = await Promise.all(
    servers.flatMap(({ url }) => Array.from({ length: connectionsPerIdMax }, () => connect(url, 'eve'))),
  );

  let isOver = false;
  const attacked = Promise.all(hostile.map(attack)).finally(() => {
    isOver = true;
  });
  const work = async (call: Call, at: number) => {
    for (let number = 1, isLast = false; !isLast; number++) {
      isLast = isOver;
      const answer = await call('command/count', { session: sessions[at], number, input: '' }, patient);
      expect(answer).toEqual({ value: expect.any(Number) });
    }
  };
  await Promise.all([attacked, ...honest.map(work)]);

  const after = await report();
  expect(servers.map(({ process }) => process.isRunning)).toEqual([true, true, true]);
  expect(after.map(({ term }) => term)).toEqual(before.map(({ term }) => term));
  for (const { longestTurnMs } of after) expect(longestTurnMs).toBeLessThan(defaultElectionTimeoutMs);
});
