/**
 * Runs real clusters for tests, with the built program. Uses only its command line, its REST interface and signals.
 */
import { fileURLToPath } from 'node:url';
import type { NodeStatusDocument, ProcessDocument } from '@synod/telemetry';
import {
  type Exited,
  eventually,
  reservePorts,
  Subprocess,
  type SubprocessOptions,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import type { ClusterDocument, NodeViewDocument } from '../src/api/rest-documents.js';

/** The built program. */
export const synodFile = fileURLToPath(new URL('../dist/main.js', import.meta.url));

/** Lets the gateway retry for as long as a busy machine may need to elect a leader. */
export const patientHeaders = { 'synod-timeout-ms': '30000' };

/** The running program. */
export class Program extends Subprocess {
  constructor(args: readonly string[], options?: SubprocessOptions) {
    super([process.execPath, synodFile, ...args], options);
  }
}

/** Runs the program and waits until it exits. */
export async function runSynod(args: readonly string[], options?: SubprocessOptions): Promise<Exited> {
  return await new Program(args, options).ended;
}

/** Options of a cluster. */
export interface ClusterStart extends SubprocessOptions {
  /** Number of nodes. Default 3. */
  readonly nodes?: number;
  /** Data directory. Default: a temporary one. */
  readonly data?: string;
  /** Whether nodes can be killed and restarted. Default `true`. */
  readonly allowFaults?: boolean;
  /** Additional arguments for `synod demo`. */
  readonly args?: readonly string[];
}

/** A cluster started by `synod demo`. */
export class ClusterProcess {
  /** The process `synod demo`, which contains the gateway. */
  readonly up: Program;
  /** URL of the gateway. */
  readonly gatewayUrl: string;
  /** Directory of the cluster. */
  readonly data: string;

  private constructor(up: Program, gatewayUrl: string, data: string) {
    this.up = up;
    this.gatewayUrl = gatewayUrl;
    this.data = data;
  }

  /** Starts a cluster on reserved ports and waits until it has a leader. */
  static async start(start: ClusterStart = {}): Promise<ClusterProcess> {
    const { nodes = 3, allowFaults = true, args = [], data: given, ...options } = start;
    const data = given ?? (await temporaryDirectory('cluster'));
    const faults = allowFaults ? ['--allow-faults'] : [];
    // The nodes' ports follow the gateway's, and their peer ports are 50 higher.
    const port = await reservePorts(60);
    const flags = ['--nodes', String(nodes), '--port', String(port), '--data', data, ...faults, ...args];
    const up = new Program(['demo', '--bare', ...flags], options);
    const [, gatewayUrl = ''] = await up.printed(/dashboard\s+(https?:\/\/\S+)/);
    return new ClusterProcess(up, gatewayUrl, data);
  }

  /** Returns the state of the cluster from the gateway. */
  async cluster(): Promise<ClusterDocument> {
    return await fetchJson<ClusterDocument>(`${this.gatewayUrl}/v1/cluster`);
  }

  /** Returns the state of one node from the gateway. */
  async node(id: string): Promise<NodeViewDocument> {
    const node = (await this.cluster()).nodes.find((each) => each.id === id);
    if (node === undefined) throw new Error(`unknown node ${id}`);
    return node;
  }

  /** Returns the status of a node from the node itself. */
  async status(id: string): Promise<NodeStatusDocument> {
    return await fetchJson<NodeStatusDocument>(`${(await this.node(id)).url}/v1/status`);
  }

  /** Waits for a leader and returns its id. With `not`, waits for a leader with another id. */
  async leader(not?: string): Promise<string> {
    return await waitFor('a leader', async () => {
      const { leader } = await this.cluster();
      return leader !== not && leader;
    });
  }

  /** Waits for a leader and returns the id of another node. */
  async follower(): Promise<string> {
    return (await this.leader()) === 'n2' ? 'n3' : 'n2';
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
    await this.exitOf(id);
  }

  /** Waits until the process of a node has ended, and returns how. */
  async exitOf(id: string): Promise<NonNullable<ProcessDocument['exit']>> {
    return await waitFor(`the exit of ${id}`, async () => (await this.node(id)).process?.exit);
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
      return applied >= committed;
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
      headers: { ...patientHeaders, ...headers },
    });
    const document = await readJson<{ readonly revision: number }>(response);
    return document.revision;
  }

  /** Reads a key through the gateway with a linearizable read. */
  async get(key: string): Promise<string | undefined> {
    const response = await fetch(`${this.gatewayUrl}/v1/kv/${encodeURIComponent(key)}`, {
      headers: patientHeaders,
    });
    if (response.status === 404) return undefined;
    return (await readJson<{ readonly value: string }>(response)).value;
  }

  /** Sets `key-N` to `value-N` for each N from `from` to before `to`, concurrently. */
  async fill(from: number, to: number): Promise<void> {
    const numbers = Array.from({ length: to - from }, (_, at) => from + at);
    await Promise.all(numbers.map((number) => this.put(`key-${number}`, `value-${number}`)));
  }

  /** Waits until all nodes have applied the same log, and returns their status with the hash of the store. */
  async settled(): Promise<readonly NodeStatusDocument[]> {
    const { nodes } = await this.cluster();
    return await waitFor('all nodes at the same applied index', async () => {
      const statuses = await Promise.all(
        nodes.map(({ url }) => fetchJson<NodeStatusDocument>(`${url}/v1/status?hash=true`)),
      );
      const indexes = statuses.flatMap(({ engine, replica }) => [
        replica?.appliedIndex,
        engine?.appliedIndex,
        engine?.commitIndex,
        engine?.lastIndex,
      ]);
      return indexes[0] !== undefined && new Set(indexes).size === 1 && statuses;
    });
  }

  /** Returns the different hashes of the nodes' stores, once they have applied the same log. */
  async hashes(): Promise<readonly unknown[]> {
    return [...new Set((await this.settled()).map(({ keyValue }) => keyValue?.hash))];
  }

  /** Stops the cluster with a signal to `synod demo`. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<Exited> {
    return await this.up.stop(signal);
  }
}

/** Parses a JSON response. Throws its status and body if it is an error. */
export async function readJson<Document>(response: Response): Promise<Document> {
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status}: ${text}`);
  return JSON.parse(text);
}

/**
 * Sends a request to a node and parses the response, as a well-behaved client does. Repeats it while the node does not
 * listen yet, or refuses it as retryable and without effect, as with `NO_LEADER` after a restart or during an election.
 */
export async function fetchJson<Document>(url: string, init?: RequestInit): Promise<Document> {
  return await eventually(
    async () => await readJson<Document>(await fetch(url, init)),
    (error) => {
      const text = error instanceof Error ? `${error.message} ${error.cause}` : '';
      return (
        /^fetch failed .*ECONNREFUSED/.test(text) ||
        (/"retryable": ?true/.test(text) && /"effect": ?"none"/.test(text))
      );
    },
  );
}
