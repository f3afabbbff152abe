/** An etcd cluster inside the current process, for tests and development. Its data is kept in memory. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EngineKind, EngineStart } from '@synod/core';
import { parseChoice, parseInteger, parseKnown } from '@synod/core/internal';
import { MemoryNodeStorage } from '@synod/core/memory';
import { type KvResult, KvStateMachine, widestKvLimits } from '@synod/kv';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { ClosedError, NotReadyError, openReplicaHost, type Replica, type ReplicaHost } from '@synod/replica';
import { createWebSocketTransport, type WebSocketTransport } from '@synod/transport-ws';
import { EtcdServer } from './etcd-server.js';
import type { EtcdMembers } from './services/backend.js';
import { type EtcdSettings, resolveSettings, sizeLimits } from './settings.js';
import { ClientProtocols } from './wire/client-protocols.js';
import { RpcError, status } from './wire/rpc.js';

/** Options of {@link startEtcd}. */
export interface StartEtcdOptions {
  /** Number of nodes, 1 to 9. Default 1. */
  readonly nodes?: number;
  /** Consensus protocol. Default `raft`. */
  readonly engine?: EngineKind;
  /**
   * Client port of the first node; the others use the following ports. Default 0: any free ports, which the system may
   * give to another socket while a node is stopped. To rule that out, use `reservePorts` of `@synod/testing/processes`.
   */
  readonly port?: number;
  /** Limits, compaction and authentication. The default of `electionTimeoutMs` is 500 here. */
  readonly settings?: Partial<EtcdSettings>;
}

/** A running cluster. */
export interface Etcd {
  /** Client URL of the first node, such as `http://127.0.0.1:40123`, for gRPC and JSON. */
  readonly endpoint: string;
  /** Client URLs of all nodes. */
  readonly endpoints: string[];
  /** The nodes, in the order of `endpoints`. */
  readonly nodes: readonly EtcdNode[];
  /**
   * Returns the leader, waiting for an election if necessary. Rejects if no running node knows a leader within 10
   * seconds.
   */
  leader(): Promise<EtcdNode>;
  /** Stops all nodes and discards the data. */
  close(): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** One node of an {@link Etcd}. */
export interface EtcdNode {
  /** `n1`, `n2` and so on. */
  readonly name: string;
  /** Client URL. It stays the same after a restart. */
  readonly endpoint: string;
  /** Stops the node and drops its connections, as a crash does. Its log is kept. */
  stop(): Promise<void>;
  /** Starts a stopped node. Resolves when it listens; it then catches up in the background. */
  start(): Promise<void>;
}

const loopback = '127.0.0.1';
const electionTicks = 10;
const leaderTimeoutMs = 10_000;

/**
 * Starts a cluster that speaks etcd's v3 API on loopback ports, and resolves when it accepts writes. It creates no
 * files and no processes. For durable data, TLS and changing members, use the command `synod etcd`.
 *
 * @param options - Number of nodes, engine, port and settings.
 * @throws InvalidArgumentError when an option is wrong, and Node's `EADDRINUSE` error when `port` is in use.
 * @example
 * ```ts
 * await using etcd = await startEtcd({ nodes: 3 });
 * const client = new Etcd3({ hosts: etcd.endpoints });
 * await client.put('colour').value('green');
 * await (await etcd.leader()).stop();
 * ```
 */
export async function startEtcd(options: StartEtcdOptions = {}): Promise<Etcd> {
  const {
    nodes = 1,
    engine = 'raft',
    port = 0,
    settings,
  } = parseKnown(options, 'options', ['nodes', 'engine', 'port', 'settings']);
  parseInteger(nodes, 'nodes', 1, 9);
  parseInteger(port, 'port', 0, 65_536 - nodes);
  parseChoice(engine, 'engine', ['raft', 'paxos']);
  const cluster = new Cluster(nodes, port, engine, resolveSettings({ electionTimeoutMs: 500, ...settings }));
  try {
    await cluster.open();
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

class Cluster implements Etcd {
  readonly nodes: readonly Node[];
  readonly engine: EngineKind;
  readonly settings: EtcdSettings;
  isClosed = false;
  readonly members: EtcdMembers = {
    clusterId: randomBytes(8).readBigUInt64BE(),
    idOf: (name) => BigInt(name.slice(1)),
    list: () =>
      this.nodes.map(({ name, peerUrl, endpoint }) => ({
        ID: this.members.idOf(name),
        name,
        peerURLs: [peerUrl],
        clientURLs: [endpoint],
        isLearner: false,
      })),
    add: refuseChange,
    remove: refuseChange,
    update: refuseChange,
    promote: refuseChange,
  };

  constructor(length: number, port: number, engine: EngineKind, settings: EtcdSettings) {
    this.engine = engine;
    this.settings = settings;
    this.nodes = Array.from({ length }, (_, at) => new Node(this, `n${at + 1}`, port === 0 ? 0 : port + at));
  }

  get endpoint(): string {
    return this.endpoints[0] ?? '';
  }

  get endpoints(): string[] {
    return this.nodes.map(({ endpoint }) => endpoint);
  }

  async open(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
    const running = this.nodes.flatMap((node) => node.running ?? []);
    await Promise.all(running.map(({ host }) => host.admitted));
    running[0]?.replica.campaign();
    await Promise.all(running.map(({ server }) => server.ready()));
  }

  /** Tells all running nodes the current peer addresses. */
  connect(): void {
    const peers = this.nodes
      .filter(({ running }) => running)
      .map(({ name, peerUrl }) => ({ id: name, address: peerUrl }));
    for (const { running } of this.nodes) running?.transport.updatePeers(peers);
  }

  async leader(): Promise<EtcdNode> {
    for (const endMs = performance.now() + leaderTimeoutMs; performance.now() < endMs; await sleep(10)) {
      if (this.isClosed) throw new ClosedError('the cluster');
      const leader = this.nodes.find(({ running }) => running?.replica.isLeader);
      if (leader !== undefined) return leader;
    }
    throw new NotReadyError(`no leader was elected in ${leaderTimeoutMs} ms: start a majority of the nodes`);
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all(this.nodes.map((node) => node.stop()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

interface RunningParts {
  readonly transport: WebSocketTransport;
  readonly host: ReplicaHost;
  readonly replica: Replica<KvResult>;
  readonly server: EtcdServer;
}

class Node implements EtcdNode {
  readonly name: string;
  peerUrl = '';
  running: RunningParts | undefined;
  readonly #cluster: Cluster;
  #port: number;
  #storage = new MemoryNodeStorage(randomBytes(16).toString('hex'));
  /** Functions that release what was opened, in the order of opening. */
  readonly #closers: (() => unknown)[] = [];
  /** Ensures that calls of `start` and `stop` run one at a time. */
  #lastChange: Promise<void> = Promise.resolve();

  constructor(cluster: Cluster, name: string, port: number) {
    this.#cluster = cluster;
    this.name = name;
    this.#port = port;
  }

  get endpoint(): string {
    return `http://${loopback}:${this.#port}`;
  }

  start(): Promise<void> {
    const started = this.#lastChange.then(() => this.#open());
    this.#lastChange = started.catch(() => this.#close());
    return started;
  }

  stop(): Promise<void> {
    this.#lastChange = this.#lastChange.then(() => this.#close());
    return this.#lastChange;
  }

  async #open(): Promise<void> {
    const { nodes, engine, members, settings, isClosed } = this.#cluster;
    if (isClosed) throw new ClosedError('the cluster');
    if (this.running !== undefined) return;
    const { messageBytesMax, commandBytesMax, transport: limits } = sizeLimits(settings.requestBytesMax);
    const id = this.name;
    const transport = createWebSocketTransport({
      clusterId: String(members.clusterId),
      id,
      listen: { host: loopback, port: 0 },
      peers: [],
      limits,
    });
    this.#storage = this.#storage.reopen();
    const tickMs = Math.ceil(settings.electionTimeoutMs / electionTicks);
    const host = await openReplicaHost({
      id,
      membershipIds: nodes.map(({ name }) => name),
      storage: this.#storage,
      transport,
      tickMs,
    });
    this.#closers.push(() => host.close());
    const machine = new KvStateMachine(widestKvLimits);
    const group = { stateMachine: machine, limits: { commandBytesMax } };
    const timed = (start: EngineStart) => ({ ...start, electionTicks });
    const replica =
      engine === 'raft'
        ? host.openGroup({
            ...group,
            codec: raftMessageCodec,
            createEngine: (start) => createRaftEngine(timed(start)),
          })
        : host.openGroup({
            ...group,
            codec: multiPaxosMessageCodec,
            createEngine: (start) => createMultiPaxosEngine(timed(start)),
          });
    const server = new EtcdServer({ replica, machine, transport, members, settings });
    this.#closers.push(() => server.close());
    await this.#listen(server, messageBytesMax);
    this.running = { transport, host, replica, server };
    this.peerUrl = transport.address?.url ?? '';
    this.#cluster.connect();
  }

  async #listen(server: EtcdServer, messageBytesMax: number): Promise<void> {
    const protocols = new ClientProtocols({
      services: server.services,
      isServing: () => true,
      messageBytesMax,
    });
    const http = createServer((request, response) => {
      if (!protocols.handleHttp(request, response) && !server.handleHttp(request, response))
        response.writeHead(404).end('404 page not found\n');
    });
    protocols.attach(http);
    await once(http.listen(this.#port, loopback), 'listening');
    this.#port = (http.address() as AddressInfo).port;
    this.#closers.push(() => {
      const closed = once(http.close(), 'close');
      http.closeAllConnections();
      protocols.close();
      return closed;
    });
  }

  async #close(): Promise<void> {
    this.running = undefined;
    for (const close of this.#closers.splice(0).reverse()) await close();
  }
}

function refuseChange(): never {
  throw new RpcError(
    status.unimplemented,
    'the members of an in-process cluster are fixed: use `synod etcd` to change members',
  );
}
