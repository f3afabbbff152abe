/** An etcd cluster inside the current process, for tests and development. Its data is kept in memory. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { InvalidArgumentError, type Membership, type NodeId } from '@synod/core';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { parseInteger, parseString } from '@synod/core/toolkit';
import type { Client } from '@synod/etcd-client';
import { createClient } from '@synod/etcd-client/internal';
import {
  type CallOptions,
  ClosedError,
  memoryPlatform,
  NotReadyError,
  type SettingOptions,
  type StoreSettings,
} from '@synod/node';
import { checkEffects, parseSettings } from '@synod/node/internal';
import { limitTask, sleep } from '@synod/node/internal/tasks';
import type { OpenStore } from './etcd-server.js';
import type { ClientPort } from './host/client-port.js';
import { directChannel } from './host/direct-channel.js';
import { deferInTests, realClock, timeInTests } from './host/fake-timers.js';
import { loadClientPort } from './host/load-client-port.js';
import { StoreHost } from './host/store-host.js';
import type { NamedMember } from './members/cluster-members.js';
import { nodeIdOf } from './members/member-addresses.js';

/** Options of {@link startEtcd}. */
export interface StartEtcdOptions extends SettingOptions<StoreSettings> {
  /** Number of nodes, 1 to 9. Default 1. */
  readonly nodes?: number | undefined;
  /** Client port of the first node; the others use the following ports. Default 0: any free ports. */
  readonly port?: number | undefined;
}

/** A running cluster. */
export interface Etcd {
  /** A client of this cluster. It calls a node in-process, and switches to another node if that node stops. */
  readonly client: Client;
  /** Client URL of the first node, such as `http://127.0.0.1:40123`, for gRPC and JSON. */
  readonly endpoint: string;
  /** Client URLs of all nodes, except those that were removed from the cluster. */
  readonly endpoints: string[];
  /** The nodes, in the order of their first start. Removed nodes keep their position. */
  readonly nodes: readonly EtcdNode[];
  /**
   * Returns the leader, waiting for an election if necessary. Rejects if no running node knows a leader within
   * `limits.timeoutMs`, by default 10 seconds.
   */
  leader(limits?: CallOptions): Promise<EtcdNode>;
  /**
   * Starts one more node, and resolves when it serves clients. If a member was added with `MemberAdd` and has not
   * started yet, the node becomes that member. Otherwise the node is added as a voter. To remove, update or promote a
   * member, use the client's API.
   *
   * @param name - The member's name. As in etcd, it is set when the member starts, not by `MemberAdd`. Default: `n` and
   * a number.
   * @param limits - Time limit and signal. An addition that has begun continues after `TIMED_OUT` or `ABORTED`.
   * @throws RpcError when the cluster refuses the addition, for example because a voter is stopped.
   */
  addNode(name?: string, limits?: CallOptions): Promise<EtcdNode>;
  /**
   * Closes `client`, which gives its background work (such as scheduled jobs) about half a second to stop. Then stops
   * all nodes, and discards the data.
   */
  close(): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** One node of an {@link Etcd}. */
export interface EtcdNode {
  /** `n1`, `n2` and so on, or the name given to {@link Etcd.addNode}. */
  readonly name: string;
  /** Client URL. It stays the same after a restart. */
  readonly endpoint: string;
  /** Stops the node and drops its connections, as a crash does. Its log is kept. Its port resets new connections. */
  stop(): Promise<void>;
  /** Starts a stopped node. Resolves when it accepts connections; it then catches up in the background. */
  start(): Promise<void>;
}

const loopback = '127.0.0.1';
const leaderTimeoutMs = 10_000;

/**
 * Starts a cluster that speaks etcd's v3 API on loopback ports, and resolves when it accepts writes. It creates no
 * files and no processes. For durable data and TLS, use {@link embed} or the command `synod etcd`. Under the fake
 * timers of Vitest or Jest, the nodes keep the real time, and `client` follows the fake one.
 *
 * @param options - Number of nodes, port and settings.
 * @param limits - Time limit and signal, which make the start reject with `TIMED_OUT` or `ABORTED`. Default: none.
 * @throws InvalidArgumentError when an option is wrong, and a SynodError with the code `LISTEN_FAILED` when `port` is in use.
 * @example
 * ```ts
 * await using etcd = await startEtcd({ nodes: 3 });
 * await etcd.client.keys('settings/').put('colour', 'green'); // or give etcd.endpoints to any other client
 * await (await etcd.leader()).stop();
 * ```
 */
export async function startEtcd(options: StartEtcdOptions = {}, limits?: CallOptions): Promise<Etcd> {
  const task = { what: 'startEtcd', effect: 'none', options, clock: realClock } as const;
  return await limitTask(task, limits, (signal) => start(options, signal));
}

async function start(options: StartEtcdOptions, signal: AbortSignal): Promise<Etcd> {
  const settings = parseSettings(options, 'store', { others: ['nodes', 'port'] });
  for (const name of ['memoryAlarm', 'commonNameAuth'] as const)
    if (options[name]) throw new InvalidArgumentError(`${name} has no effect in startEtcd: use embed`);
  checkEffects({ ...options, clientListen: true });
  const { nodes = 1, port = 0 } = options;
  parseInteger(nodes, 'nodes', 1, 9);
  parseInteger(port, 'port', 0, 65_536 - nodes);
  const Port = await loadClientPort();
  signal.throwIfAborted();
  const cluster = new Cluster(nodes, port, settings, Port);
  try {
    await Promise.race([cluster.open(), once(signal, 'abort')]);
    signal.throwIfAborted();
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** Returns the store of a node of {@link startEtcd}, or `undefined` while the node is stopped. */
export function storeOf(node: EtcdNode): OpenStore | undefined {
  return node instanceof Node ? node.running : undefined;
}

class Cluster implements Etcd {
  readonly client: Client;
  readonly nodes: Node[];
  readonly settings: StoreSettings;
  readonly Port: typeof ClientPort;
  readonly founders: readonly NamedMember[];
  readonly network = new MemoryNetwork({
    cluster: randomBytes(8).toString('hex'),
    defer: deferInTests,
    laneBytesMax: Number.POSITIVE_INFINITY,
  });
  isClosed = false;
  /** The newest membership that any node has seen. */
  newest: { readonly index: number; readonly membership: Membership } | undefined;
  readonly #port: number;

  constructor(length: number, port: number, settings: StoreSettings, Port: typeof ClientPort) {
    this.Port = Port;
    this.settings = settings;
    this.#port = port;
    this.founders = Array.from({ length }, (_, at) => ({
      id: nodeIdOf(BigInt(at + 1)),
      name: `n${at + 1}`,
      peerURLs: [peerUrlOf(at)],
    }));
    this.nodes = this.founders.map(({ id }, at) => this.#createNode(id, at));
    // The node is chosen per call, so that the client can use added nodes and avoids stopped, removed or isolated ones.
    const serving = () =>
      this.#members.find(({ running }) => running?.node.leader !== undefined && !running.node.isBehind)
        ?.running;
    this.client = createClient([directChannel('the cluster', serving, {}, deferInTests)]);
  }

  get endpoint(): string {
    return this.endpoints[0] ?? '';
  }

  get endpoints(): string[] {
    return this.#members.map(({ endpoint }) => endpoint);
  }

  get #members(): Node[] {
    const members = this.newest?.membership.members ?? this.founders;
    return this.nodes.filter((node) => members.some(({ id }) => id === node.id));
  }

  async open(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
    await Promise.all(this.nodes.map((node) => node.publish()));
    await Promise.all(this.nodes.map(({ running }) => running?.node.barrier()));
  }

  leader(limits?: CallOptions): Promise<Node> {
    const task = { what: 'the wait for a leader', effect: 'none', clock: realClock } as const;
    return limitTask(task, limits, (signal) => this.#findLeader(signal, limits));
  }

  addNode(name?: string, limits?: CallOptions): Promise<EtcdNode> {
    return limitTask({ what: 'addNode', clock: realClock }, limits, async (signal) => {
      if (name !== undefined) parseString(name, 'name');
      return await this.#add(await this.#findLeader(signal, limits), name);
    });
  }

  async #findLeader(signal: AbortSignal, { timeoutMs }: CallOptions = {}): Promise<Node> {
    const endMs = timeoutMs === undefined ? realClock.now() + leaderTimeoutMs : Infinity;
    for (; realClock.now() < endMs; await sleep(realClock, 10)) {
      signal.throwIfAborted();
      if (this.isClosed) throw new ClosedError('the cluster');
      const leader = this.nodes.find(({ running }) => running?.node.isLeader);
      if (leader !== undefined) return leader;
    }
    throw new NotReadyError(`no leader was elected in ${leaderTimeoutMs} ms: start a majority of the nodes`);
  }

  async #add(leader: Node, name: string | undefined): Promise<EtcdNode> {
    const members = leader.running?.server.members;
    if (members === undefined) throw new ClosedError('the leader');
    const waiting = members.list().find(({ ID }) => !this.nodes.some(({ id }) => id === nodeIdOf(ID)));
    const memberId = waiting?.ID ?? (await members.add([peerUrlOf(this.nodes.length)], false));
    const node = this.#createNode(nodeIdOf(memberId), this.nodes.length, name);
    this.nodes.push(node);
    await node.start();
    await node.publish();
    return node;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    // This short time limit makes the client abort running jobs at once instead of waiting for them. A job may never
    // finish if it still waits for a fake timer when the test ends.
    await this.client.close({ timeoutMs: 500 });
    await Promise.all(this.nodes.map((node) => node.close()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #createNode(id: NodeId, position: number, name = `n${position + 1}`): Node {
    return new Node(this, id, name, this.#port === 0 ? 0 : this.#port + position);
  }
}

class Node implements EtcdNode {
  readonly id: NodeId;
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #host: StoreHost;
  #storage = new MemoryNodeStorage(randomBytes(16).toString('hex'), { sharesBytes: true });
  /** Ensures that calls of `start` and `stop` run one at a time. */
  #lastChange: Promise<void> = Promise.resolve();

  constructor(cluster: Cluster, id: NodeId, name: string, port: number) {
    this.#cluster = cluster;
    this.id = id;
    this.name = name;
    const addresses = [{ host: loopback, port, option: 'port' }] as const;
    const { settings, founders: names } = cluster;
    this.#host = new StoreHost({
      id,
      settings,
      names,
      port: new cluster.Port(id, settings, { addresses, security: { refusesWebPages: true } }),
    });
  }

  get endpoint(): string {
    return this.#host.port?.urls[0] ?? '';
  }

  get running(): OpenStore | undefined {
    return this.#host.store;
  }

  start(): Promise<void> {
    const started = this.#lastChange.then(() => this.#open());
    this.#lastChange = started.catch(() => undefined);
    return started;
  }

  stop(): Promise<void> {
    this.#lastChange = this.#lastChange.then(() => this.#host.stop());
    return this.#lastChange;
  }

  /** Publishes this member's name and URL. If it was added as a voter, also waits for its promotion from learner. */
  async publish(): Promise<void> {
    await this.running?.server.publish(this.name, [this.endpoint]);
  }

  async close(): Promise<void> {
    await this.stop();
    await this.#host.close();
  }

  async #open(): Promise<void> {
    const { founders, network, isClosed } = this.#cluster;
    if (isClosed) throw new ClosedError('the cluster');
    if (this.running !== undefined) return;
    await this.#host.port?.listen();
    this.#storage = this.#storage.reopen();
    const platform = { ...memoryPlatform(this.id, network, this.#storage), ...timeInTests() };
    await this.#host.open({
      platform,
      founders: founders.map(({ id }) => id),
      onEvent: ({ event }) => {
        if (event.type === 'membershipChanged' && event.index >= (this.#cluster.newest?.index ?? 0))
          this.#cluster.newest = event;
      },
    });
  }
}

/** Returns a URL for the member list. Nothing listens there, because the nodes are connected in memory. */
function peerUrlOf(position: number): string {
  return `http://n${position + 1}.invalid:2380`;
}
