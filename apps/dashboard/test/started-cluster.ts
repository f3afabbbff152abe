// Starts a cluster of three nodes and a gateway in a temporary directory, with fault injection and recording enabled.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as net from 'node:net';
import * as os from 'node:os';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';

const program = fileURLToPath(new URL('../../cluster/dist/main.js', import.meta.url));
const startTimeoutMs = 60_000;

/** A running cluster. */
export interface StartedCluster {
  /** Address of the gateway, which serves the page. */
  readonly url: string;
  /** Starts another node with `--join`. Does not wait until it has joined. */
  join(id: string): Promise<void>;
  /** Stops all its processes and removes its data. */
  stop(): Promise<void>;
}

/**
 * Starts a cluster and waits until it has a leader.
 *
 * @param more - Additional arguments for `synod up`.
 */
export async function startCluster(...more: readonly string[]): Promise<StartedCluster> {
  const data = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-dashboard-'));
  const args = [
    program,
    'up',
    '--nodes',
    '3',
    '--port',
    '0',
    '--allow-faults',
    '--data',
    data,
    '--record',
    path.join(data, 'recordings'),
    ...more,
  ];
  const up = spawn(process.execPath, args, {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, NO_COLOR: '1' },
  });
  let printed = '';
  const children: ChildProcess[] = [up];
  const ended = [once(up, 'close')];
  const stop = async (): Promise<void> => {
    for (const child of children) child.kill('SIGTERM');
    await Promise.all(ended);
    fs.rmSync(data, { recursive: true, force: true });
  };
  const url = await new Promise<string>((resolve, reject) => {
    const fail = () => reject(new Error(`the cluster did not start:\n${printed}`));
    const timer = setTimeout(fail, startTimeoutMs);
    const read = (text: string): void => {
      printed += text;
      const address = /gateway\s+(http:\/\/[\w.:]+)/.exec(printed)?.[1];
      if (address === undefined) return;
      clearTimeout(timer);
      resolve(`${address}/`);
    };
    up.stdout.setEncoding('utf8').on('data', read);
    up.stderr.setEncoding('utf8').on('data', read);
    up.on('close', fail);
  }).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const join = async (id: string): Promise<void> => {
    const own = [
      '--id',
      id,
      '--data',
      path.join(data, id),
      '--listen',
      await freeAddress(),
      '--client-listen',
      await freeAddress(),
    ];
    const node = spawn(process.execPath, [program, 'node', '--join', url, ...own], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    children.push(node);
    ended.push(once(node, 'close'));
  };
  return { url, join, stop };
}

let nextPort = 7200;

/** Returns an unused address. Its port is below the range that the system uses for outgoing connections. */
async function freeAddress(): Promise<string> {
  const port = nextPort++;
  const isFree = await new Promise((resolve) => {
    const probe = net.createServer().on('error', () => resolve(false));
    probe.listen(port, '127.0.0.1', () => probe.close(() => resolve(true)));
  });
  return isFree ? `127.0.0.1:${port}` : await freeAddress();
}
