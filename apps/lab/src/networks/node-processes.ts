/** Runs the nodes of a cluster as processes of the built program, with the addresses that the network provides. */
import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Subprocess } from '../subprocess.js';
import { HttpClient, programFile } from '../synod-program.js';
import { type Network, nodeIds } from './network.js';

/** The fields of a node's status that are read here. */
interface NodeStatus {
  readonly state: string;
  readonly engine?: {
    readonly role: string;
    readonly term: number;
    readonly leader?: string;
    readonly commitIndex: number;
    readonly appliedIndex: number;
  };
}

const waitMs = 60_000;

/** A running cluster. */
export class NodeProcesses {
  /** Ids of the nodes. */
  readonly ids: readonly string[];
  /**
   * HTTP client for requests to the nodes. As in the simulator, only the leader accepts writes, and followers do not
   * forward them.
   */
  readonly http = new HttpClient(undefined, { 'synod-leader-only': 'true' });
  readonly #network: Network;
  readonly #engine: string;
  readonly #directory: string;
  readonly #children: Subprocess[] = [];

  private constructor(network: Network, engine: string, count: number, directory: string) {
    this.#network = network;
    this.#engine = engine;
    this.#directory = directory;
    this.ids = nodeIds(count);
  }

  /** Starts a cluster with empty disks and waits until all nodes have the same state. */
  static async start(network: Network, engine: string, count: number): Promise<NodeProcesses> {
    const directory = await fs.mkdtemp(path.join(os.tmpdir(), 'synod-networks-'));
    const nodes = new NodeProcesses(network, engine, count, directory);
    try {
      for (const id of nodes.ids) nodes.#start(id);
      await nodes.settled();
      return nodes;
    } catch (error) {
      await nodes.stop();
      throw error;
    }
  }

  /** Returns the URL of a node's REST API. */
  url(id: string): string {
    return `http://${this.#network.place(id).clientListen}`;
  }

  /**
   * Waits until there is one leader and all nodes are in its term and have applied the same entries. Returns the
   * leader.
   */
  async settled(): Promise<string> {
    const until = performance.now() + waitMs;
    let seen = '';
    while (performance.now() < until) {
      const statuses = await Promise.all(this.ids.map((id) => this.#status(id)));
      const engines = statuses.map((status) => status?.engine);
      const leaders = this.ids.filter((_, position) => engines[position]?.role === 'leader');
      const [leader] = leaders;
      const views = new Set(
        engines.map((engine) =>
          JSON.stringify([engine?.term, engine?.leader, engine?.commitIndex, engine?.appliedIndex]),
        ),
      );
      if (leader !== undefined && leaders.length === 1 && views.size === 1) return leader;
      seen = [...views].join(' ');
      await sleep(50);
    }
    const output = this.#children.map((child) => child.output.slice(-2_000)).join('');
    throw new Error(`the nodes have different states after ${waitMs} ms: ${seen} ${output}`);
  }

  /** Stops all processes and removes their data. */
  async stop(): Promise<void> {
    this.http.close();
    await Promise.all(this.#children.map((child) => child.stop('SIGTERM')));
    await fs.rm(this.#directory, { recursive: true, force: true });
  }

  #start(id: string): void {
    const { peers, peerListen, clientListen, prefix } = this.#network.place(id);
    const command = [
      ...prefix,
      process.execPath,
      programFile(),
      'node',
      ...['--id', id, '--cluster', 'networks', '--engine', this.#engine],
      ...['--peers', peers, '--listen', peerListen, '--client-listen', clientListen],
      ...['--data', path.join(this.#directory, id)],
    ];
    this.#children.push(new Subprocess(command));
  }

  async #status(id: string): Promise<NodeStatus | undefined> {
    const { status, body } = await this.http.send('GET', `${this.url(id)}/v1/status`, undefined, 1_000);
    return status === 200 ? JSON.parse(body) : undefined;
  }
}
