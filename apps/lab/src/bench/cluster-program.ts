/**
 * Runs a cluster as users do: `synod up`, with one process per node, a log on the real disk, and requests over
 * persistent HTTP connections. Uses only public interfaces of the program.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { HttpClient, programFile } from '../synod-program.js';
import { waitFor } from '../wait-for.js';

/** The fields of a node's status that are read here. */
export interface NodeStatus {
  readonly engine?: {
    readonly role: string;
    readonly term: number;
    readonly commitIndex: number;
    readonly appliedIndex: number;
  };
  readonly storage?: { readonly entries: number; readonly syncs: number };
  readonly transport?: { readonly framesSent: number };
}

/** The fields of the gateway's node status that the benchmarks read. */
export interface NodeView {
  readonly id: string;
  readonly url: string;
  readonly reachable: boolean;
  readonly process?: { readonly pid?: number };
  readonly status?: NodeStatus;
}

/** A running cluster of three nodes. */
export class RunningCluster {
  /** URL of the gateway. */
  readonly gatewayUrl: string;
  readonly #up: ChildProcess;
  readonly #ended: Promise<void>;
  readonly #http = new HttpClient(16);

  private constructor(up: ChildProcess, ended: Promise<void>, gatewayUrl: string) {
    this.#up = up;
    this.#ended = ended;
    this.gatewayUrl = gatewayUrl;
  }

  /** Starts a cluster in a directory, on free ports, and waits until it has a leader. */
  static async start(directory: string, flags: readonly string[] = []): Promise<RunningCluster> {
    const args = ['up', '--nodes', '3', '--port', '0', '--data', directory, ...flags];
    const up = spawn(process.execPath, [programFile(), ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, NO_COLOR: '1' },
    });
    const ended = new Promise<void>((resolve) => up.once('close', () => resolve()));
    try {
      return new RunningCluster(up, ended, await gatewayOf(up));
    } catch (error) {
      up.kill('SIGTERM');
      await ended;
      throw error;
    }
  }

  /** Returns the nodes as reported by the gateway. */
  async nodes(): Promise<readonly NodeView[]> {
    const { nodes } = await this.#getJson<{ readonly nodes: readonly NodeView[] }>(
      `${this.gatewayUrl}/v1/cluster`,
    );
    return nodes;
  }

  /** Returns the current status of a node. */
  async status(node: NodeView): Promise<NodeStatus> {
    return await this.#getJson<NodeStatus>(`${node.url}/v1/status`);
  }

  /** Returns the leader once all nodes run and have applied all committed entries. */
  async settledLeader(): Promise<NodeView> {
    return await waitFor('a leader with up-to-date followers', async () => {
      const views = await this.nodes();
      if (views.some((view) => !view.reachable)) return undefined;
      const engines = (await Promise.all(views.map((view) => this.status(view)))).map(({ engine }) => engine);
      const leaders = views.filter((_, position) => engines[position]?.role === 'leader');
      const indexes = engines.flatMap((engine) => [engine?.commitIndex, engine?.appliedIndex]);
      const inStep = new Set([...indexes, ...engines.map((engine) => engine?.commitIndex)]).size === 1;
      const oneTerm = new Set(engines.map((engine) => engine?.term)).size === 1;
      return leaders.length === 1 && inStep && oneTerm ? leaders[0] : undefined;
    });
  }

  /** Kills a node's process to simulate a crash. */
  kill(node: NodeView): void {
    const pid = node.process?.pid;
    if (pid === undefined) throw new Error(`${node.id} is not running`);
    process.kill(pid, 'SIGKILL');
  }

  /** Starts a node that was killed. */
  async restart(node: NodeView): Promise<void> {
    await waitFor(`${node.id} to start`, async () => {
      const url = `${this.gatewayUrl}/v1/faults/${node.id}/restart`;
      const { status } = await this.#http.send('POST', url);
      return status === 200 ? true : undefined;
    });
  }

  /** Stops all processes. */
  async stop(): Promise<void> {
    this.#http.close();
    this.#up.kill('SIGTERM');
    await this.#ended;
  }

  async #getJson<Document>(url: string): Promise<Document> {
    const { status, body } = await this.#http.send('GET', url);
    if (status !== 200) throw new Error(`GET ${url} returned ${status}: ${body}`);
    return JSON.parse(body);
  }
}

async function gatewayOf(up: ChildProcess): Promise<string> {
  let printed = '';
  const read = (text: string): void => {
    printed += text;
  };
  up.stdout?.setEncoding('utf8').on('data', read);
  up.stderr?.setEncoding('utf8').on('data', read);
  return await waitFor('the gateway', async () => {
    if (up.exitCode !== null) throw new Error(`the cluster did not start: ${printed}`);
    return /gateway\s+(http:\/\/\S+)/.exec(printed)?.[1];
  });
}
