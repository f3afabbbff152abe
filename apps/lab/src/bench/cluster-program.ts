/**
 * Runs a cluster as users do: `synod up`, with one process per node, a log on the real disk, and requests over
 * persistent HTTP connections. Uses only public interfaces of the program.
 */

import { reservePorts, Subprocess, waitFor } from '@synod/testing/processes';
import { HttpClient, programFile } from '../synod-program.js';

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
  readonly #up: Subprocess;
  readonly #http = new HttpClient(16);

  private constructor(up: Subprocess, gatewayUrl: string) {
    this.#up = up;
    this.gatewayUrl = gatewayUrl;
  }

  /** Starts a cluster in a directory, on free ports, and waits until it has a leader. */
  static async start(directory: string, flags: readonly string[] = []): Promise<RunningCluster> {
    const args = [
      'up',
      '--nodes',
      '3',
      '--port',
      String(await reservePorts(60)),
      '--data',
      directory,
      ...flags,
    ];
    const up = new Subprocess([process.execPath, programFile(), ...args]);
    const [, gatewayUrl = ''] = await up.printed(/gateway\s+(http:\/\/\S+)/);
    return new RunningCluster(up, gatewayUrl);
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
      return status === 200;
    });
  }

  /** Stops all processes. */
  async stop(): Promise<void> {
    this.#http.close();
    await this.#up.stop('SIGTERM');
  }

  async #getJson<Document>(url: string): Promise<Document> {
    const { status, body } = await this.#http.send('GET', url);
    if (status !== 200) throw new Error(`GET ${url} returned ${status}: ${body}`);
    return JSON.parse(body);
  }
}
