/** Compares `@synod/balancer/proxy` with other proxies. Each has a process of its own, whose processor time is measured. */
import { once } from 'node:events';
import { Agent, createServer, get } from 'node:http';
import { fileURLToPath } from 'node:url';
import { reservePorts, Subprocess } from '@synod/testing/internal/processes';
import { WebSocket, WebSocketServer } from 'ws';
import { concurrently, type Row, times } from '../../measuring.js';
import { type BenchOptions, takeTurns } from '../harness.js';
import { installPeers } from './comparison.js';
import type { ProxyName } from './proxy-process.js';

/** The other proxies, and the servers that they need. */
export const proxyPeers = [
  'hono@5.0.9',
  '@hono/node-server@2.2.0',
  'fastify@5.12.10',
  '@fastify/reply-from@12.9.2',
  '@fastify/http-proxy@11.7.2',
  'http-proxy-3@2.0.2',
  'httpxy@0.5.6',
];

interface Job {
  readonly title: string;
  /** Times are reported relative to the first one. */
  readonly names: readonly ProxyName[];
  readonly bytes: number;
  readonly inFlight: number;
  /** Requests in a round, and the number of units, such as megabytes, in each of them. */
  readonly requests: number;
  readonly units: number;
  /** Whether a request is a message and its echo, on one of `inFlight` WebSockets. */
  readonly usesWebSockets?: true;
}

const small = { bytes: 100, inFlight: 16, requests: 1000, units: 1 };
const jobs: readonly Job[] = [
  { title: 'a small request in Hono', names: ['hono/proxy', 'proxy'], ...small },
  { title: 'a small request', names: ['@fastify/reply-from', 'http-proxy-3', 'proxyNode'], ...small },
  {
    title: '1 MB of a large body',
    names: ['@fastify/reply-from', 'http-proxy-3', 'hono/proxy', 'proxy', 'proxyNode'],
    bytes: 32e6,
    inFlight: 1,
    requests: 3,
    units: 32,
  },
  {
    title: "a WebSocket's message and its echo",
    names: ['httpxy', 'http-proxy-3', '@fastify/http-proxy', 'proxyNode'],
    ...small,
    requests: 4000,
    usesWebSockets: true,
  },
];
const warmUpRounds = 8;
const rounds = 11;

/** Installs the peers, and returns a table of the processor time of each proxy. */
export async function compareProxies(options: BenchOptions): Promise<Row[][]> {
  const cwd = await installPeers(proxyPeers, options);
  const rows: Row[] = [];
  for (const job of jobs) rows.push(...(await measure(job, cwd)));
  return [rows];
}

async function measure(job: Job, cwd: string): Promise<Row[]> {
  const body = Buffer.alloc(job.bytes, 'x');
  const server = createServer({ keepAliveTimeout: 600_000 }, (_, response) =>
    response.setHeader('content-type', 'text/plain').end(body),
  );
  new WebSocketServer({ server }).on('connection', (socket) =>
    socket.on('message', (data) => socket.send(data)),
  );
  const serverPort = await reservePorts();
  await once(server.listen(serverPort, '127.0.0.1'), 'listening');
  const agent = new Agent({ keepAlive: true });
  const program = fileURLToPath(new URL('./proxy-process.js', import.meta.url));
  const start = async (name: ProxyName) => {
    const port = await reservePorts();
    // A process that waits for its turn must not be taken for idle, and lose its compiled code.
    const command = [process.execPath, '--no-memory-reducer', program, name, `${port}`, `${serverPort}`];
    const child = new Subprocess(command, { cwd, keepsInputOpen: true });
    await child.printed('ready');
    const send = job.usesWebSockets
      ? await openWebSockets(port, job.inFlight, body)
      : () => download(port, agent, job.bytes);
    return { name, child, send };
  };
  const round = async ({ child, send }: Awaited<ReturnType<typeof start>>) => {
    const before = await microsecondsOf(child);
    await concurrently(job.requests, job.inFlight, send);
    return ((await microsecondsOf(child)) - before) / job.requests / job.units;
  };
  const proxies = await Promise.all(job.names.map(start));
  await takeTurns(proxies, warmUpRounds, round);
  const results = await takeTurns(proxies, rounds, round);
  for (const { child } of proxies) await child.stop();
  agent.destroy();
  server.close();
  return results.map(({ candidate, median, ofFirst }) => ({
    job: job.title,
    proxy: candidate.name,
    'µs each': median(Number),
    'time / first': times(ofFirst(Number)),
  }));
}

async function microsecondsOf(child: Subprocess): Promise<number> {
  const question = `at ${child.output.length}:`;
  child.child.stdin.write(`${question}\n`);
  const [, microseconds] = await child.printed(new RegExp(`${question} (\\d+)\n`));
  return Number(microseconds);
}

/** Returns a function that sends a message on an idle WebSocket, and waits for its echo. */
async function openWebSockets(port: number, count: number, message: Buffer): Promise<() => Promise<void>> {
  // The sockets break when their proxy is stopped.
  const idle = Array.from({ length: count }, () =>
    new WebSocket(`ws://127.0.0.1:${port}/`).on('error', () => {}),
  );
  await Promise.all(idle.map((socket) => once(socket, 'open')));
  return async () => {
    const socket = idle.pop();
    if (socket === undefined) throw new Error('more messages are in flight than there are WebSockets');
    socket.send(message);
    await once(socket, 'message');
    idle.push(socket);
  };
}

function download(port: number, agent: Agent, expectedBytes: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const headers = { accept: '*/*', 'user-agent': 'bench' };
    get({ host: '127.0.0.1', port, agent, headers }, (response) => {
      let bytes = 0;
      response.on('data', (chunk: Buffer) => (bytes += chunk.length)).on('error', reject);
      response.on('end', () =>
        bytes === expectedBytes ? resolve() : reject(new Error(`a proxy sent ${bytes} bytes`)),
      );
    }).on('error', reject);
  });
}
