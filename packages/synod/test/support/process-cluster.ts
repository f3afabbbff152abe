/** A cluster of real processes that run counting-node.mjs, each behind a proxy that can partition the network. */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { cleanUp, FaultProxy, reservePorts, Subprocess, waitFor } from '@synod/testing/internal/processes';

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
  readonly subprocess: Subprocess;
  readonly replies: unknown[];
  /** Number of its increments that succeeded. */
  increments: number;
}

const program = fileURLToPath(new URL('./counting-node.mjs', import.meta.url));

/** Starts, stops and partitions the processes, and collects their calls. */
export class ProcessCluster {
  readonly calls = new Map<string, Call>();
  /** Version of the machine for processes that start from now on. */
  version = 1;
  readonly #directory: string;
  readonly #engine: string;
  readonly #options = new Map<string, { readonly address: string; readonly [name: string]: unknown }>();
  readonly #processes = new Map<string, NodeProcess>();
  readonly #proxies = new Map<string, FaultProxy>();
  /** The nodes that opened connections, by local port. */
  readonly #origins = new Map<number | undefined, string>();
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
    const command = [process.execPath, program, `${this.version}`, JSON.stringify(this.#options.get(id))];
    const subprocess = new Subprocess(command, { keepsInputOpen: true, echoesErrors: true });
    const node: NodeProcess = { subprocess, replies: [], increments: 0 };
    createInterface({ input: subprocess.child.stdout }).on('line', (text) =>
      this.#receive(id, node, JSON.parse(text)),
    );
    this.#processes.set(id, node);
  }

  /** Ends a process, with `node.close()` or with SIGKILL. */
  async stop(id: string, how: 'close' | 'kill'): Promise<void> {
    const { subprocess } = this.#process(id);
    this.#processes.delete(id);
    if (how === 'close') subprocess.child.stdin.end();
    else subprocess.signal('SIGKILL');
    const { code } = await subprocess.ended;
    if (how === 'close' && code !== 0) throw new Error(`${id} closed with exit code ${code}`);
  }

  /** Pauses or resumes a process. */
  signal(id: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process(id).subprocess.signal(signal);
  }

  /** Holds back the data of the chosen directions, and delivers that of all others. Connections stay open. */
  partition(isCut: (from: string | undefined, to: string | undefined) => boolean): void {
    this.#isCut = isCut;
    this.#applyPartition();
  }

  /** Sends one of the `requests` of counting-node.mjs, and returns the reply. */
  async request(id: string, line: string): Promise<unknown> {
    this.#process(id).subprocess.child.stdin.write(`${line}\n`);
    await waitFor(`the reply of ${id} to ${line}`, () => this.#process(id).replies.length > 0);
    return this.#process(id).replies.shift();
  }

  /** Waits until more commands have succeeded on each of these nodes. */
  async progress(ids = this.ids): Promise<void> {
    await Promise.all(
      ids.map((id) => {
        const goal = this.#process(id).increments + 10;
        return waitFor(`calls of ${id} to complete`, () => this.#process(id).increments >= goal);
      }),
    );
  }

  /** Kills all processes, removes their data and closes the proxies. */
  async close(): Promise<void> {
    await cleanUp();
    for (const proxy of this.#proxies.values()) proxy.close();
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
    const port = await reservePorts();
    const proxy = await FaultProxy.start(`ws://${host}:${port}`, {
      port: await reservePorts(),
      onConnection: () => this.#applyPartition(),
    });
    this.#proxies.set(id, proxy);
    const address = proxy.url;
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

  #applyPartition(): void {
    for (const [id, proxy] of this.#proxies) {
      for (const { clientPort, fromClient, fromServer } of proxy.connections) {
        const origin = this.#origins.get(clientPort);
        fromClient.setHeld(this.#isCut(origin, id));
        fromServer.setHeld(this.#isCut(id, origin));
      }
    }
  }

  #process(id: string): NodeProcess {
    const node = this.#processes.get(id);
    if (node === undefined || !node.subprocess.isRunning) throw new Error(`${id} is not running`);
    return node;
  }
}
