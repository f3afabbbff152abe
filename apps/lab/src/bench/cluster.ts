/**
 * Measures the throughput and the failover of a real cluster: three processes, each with its log on the real disk, over
 * HTTP. The clients run in this process, on the same machine as the nodes, so the results include their CPU cost.
 */
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reservePorts, Subprocess, waitFor } from '@synod/testing/processes';
import { median, type Row } from '../measuring.js';
import { HttpClient, programFile } from '../synod-program.js';
import { type BenchOptions, measureWrites, runClosedLoop } from './harness.js';

/** The fields of a node's status that are read here. */
interface NodeStatus {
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
interface NodeView {
  readonly id: string;
  readonly url: string;
  readonly reachable: boolean;
  readonly process?: { readonly pid?: number };
}

const keys = 10_000;
const value = Buffer.alloc(256, 0x78);

const failoverRounds = 5;
const attemptTimeoutMs = 1_000;
const attemptPauseMs = 5;
const giveUpMs = 30_000;

/** Measures several numbers of clients, one after the other, on one cluster. */
export async function measureCluster({ directory, durationMs }: BenchOptions): Promise<Row[]> {
  const cluster = await RunningCluster.start(path.join(directory, 'cluster'));
  try {
    const rows: Row[] = [];
    for (const clients of [1, 64, 256]) rows.push(await measureClients(cluster, clients, durationMs));
    return rows;
  } finally {
    await cluster.stop();
  }
}

/** Sends writes directly to the leader, and then linearizable reads to all nodes in turn. */
async function measureClients(cluster: RunningCluster, clients: number, durationMs: number): Promise<Row> {
  const leader = await cluster.settledLeader();
  const urls = (await cluster.nodes()).map(({ url }) => url);
  const http = new HttpClient(clients);
  const succeed = async (method: string, url: string, body?: Uint8Array) => {
    const { status, body: answer } = await http.send(method, url, body);
    if (status !== 200) throw new Error(`${method} ${url} returned ${status}: ${answer}`);
  };
  const counts = async () => {
    const { storage, transport } = await cluster.status(leader);
    return { entries: storage?.entries ?? 0, syncs: storage?.syncs ?? 0, frames: transport?.framesSent ?? 0 };
  };
  let sent = 0;
  const write = () => succeed('PUT', `${leader.url}/v1/kv/bench-${sent++ % keys}`, value);
  // Reads one key that certainly exists, because the number of written keys varies.
  const read = () => succeed('GET', `${urls[sent++ % urls.length]}/v1/kv/bench-0`);
  const writes = await measureWrites(clients, durationMs, write, counts);
  const reads = await runClosedLoop(clients, durationMs, read);
  http.close();
  return {
    clients,
    'writes/s': writes.perSecond,
    'median ms': writes.medianMs,
    'p99 ms': writes.p99Ms,
    'entries/fdatasync': writes.entriesPerSync,
    'entries/frame': writes.entriesPerFrame,
    'linearizable reads/s': reads.perSecond,
    'read median ms': reads.medianMs,
    'read p99 ms': reads.p99Ms,
    failures: writes.failures + reads.failures,
  };
}

/**
 * Repeatedly kills the leader, and measures the time to the next acknowledged write: for writes sent directly to the
 * remaining nodes, and for writes sent through the gateway.
 */
export async function measureFailover({ directory }: BenchOptions): Promise<Row[]> {
  const cluster = await RunningCluster.start(path.join(directory, 'failover'), ['--allow-faults']);
  try {
    const direct: number[] = [];
    const throughGateway: number[] = [];
    for (let round = 0; round < failoverRounds; round++) {
      const leader = await cluster.settledLeader();
      const survivors = (await cluster.nodes()).flatMap(({ id, url }) => (id === leader.id ? [] : [url]));
      const killedAt = performance.now();
      cluster.kill(leader);
      const [directMs, gatewayMs] = await Promise.all([
        firstWrite(survivors, killedAt),
        firstWrite([cluster.gatewayUrl], killedAt),
      ]);
      direct.push(directMs);
      throughGateway.push(gatewayMs);
      await cluster.restart(leader);
    }
    return Object.entries({ 'to the nodes': direct, 'through the gateway': throughGateway }).map(
      ([writes, timesMs]) => ({
        writes,
        rounds: failoverRounds,
        'median ms': median(timesMs),
        'min ms': Math.min(...timesMs),
        'max ms': Math.max(...timesMs),
      }),
    );
  } finally {
    await cluster.stop();
  }
}

/** Tries the addresses in turn until one acknowledges a write. Returns the time since the kill. */
async function firstWrite(urls: readonly string[], killedAt: number): Promise<number> {
  const client = new HttpClient(2);
  try {
    for (let attempt = 0; performance.now() - killedAt < giveUpMs; attempt++) {
      const url = `${urls[attempt % urls.length]}/v1/kv/failover`;
      const { status } = await client.send('PUT', url, value, attemptTimeoutMs);
      if (status === 200) return performance.now() - killedAt;
      await sleep(attemptPauseMs);
    }
    throw new Error(`no write was acknowledged within ${giveUpMs} ms after the leader was killed`);
  } finally {
    client.close();
  }
}

/** A cluster of three nodes that runs as users run it: with `synod up`, and through its public interfaces only. */
class RunningCluster {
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
    const port = String(await reservePorts(60));
    const args = ['up', '--nodes', '3', '--port', port, '--data', directory, ...flags];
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
      const inStep = new Set(indexes).size === 1;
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
