/** A cluster of real processes that run counting-node.mjs, each behind a proxy that can partition the network. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from './free-ports.js';

/** A call as its process reported it. Times are in milliseconds. */
export interface Call {
  readonly call: string;
  readonly kind: 'increment' | 'read';
  readonly counter: string;
  readonly at: number;
  /** Missing if the process was killed first. */
  outcome?: Outcome;
}

interface Outcome {
  readonly at: number;
  readonly value?: number;
  readonly effect?: 'none' | 'unknown';
  readonly code?: string;
}

type Line =
  | ({ readonly type: 'call' } & Call)
  | ({ readonly type: 'outcome'; readonly call: string } & Outcome)
  | { readonly type: 'connected'; readonly port: number }
  | { readonly type: 'reply'; readonly value: unknown };

interface NodeProcess {
  readonly child: ChildProcessWithoutNullStreams;
  readonly replies: unknown[];
  /** Number of its increments that succeeded. */
  increments: number;
}

const program = fileURLToPath(new URL('./counting-node.mjs', import.meta.url));
const waitMsMax = 60_000;

/** Starts, stops and partitions the processes, and collects their calls. */
export class ProcessCluster {
  readonly calls = new Map<string, Call>();
  /** Version of the machine for processes that start from now on. */
  version = 1;
  readonly #directory: string;
  readonly #engine: string;
  readonly #options = new Map<string, { readonly address: string; readonly [name: string]: unknown }>();
  readonly #processes = new Map<string, NodeProcess>();
  readonly #proxies: Server[] = [];
  /** The nodes that opened connections, by local port. */
  readonly #origins = new Map<number | undefined, string>();
  /** Sockets of the proxies, each with a function that returns whether its data is held back. */
  readonly #sockets = new Map<Socket, () => boolean>();
  #isCut: (from: string | undefined, to: string | undefined) => boolean = () => false;

  constructor(directory: string, engine: string) {
    this.#directory = directory;
    this.#engine = engine;
  }

  /** The running nodes. */
  get ids(): readonly string[] {
    return [...this.#processes.keys()];
  }

  /** Starts three founding members. */
  async found(): Promise<void> {
    const peers: Record<string, string> = {};
    for (const id of ['n1', 'n2', 'n3']) peers[id] = await this.#configure(id, { peers });
    for (const id of Object.keys(peers)) this.start(id);
  }

  /** Starts a new node that joins at a running one, and returns its id. */
  async join(member: string): Promise<string> {
    const id = `n${this.#options.size + 1}`;
    await this.#configure(id, { join: this.#options.get(member)?.address });
    this.start(id);
    return id;
  }

  /** Starts a node with the options of its first start. */
  start(id: string): void {
    const child = spawn(process.execPath, [
      program,
      `${this.version}`,
      JSON.stringify(this.#options.get(id)),
    ]);
    const node: NodeProcess = { child, replies: [], increments: 0 };
    child.stderr.pipe(process.stderr, { end: false });
    createInterface({ input: child.stdout }).on('line', (text) => this.#receive(id, node, JSON.parse(text)));
    this.#processes.set(id, node);
  }

  /** Ends a process, with `node.close()` or with SIGKILL. */
  async stop(id: string, how: 'close' | 'kill'): Promise<void> {
    const { child } = this.#process(id);
    this.#processes.delete(id);
    if (how === 'close') child.stdin.end();
    else child.kill('SIGKILL');
    const [code] = await once(child, 'close');
    if (how === 'close' && code !== 0) throw new Error(`${id} closed with exit code ${code}`);
  }

  /** Pauses or resumes a process. */
  signal(id: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process(id).child.kill(signal);
  }

  /** Holds back the data of the chosen directions, and delivers that of all others. Connections stay open. */
  partition(isCut: (from: string | undefined, to: string | undefined) => boolean): void {
    this.#isCut = isCut;
    this.#applyPartition();
  }

  /** Sends one of the `requests` of counting-node.mjs, and returns the reply. */
  async request(id: string, line: string): Promise<unknown> {
    this.#process(id).child.stdin.write(`${line}\n`);
    await this.#until(id, `reply to ${line}`, ({ replies }) => replies.length > 0);
    return this.#process(id).replies.shift();
  }

  /** Waits until more commands have succeeded on each of these nodes. */
  async progress(ids = this.ids): Promise<void> {
    await Promise.all(
      ids.map((id) => {
        const goal = this.#process(id).increments + 10;
        return this.#until(id, 'complete calls', ({ increments }) => increments >= goal);
      }),
    );
  }

  /** Kills all processes and closes the proxies. */
  close(): void {
    for (const { child } of this.#processes.values()) child.kill('SIGKILL');
    for (const proxy of this.#proxies) proxy.close();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  #receive(id: string, node: NodeProcess, line: Line): void {
    if (line.type === 'call') this.calls.set(line.call, line);
    else if (line.type === 'reply') node.replies.push(line.value);
    else if (line.type === 'connected') {
      this.#origins.set(line.port, id);
      this.#applyPartition();
    } else {
      const call = this.calls.get(line.call);
      if (call !== undefined) call.outcome = line;
      if (call?.kind === 'increment' && line.value !== undefined) node.increments++;
    }
  }

  /** Opens the proxy of a node, stores its options, and returns its address. */
  async #configure(id: string, options: object): Promise<string> {
    const host = '127.0.0.1';
    const [port = 0, proxyPort = 0] = await freePorts(2);
    const proxy = createServer({ noDelay: true }, (incoming) => {
      const outgoing = connect({ host, port, noDelay: true });
      const origin = () => this.#origins.get(incoming.remotePort);
      this.#forward(incoming, outgoing, () => this.#isCut(origin(), id));
      this.#forward(outgoing, incoming, () => this.#isCut(id, origin()));
      this.#applyPartition();
    });
    this.#proxies.push(proxy);
    await once(proxy.listen(proxyPort, host), 'listening');
    const address = `ws://${host}:${proxyPort}`;
    const directory = join(this.#directory, id);
    this.#options.set(id, {
      ...options,
      id,
      directory,
      address,
      listen: { host, port },
      engine: this.#engine,
    });
    return address;
  }

  #forward(source: Socket, target: Socket, isHeld: () => boolean): void {
    this.#sockets.set(source, isHeld);
    source.on('data', (bytes) => target.write(bytes));
    source.on('error', () => undefined);
    source.on('close', () => {
      this.#sockets.delete(source);
      target.end();
    });
  }

  #applyPartition(): void {
    for (const [socket, isHeld] of this.#sockets) {
      if (isHeld()) socket.pause();
      else socket.resume();
    }
  }

  async #until(id: string, what: string, isDone: (node: NodeProcess) => boolean): Promise<void> {
    const endMs = performance.now() + waitMsMax;
    while (!isDone(this.#process(id))) {
      if (performance.now() > endMs) throw new Error(`${id} did not ${what} within ${waitMsMax} ms`);
      await setTimeout(20);
    }
  }

  #process(id: string): NodeProcess {
    const node = this.#processes.get(id);
    if (node === undefined || node.child.exitCode !== null) throw new Error(`${id} is not running`);
    return node;
  }
}
