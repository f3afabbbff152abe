/** The machines of a simulated run. Restarts their processes, and works out which of them can reach a majority. */

import { type EngineKind, isSynodError, type NodeId, type Random } from '@synod/core';
import { shorten } from '@synod/core/toolkit';
import { pick } from '@synod/testing/simulation';
import { SimulatedAddresses } from '../simulated-addresses.js';
import { SimulatedNetwork } from '../simulated-network.js';
import { describeError, type World } from '../world.js';
import { clientPort } from './client-port.js';
import { Host, type OpenedNode, type Process } from './host.js';
import type { ApplicationScript } from './script.js';
import { StoreHistory } from './store-history.js';

/** An application. It is called anew at each start of a process, and the process ends when it returns. */
export type Application = (process: Process) => Promise<unknown>;

/** The name of a TCP load balancer in front of all nodes. */
const balancer = 'balancer';
/** Time after which the supervisor starts a process that has ended by itself, in milliseconds. */
const restartMs = 1000;

/** The machines of one run. */
export class Deployment {
  readonly world: World;
  readonly script: ApplicationScript;
  readonly network: SimulatedNetwork;
  readonly addresses: SimulatedAddresses;
  readonly history: StoreHistory;
  readonly nodes: readonly Host[];
  /** The nodes, followed by the machines that connect to them. */
  readonly hosts: readonly Host[];
  /** The application that each newly started process runs. */
  application: Application = () => Promise.resolve();
  /** Virtual time at which a fault last began or ended, in milliseconds. */
  changedMs = 0;
  /** Number of active `outage` faults, which simulate that an external database of the applications is down. */
  outages = 0;
  /** The process that last got a lock or a leadership. */
  lastHolder: Process | undefined;
  readonly #engine: EngineKind;
  readonly #snapshotEntries: number;
  readonly #endpoints = new Map<Host, readonly string[]>();
  /** The nodes admitted to the cluster. Any other node counts as working only while it reaches all its peers. */
  readonly #admitted = new Set<NodeId>();
  #balanced = 0;

  constructor(world: World, script: ApplicationScript, engine: EngineKind, random: Random) {
    this.world = world;
    this.script = script;
    this.#engine = engine;
    this.#snapshotEntries = pick(random, [50, 300, 10_000]);
    this.network = new SimulatedNetwork(world, random.fork('network'), {
      delayUs: pick(random, [100, 500, 3000]),
      lossRate: 0,
      duplicateRate: pick(random, [0, 0, 0.01]),
      laneBytesMax: 16 << 20,
      payloadBytesMax: 8 << 20,
      bytesPerMs: 100_000,
    });
    this.addresses = new SimulatedAddresses(this.network);
    this.history = new StoreHistory(world);
    const hostsOf = (letter: string, length: number) =>
      Array.from({ length }, (_, at) => `${letter}${at + 1}`).map(
        (id) => new Host(id, letter === 'n', world, random.fork(id)),
      );
    this.nodes = hostsOf('n', script.nodes);
    this.hosts = [...this.nodes, ...hostsOf('c', script.clients)];
    for (const host of this.hosts.slice(script.nodes)) {
      const ids = this.nodes.map(({ id }) => id);
      ids.push(...ids.splice(0, random.integer(0, ids.length)));
      this.#endpoints.set(host, pick(random, [ids, ids, ids.slice(0, 1), [balancer]]));
    }
  }

  /** The processes that run. */
  get processes(): readonly Process[] {
    return this.hosts.flatMap(({ current }) => current ?? []);
  }

  /** The node that leads a working majority, if there is one. */
  get leader(): Host | undefined {
    return this.nodes.find((host) => host.current?.node?.leader === host.id && this.#isInMajority(host));
  }

  /** Returns the options that an application passes to Synod's `open()` or `embed()` to start its node. */
  nodeOptions({ id, current }: Host) {
    const { world } = this;
    const peers: Record<NodeId, string> = {};
    for (const node of this.nodes) peers[node.id] = `ws://${node.id}:7000`;
    const onEvent = ({ event }: { readonly event: { readonly type: string } }) => {
      if (event.type === 'admitted') this.#admitted.add(id);
      if (event.type === 'closed' && current?.shutdown.signal.aborted) current.hasClosedNode = true;
      world.log(id, () => shorten(JSON.stringify(event), 300));
    };
    const snapshotEntries = this.#snapshotEntries;
    const settings = { engine: this.#engine, snapshotEntries, retainedEntries: snapshotEntries / 2 };
    return { id, directory: 'data', peers, onEvent, ...settings };
  }

  /** Returns the options of `embed`, with a port for the clients. */
  storeOptions(host: Host) {
    return {
      ...this.nodeOptions(host),
      serve: { host: host.id, port: clientPort, insecureAllowAnyClient: true },
    };
  }

  /** Returns the endpoints with which a client is configured: all nodes, one node, or a load balancer. */
  endpointsOf(host: Host): readonly string[] {
    return this.#endpoints.get(host)?.map((name) => `http://${name}:${clientPort}`) ?? [];
  }

  /** Returns the machine that a connection leads to. The load balancer takes turns among the open ports. */
  resolve(name: string, port: number): Host | undefined {
    const open = this.nodes.filter(({ current }) => current?.port?.state === 'open');
    if (name === balancer) return open[this.#balanced++ % open.length] ?? this.nodes[0];
    // Programs written for a single machine tell nodes apart by port: 7001 is the first node, 7002 the second.
    return name === '127.0.0.1' ? this.nodes[port - 7001] : this.nodes.find(({ id }) => id === name);
  }

  /** Starts the application on a machine, unless it runs or a fault keeps it down. */
  start(host: Host): void {
    if (host.current !== undefined || host.keptDown > 0) return;
    this.world.log(host.id, () => 'starts');
    this.network.lose(host.id);
    const process = host.spawn();
    // Reset the connections at exit, unless the machine is cut off, as after a power loss. In that case the peers
    // notice nothing until their heartbeats time out or the process restarts.
    process.atExit.add(() => this.#isCutOff(host) || this.network.lose(host.id));
    host.later(0, () => {
      this.application(process).then(
        () => this.#exit(process),
        (error: unknown) => this.#crashed(process, error),
      );
    });
  }

  /** Registers the node that a process has opened. The process ends if the node fails. */
  opened(process: Process, node: OpenedNode): void {
    process.node = node;
    node.failed.catch((error: unknown) => this.#crashed(process, error));
  }

  /**
   * Records that a fault has begun or ended.
   *
   * @param disturbed - The machines whose processes may lose their leases because of this change.
   */
  changed(disturbed: readonly Host[]): void {
    this.changedMs = this.world.nowMs;
    for (const { current } of disturbed) if (current !== undefined) current.disturbedMs = this.changedMs;
  }

  /**
   * Returns whether the cluster can serve the calls of a process. A process that contains a node depends on that node.
   * A client process must not be paused, and must reach a node that can serve through one of its endpoints.
   */
  reachesMajority({ host }: Process): boolean {
    if (host.isNode) return this.#canServe(host);
    const names = this.#endpoints.get(host) ?? [];
    const known = this.nodes.filter(({ id }) => names.includes(id) || names.includes(balancer));
    return !host.isPaused && known.some((node) => this.#areLinked(host, node) && this.#canServe(node));
  }

  /** A node can serve if it is in a majority and reaches the leader directly: calls are not relayed by other nodes. */
  #canServe(node: Host): boolean {
    return this.#isInMajority(node) && this.#areLinked(node, this.leader ?? node);
  }

  /** Returns whether a node is one of a majority of working nodes that all reach each other. */
  #isInMajority(node: Host): boolean {
    const runs = ({ current, isPaused, diskFault }: Host) =>
      current !== undefined && !current.hasClosedNode && !isPaused && diskFault === undefined;
    const works = (host: Host) =>
      runs(host) &&
      (this.#admitted.has(host.id) || this.nodes.every((each) => runs(each) && this.#areLinked(host, each)));
    const grows = (group: readonly Host[], rest: readonly Host[]): boolean =>
      2 * group.length > this.nodes.length ||
      rest.some(
        (next, at) =>
          group.every((each) => this.#areLinked(each, next)) && grows([...group, next], rest.slice(at + 1)),
      );
    const others = this.nodes.filter((host) => host !== node && works(host));
    return works(node) && grows([node], others);
  }

  #areLinked(left: Host, right: Host): boolean {
    return !this.network.isCut(left.id, right.id) && !this.network.isCut(right.id, left.id);
  }

  #isCutOff(host: Host): boolean {
    return this.nodes.every((node) => node === host || this.network.isCut(host.id, node.id));
  }

  #crashed(process: Process, error: unknown): void {
    const { id, diskFault, wasDiskFull } = process.host;
    const code = isSynodError(error) ? error.code : undefined;
    // No application can work if its node cannot open on a full disk, or is refused because its disk is empty. Neither
    // case excuses an error of the application's own, and the process must be served again when the fault has ended.
    const cannotOpen = code === 'STORAGE_FULL' && wasDiskFull && process.node === undefined;
    const isRefused = code !== undefined && diskFault === 'empty';
    if (cannotOpen || isRefused) this.world.log(id, () => `stops: ${String(error)}`);
    else
      this.world.fail('no uncaught exception', `the application of ${id} crashes: ${describeError(error)}`);
    this.#exit(process);
  }

  /** Ends a process and schedules its restart. Uses a separate event, so that queued promise callbacks run first. */
  #exit(process: Process): void {
    this.world.after(0, () => {
      if (!process.isAlive) return;
      process.host.kill();
      this.world.after(restartMs * 1000, () => this.start(process.host));
    });
  }
}
