/** A proxy in front of three processes that stream tokens, through a crash, a hang and a deploy. */
import { once } from 'node:events';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  cleanUp,
  needs,
  reservePorts,
  residentBytes,
  Subprocess,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { proxyNode } from '../src/fetch/proxy/index.js';
import { EndpointHealth } from '../src/index.js';
import { ask, listen } from './fronts.js';

afterEach(cleanUp);

/** After the input `hold`, new answers stop after their headers. After `hang`, they stop after their first token. */
const backendProgram = `
  import { createServer } from 'node:http';
  import { setTimeout as sleep } from 'node:timers/promises';
  const [name, port] = process.argv.slice(1);
  let mode = '';
  process.stdin.on('data', (line) => (mode = String(line)));
  createServer(async (request, response) => {
    response.flushHeaders();
    if (mode === 'hold') return console.log('holds');
    response.write(name);
    if (mode === 'hang') return console.log('hangs');
    for (let token = 0; token < 3; token++) await sleep(20), response.write(' token');
    response.end(' end');
  }).listen(port, '127.0.0.1', () => console.log('ready'));`;

interface Stream {
  readonly user: number;
  readonly phase: string;
  readonly status: number;
  readonly text: string;
  readonly isComplete: boolean;
}

/**
 * V8 frees used buffers when its young generation is full, or when they amount to 64 MB.
 * So even a bare pipe of `node:http` grows by more than 50 MB, unless the young generation is small.
 */
const flags = ['--max-semi-space-size=1'];

async function startProgram(program: string, ...args: string[]): Promise<Subprocess> {
  const command = [process.execPath, ...flags, '--input-type=module', '-e', program, ...args];
  const child = new Subprocess(command, { keepsInputOpen: true, cwd: new URL('..', import.meta.url) });
  await child.printed('ready');
  return child;
}

function untilTestEnds(): AbortSignal {
  const closing = new AbortController();
  onTestFinished(() => closing.abort());
  return closing.signal;
}

/** Starts the backends, the proxy, and 60 users who ask again and again. The proxy's clock can be moved forward. */
async function startJob() {
  const startBackend = async (id: string) => {
    const port = await reservePorts();
    return { id, url: `http://127.0.0.1:${port}`, child: await startProgram(backendProgram, id, `${port}`) };
  };
  const backends = await Promise.all([startBackend('a'), startBackend('b'), startBackend('c')]);
  const state = { phase: 'start', skippedMs: 0, isOver: false };
  const upstream = balancedFetch(
    backends.map(({ id, url }) => ({ id, url })),
    {
      health: new EndpointHealth({ inFlightMax: 16 }),
      firstByteTimeoutMs: 60_000,
      idleTimeoutMs: 3000,
      queue: { waitMs: 1e9 },
      sticky: { idleMs: 1e9 },
      nowMs: () => performance.now() + state.skippedMs,
    },
  );
  const url = await listen(
    (request, response) =>
      void proxyNode(upstream, request, response, { key: request.headers['x-user'], isIdempotent: true }),
    untilTestEnds(),
  );
  const streams: Stream[] = [];
  const users = Array.from({ length: 60 }, async (_, user) => {
    while (!state.isOver) {
      const { phase } = state;
      const { status, body, isComplete } = await ask(
        url,
        { method: 'POST', headers: { 'x-user': user } },
        'prompt',
      );
      streams.push({ user, phase, status, text: String(body), isComplete });
    }
  });
  /** Starts a phase, and returns for each user the backend of a stream that began and ended in it. */
  const enter = async (phase: string) => {
    state.phase = phase;
    const of = (user: number) =>
      streams.find((each) => each.user === user && each.phase === phase && each.isComplete);
    await waitFor(`all users in the phase ${phase}`, () => users.every((_, user) => of(user)) || undefined);
    return users.map((_, user) => of(user)?.text[0]);
  };
  return { backends, state, upstream, streams, users, enter };
}

async function restart(child: Subprocess): Promise<void> {
  await child.stop();
  child.start();
  await child.printed('ready');
}

it('only streams that had begun on a failing backend fail, and a drain keeps its sessions', async () => {
  const { backends, state, upstream, streams, users, enter } = await startJob();
  const [a, b] = backends;
  expect(new Set(await enter('calm')).size).toBe(3);

  state.phase = 'kill a';
  a.child.child.stdin.write('hold');
  await a.child.printed('holds');
  await restart(a.child);
  await enter('hang b');
  b.child.child.stdin.write('hang');
  await b.child.printed('hangs');
  b.child.child.stdin.write('work');
  await enter('repaired');
  const failedBefore = streams.filter(({ isComplete }) => !isComplete);

  for (const { id, child } of backends) {
    const before = await enter(`before ${id}`);
    const drained = upstream.drain(id, { keepStickyMs: 600_000 });
    expect(await enter(`draining ${id}`)).toEqual(before);
    state.skippedMs += 600_000;
    await drained;
    await restart(child);
    const moved = await enter(`drained ${id}`);
    expect(moved.map((now, user) => now !== before[user])).toEqual(before.map((was) => was === id));
    upstream.resume(id);
    expect(await enter(`resumed ${id}`)).toEqual(moved);
  }
  state.isOver = true;
  await Promise.all(users);

  const failed = streams.filter(
    ({ status, text }) => status !== 200 || !text.endsWith(' token token token end'),
  );
  expect(failed).toEqual(failedBefore);
  expect(failed.filter(({ text }) => !/^(a( token)*|b)$/.test(text))).toEqual([]);
  expect(failed.map(({ text }) => text)).toContain('b');
  console.log(`${failed.length} of ${streams.length} streams failed`);
});

const proxyProgram = `
  import { createServer } from 'node:http';
  import { pipeline } from 'node:stream/promises';
  import { balancedFetch } from '@synod/balancer/fetch';
  import { proxy, proxyNode } from '@synod/balancer/proxy';
  const [form, port, url] = process.argv.slice(1);
  const upstream = balancedFetch([url]);
  createServer(async (request, response) => {
    if (form === 'proxyNode') await proxyNode(upstream, request, response);
    else await pipeline((await proxy(upstream, new Request('http://front' + request.url), { trustsForwarded: true })).body, response);
  }).listen(port, '127.0.0.1', () => console.log('ready'));`;

for (const form of ['proxyNode', 'proxy'])
  it(...needs('Linux', `${form} passes 1 GB to a slow client with less than 50 MB of memory`), async () => {
    const megabyte = Buffer.alloc(1e6);
    const send = async (megabytes: number, response: ServerResponse) => {
      for (let left = megabytes; left > 0; left--)
        if (!response.write(megabyte)) await once(response, 'drain');
      response.end();
    };
    const url = await listen(
      ({ url: path }, response) => void send(Number(path?.slice(1)), response),
      untilTestEnds(),
    );
    const port = await reservePorts();
    const { pid } = await startProgram(proxyProgram, form, `${port}`, url);
    // The first requests load and compile the HTTP client.
    for (let count = 0; count < 3; count++) await ask(`http://127.0.0.1:${port}/1`);
    const before = residentBytes(pid);
    const [response]: IncomingMessage[] = await once(get(`http://127.0.0.1:${port}/1000`), 'response');
    let [bytes, pauses, most] = [0, 0, 0];
    for await (const chunk of response ?? []) {
      bytes += chunk.length;
      if (bytes < pauses * 5e6) continue;
      await sleep(pauses++ % 100 === 0 ? 1000 : 10);
      most = Math.max(most, residentBytes(pid) - before);
    }
    console.log(`${form} grew by ${Math.round(most / 1e6)} MB`);
    expect(bytes).toBe(1e9);
    expect(most).toBeLessThan(50e6);
  });
