/**
 * Runs real clusters for tests, with the built program. Uses only its command line, its REST interface and signals.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import * as fs from 'node:fs/promises';
import * as net from 'node:net';
import * as os from 'node:os';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClusterDocument, NodeStatusDocument, NodeViewDocument } from '../src/rest/rest-documents.js';

/** The built program. */
const program = fileURLToPath(new URL('../dist/main.js', import.meta.url));

/** Result of a program that has exited. */
export interface Exited {
  /** Exit code, or `null` when a signal ended it. */
  readonly code: number | null;
  /** The signal that killed it, if any. */
  readonly signal: NodeJS.Signals | null;
  /** Its standard output. */
  readonly stdout: string;
  /** Its standard error. */
  readonly stderr: string;
}

/** A running program and its output so far. */
export class Program {
  /** Its process. */
  readonly child: ChildProcess;
  /** Resolves when the program has exited. */
  readonly ended: Promise<Exited>;
  stdout = '';
  stderr = '';

  constructor(
    args: readonly string[],
    input?: string | Uint8Array,
    env: NodeJS.ProcessEnv = {},
    descriptors?: number,
  ) {
    const command = [process.execPath, program, ...args];
    const limited = ['sh', '-c', `ulimit -n ${descriptors}; exec "$0" "$@"`, ...command];
    const [file = '', ...rest] = descriptors === undefined ? command : limited;
    this.child = spawn(file, rest, {
      stdio: ['pipe', 'pipe', 'pipe'],
      // Its own process group, as in a terminal, where Ctrl-C sends the signal to the whole group.
      detached: true,
      // pnpm sets NODE_PATH for the tests, which would hide imports that fail for users.
      env: { ...process.env, NODE_PATH: '', NO_COLOR: '1', ...env },
    });
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => (this.stdout += text));
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.stderr += text));
    this.child.stdin?.on('error', () => {});
    this.child.stdin?.end(input);
    this.ended = new Promise((resolve) => {
      this.child.on('close', (code, signal) =>
        resolve({ code, signal, stdout: this.stdout, stderr: this.stderr }),
      );
    });
  }

  /** Waits until the output matches a pattern. Throws if the program exits before. */
  async printed(pattern: RegExp, timeoutMs = 30_000): Promise<RegExpExecArray> {
    return await waitFor(
      `${pattern} in the output`,
      () => {
        const match = pattern.exec(this.stdout);
        if (match === null && this.child.exitCode !== null)
          throw new Error(`the program has exited: ${this.stdout}${this.stderr}`);
        return match ?? undefined;
      },
      timeoutMs,
    );
  }
}

/**
 * Runs the program and waits until it exits.
 *
 * @param args - Arguments of the program.
 * @param input - Standard input.
 */
export async function runSynod(args: readonly string[], input?: string | Uint8Array): Promise<Exited> {
  return await new Program(args, input).ended;
}

/**
 * Polls until a condition is met.
 *
 * @param what - Description of the condition, for the error message.
 * @param poll - Returns `undefined` while the condition is not met.
 * @param timeoutMs - Maximum time to wait.
 */
export async function waitFor<Value>(
  what: string,
  poll: () => Value | undefined | Promise<Value | undefined>,
  timeoutMs = 30_000,
): Promise<Value> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const value = await poll();
    if (value !== undefined) return value;
    if (performance.now() > deadline)
      throw new Error(`timeout after ${timeoutMs} ms while waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
}

/**
 * Creates a temporary directory.
 *
 * @param name - Part of the directory name.
 */
export async function temporaryDirectory(name: string): Promise<string> {
  return await fs.mkdtemp(path.join(os.tmpdir(), `synod-${name}-`));
}

/** Returns whether a process exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Options of a cluster. */
export interface ClusterStart {
  /** Number of nodes. Default 3. */
  readonly nodes?: number;
  /** Data directory. Default: a temporary one, which `stop` removes. */
  readonly data?: string;
  /** Whether nodes can be killed and restarted. Default `true`. */
  readonly allowFaults?: boolean;
  /** Additional arguments for `synod up`. */
  readonly args?: readonly string[];
  /** Maximum number of file descriptors of each process. Default: the limit of this process. */
  readonly descriptors?: number;
}

/**
 * Reserves a hundred ports for a cluster until this process ends, and returns the first one, for the gateway. The nodes
 * use others of the same hundred. Test files run in parallel: without this reservation, a cluster could take the port of
 * another one's killed node. The process that listens on the last port of a hundred has reserved it.
 */
export async function reservePorts(): Promise<number> {
  for (let first = 10_000; first < 20_000; first += 100) {
    const guard = net.createServer().unref();
    const isReserved = await new Promise<boolean>((resolve) => {
      guard.once('error', () => resolve(false));
      guard.listen({ host: '127.0.0.1', port: first + 99, exclusive: true }, () => resolve(true));
    });
    if (isReserved) return first;
  }
  throw new Error('all ports from 10000 to 19999 are reserved by other tests');
}

/** A cluster started by `synod up`. */
export class ClusterProcess {
  /** The process `synod up`, which contains the gateway. */
  readonly up: Program;
  /** URL of the gateway. */
  readonly gatewayUrl: string;
  /** Directory of the cluster. */
  readonly data: string;
  readonly #ownsData: boolean;

  private constructor(up: Program, gatewayUrl: string, data: string, ownsData: boolean) {
    this.up = up;
    this.gatewayUrl = gatewayUrl;
    this.data = data;
    this.#ownsData = ownsData;
  }

  /** Starts a cluster on free ports and waits until it has a leader. */
  static async start(start: ClusterStart = {}): Promise<ClusterProcess> {
    const { nodes = 3, allowFaults = true, args = [] } = start;
    const data = start.data ?? (await temporaryDirectory('cluster'));
    const faults = allowFaults ? ['--allow-faults'] : [];
    const flags = [
      '--nodes',
      String(nodes),
      '--port',
      String(await reservePorts()),
      '--data',
      data,
      ...faults,
      ...args,
    ];
    const up = new Program(['up', ...flags], undefined, {}, start.descriptors);
    const [, gatewayUrl = ''] = await up.printed(/gateway\s+(http:\/\/\S+)/);
    return new ClusterProcess(up, gatewayUrl, data, start.data === undefined);
  }

  /** Returns the state of the cluster from the gateway. */
  async cluster(): Promise<ClusterDocument> {
    return await getJson<ClusterDocument>(`${this.gatewayUrl}/v1/cluster`);
  }

  /** Returns the state of one node from the gateway. */
  async node(id: string): Promise<NodeViewDocument> {
    const node = (await this.cluster()).nodes.find((each) => each.id === id);
    if (node === undefined) throw new Error(`unknown node ${id}`);
    return node;
  }

  /** Returns the status of a node from the node itself. */
  async status(id: string): Promise<NodeStatusDocument> {
    return await getJson<NodeStatusDocument>(`${(await this.node(id)).url}/v1/status`);
  }

  /** Waits for a leader and returns its id. With `not`, waits for a leader with another id. */
  async leader(not?: string, timeoutMs?: number): Promise<string> {
    return await waitFor(
      'a leader',
      async () => {
        const { leader } = await this.cluster();
        return leader === not ? undefined : leader;
      },
      timeoutMs,
    );
  }

  /** Returns the process ids of all running nodes. */
  async pids(): Promise<readonly number[]> {
    const { nodes } = await this.cluster();
    return nodes.flatMap(({ process }) => (process?.pid === undefined ? [] : [process.pid]));
  }

  /** Kills the process of a node with SIGKILL, as a crash would. */
  async kill(id: string): Promise<void> {
    const pid = (await this.node(id)).process?.pid;
    if (pid === undefined) throw new Error(`${id} is not running`);
    process.kill(pid, 'SIGKILL');
    await waitFor(`the exit of ${id}`, async () =>
      (await this.node(id)).process?.pid === undefined ? true : undefined,
    );
  }

  /** Restarts a killed node and waits until it has applied all committed entries. */
  async restart(id: string): Promise<void> {
    await this.restartOnly(id);
    await this.caughtUp(id);
  }

  /** Restarts a killed node without waiting for it. */
  async restartOnly(id: string): Promise<void> {
    const response = await fetch(`${this.gatewayUrl}/v1/faults/${id}/restart`, { method: 'POST' });
    if (!response.ok) throw new Error(await response.text());
  }

  /** Waits until a node has applied all currently committed entries. */
  async caughtUp(id: string): Promise<void> {
    const { nodes } = await this.cluster();
    const committed = Math.max(...nodes.map(({ status }) => status?.engine?.commitIndex ?? 0));
    await waitFor(`${id} to catch up with ${committed}`, async () => {
      const status = await this.status(id).catch(() => undefined);
      const applied = status?.state === 'running' ? (status.engine?.appliedIndex ?? 0) : 0;
      return applied >= committed ? true : undefined;
    });
  }

  /** Sets a key through the gateway and returns the revision. */
  async put(
    key: string,
    value: string | Uint8Array,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<number> {
    const response = await fetch(`${this.gatewayUrl}/v1/kv/${encodeURIComponent(key)}`, {
      method: 'PUT',
      body: Buffer.from(value),
      headers,
    });
    const document = await readJson<{ readonly revision: number }>(response);
    return document.revision;
  }

  /** Reads a key through the gateway with a linearizable read. */
  async get(key: string): Promise<string | undefined> {
    const response = await fetch(`${this.gatewayUrl}/v1/kv/${encodeURIComponent(key)}`);
    if (response.status === 404) return undefined;
    return (await readJson<{ readonly value: string }>(response)).value;
  }

  /** Stops the cluster and removes its data directory if it is a temporary one. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<Exited> {
    this.up.child.kill(signal);
    const ended = await this.up.ended;
    // If `synod up` was killed, its nodes may still be closing their files.
    if (this.#ownsData)
      await fs.rm(this.data, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
    return ended;
  }
}

/** Parses a JSON response. Throws its status and body if it is an error. */
export async function readJson<Document>(response: Response): Promise<Document> {
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status}: ${text}`);
  return JSON.parse(text);
}

async function getJson<Document>(url: string): Promise<Document> {
  return await readJson<Document>(await fetch(url));
}
