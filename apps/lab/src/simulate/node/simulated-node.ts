/** One whole node on a simulated machine: `openNode` and `EtcdServer` on a platform in virtual time. */
import { isSynodError, type NodeId, type Random, type Transport } from '@synod/core';
import { sleep } from '@synod/core/internal';
import { EtcdServer } from '@synod/etcd-server';
import { type KvResult, KvStateMachine, widestKvLimits } from '@synod/kv';
import {
  type ClusterNode,
  type JoinRequest,
  type MemberList,
  type NodeEvent,
  openNode,
  type PeerNetwork,
  type Platform,
  type SavedMembers,
} from '@synod/node';
import { drawnWal, NoAnswerError, type RuntimeRule } from '@synod/simulator';
import {
  describeError,
  drawMachinePace,
  Machine,
  type SimulatedNetwork,
  type World,
} from '@synod/simulator/internal';
import { pick } from '@synod/testing/simulation';
import type { EngineName, Parts } from '../simulation.js';

/** What runs in the process of a node. */
export interface Running {
  readonly node: ClusterNode<KvResult>;
  readonly server: EtcdServer;
  readonly store: KvStateMachine;
}

/** What a node uses of its cluster. */
export interface Surroundings {
  readonly world: World;
  readonly engine: EngineName;
  readonly parts: Parts;
  readonly random: Random;
  readonly network: SimulatedNetwork;
  /** The founding members, with their first addresses. */
  readonly founders: readonly { readonly id: NodeId; readonly address: string }[];
  /** All nodes that ever existed. */
  readonly nodes: readonly SimulatedNode[];
  readonly members: readonly SimulatedNode[];
  /** Receives the store of each process before it is used. */
  readonly onStore: (store: KvStateMachine) => void;
  spawn(task: Promise<unknown>): void;
  until(rule: RuntimeRule, whyNot: () => string | undefined): Promise<void>;
}

/** Maximum deviation of a clock's rate from 1. */
export const clockDrift = 0.04;
/** Fraction of the payloads that arrive twice, as the contract of a transport allows. */
const duplicateRate = 0.01;
/** Maximum time for which a closing node waits for its requests, in milliseconds. */
const drainMs = 1000;

/** A node, across all its starts. */
export class SimulatedNode {
  readonly id: NodeId;
  readonly machine: Machine;
  /** Address on which the node listens. It may change only while the node is down. */
  address: string;
  /** Whether the node is started with the address of a member, because it is new or has moved. */
  joins = false;
  /** Addresses at which the transport expects its peers. */
  peers = new Map<NodeId, string>();
  /** Whether the node still led at the end of its last graceful close. */
  closedAsLeader = false;
  running: Running | undefined;
  state: 'down' | 'starting' | 'up' | 'closing' | 'retired' = 'down';
  readonly #cluster: Surroundings;
  readonly #random: Random;
  /** Functions that reject the calls that are still unanswered. */
  readonly #calls = new Set<() => void>();
  #saved: SavedMembers | undefined;
  #answerJoin: ((request: JoinRequest) => Promise<MemberList>) | undefined;

  constructor(id: NodeId, cluster: Surroundings) {
    this.id = id;
    this.address = `ws://${id}:7000`;
    this.#cluster = cluster;
    this.#random = cluster.random.fork(id);
    const pace = drawMachinePace(this.#random, clockDrift);
    this.machine = new Machine(id, cluster.world, this.#random.fork('machine'), pace);
  }

  /** Starts the node if it is down. Like a supervisor, repeats a start whose join has failed. */
  start(): void {
    if (this.state !== 'down') return;
    const { world } = this.#cluster;
    this.state = 'starting';
    const process = this.machine.begin();
    world.log(this.id, () => `starts at ${this.address}`);
    this.#open(this.#random.fork(`process ${process}`)).catch((error: unknown) => {
      if (process !== this.machine.process) return;
      if (!isSynodError(error) || error.code !== 'JOIN_FAILED')
        return world.fail('nodes start', `${this.id} does not start: ${describeError(error)}`);
      world.log(this.id, () => error.message);
      this.crash('process');
      this.start();
    });
  }

  /** Ends the process without notice. */
  crash(how: 'process' | 'power'): void {
    if (this.state === 'down' || this.state === 'retired') return;
    const { world, network } = this.#cluster;
    world.log(this.id, () => (how === 'power' ? 'loses power' : 'ends'));
    network.lose(this.id);
    this.machine.end(how);
    this.state = 'down';
    this.running = undefined;
    this.#answerJoin = undefined;
    for (const unanswered of this.#calls) world.after(100, unanswered);
    this.#calls.clear();
  }

  /** Closes the node gracefully if it is up, and resolves when its process has ended. */
  async close(): Promise<void> {
    const { running, machine } = this;
    if (this.state !== 'up' || running === undefined) return;
    const { world } = this.#cluster;
    const { process, clock } = machine;
    const awaitCalls = async () => {
      for (const endMs = clock.now() + drainMs; this.#calls.size > 0 && clock.now() < endMs; )
        await sleep(clock, 10);
    };
    const drain = async () => {
      await awaitCalls();
      running.server.close();
    };
    const close = async () => {
      await running.node.close({ drain });
      this.#answerJoin = undefined;
      await awaitCalls();
      if (this.#calls.size > 0) world.fail('calls settle', `close() of ${this.id} left calls pending`);
      this.crash('process');
    };
    running.node.ended.addEventListener('abort', () => {
      this.closedAsLeader = running.node.replica.isLeader;
    });
    this.state = 'closing';
    world.log(this.id, () => 'closes');
    machine.defer(() => this.#cluster.spawn(close()));
    await this.#cluster.until('closes end', () =>
      process === machine.process ? `close() of ${this.id} has not completed` : undefined,
    );
  }

  /** Sends a call of a client to the node, with network delays. Rejects with NoAnswerError if the node is not up. */
  call<Value>(run: (running: Running) => Promise<Value>): Promise<Value> {
    const { running } = this;
    return this.#deliver(this.state === 'up' && running !== undefined ? () => run(running) : undefined);
  }

  #deliver<Value>(run: (() => Promise<Value>) | undefined): Promise<Value> {
    const { world } = this.#cluster;
    const delayUs = this.#random.integer(20, 400);
    return new Promise((resolve, reject) => {
      if (run === undefined) return world.after(delayUs, () => reject(new NoAnswerError(this.id, 'none')));
      const unanswered = () => reject(new NoAnswerError(this.id, 'unknown'));
      const answer = (settle: () => void) => {
        if (this.#calls.delete(unanswered)) world.after(delayUs, settle);
      };
      this.#calls.add(unanswered);
      this.machine.later(delayUs, () => {
        run().then(
          (value) => answer(() => resolve(value)),
          (error: unknown) => answer(() => reject(error)),
        );
      });
    });
  }

  async #open(random: Random): Promise<void> {
    const { id, machine } = this;
    const { world, engine, parts, founders, members } = this.#cluster;
    const { process } = machine;
    const others = members.filter((member) => member !== this);
    // The operator names a member that works, if there is one.
    const working = others.filter(({ running }) => running !== undefined);
    const asked = working.length > 0 ? working : others;
    const store = new KvStateMachine(widestKvLimits);
    // A short history keeps the snapshots small.
    store.load({
      revision: store.revision,
      compactRevision: store.compactRevision,
      versions: [],
      historyLimit: 1000,
    });
    this.#cluster.onStore(store);
    const isFounder = founders.some((founder) => founder.id === id);
    const node = await (parts.openNode ?? openNode)({
      id,
      machine: store,
      engine,
      platform: await this.#openPlatform(random),
      addresses: { [id]: { peer: this.address } },
      join: this.joins && asked.length > 0 ? pick(random, asked).address : undefined,
      founders: isFounder ? founders.map((founder) => founder.id) : undefined,
      // Later starts must do with what the node has saved.
      initialMembers: isFounder && this.#saved === undefined ? { index: 0, members: founders } : undefined,
      snapshots: {
        snapshotEntries: pick(random, [20, 200, 10_000]),
        retainedEntries: pick(random, [5, 100]),
      },
      onEvent: (event) => this.#onEvent(event),
    });
    node.failed.catch((error: unknown) => {
      if (process === machine.process && this.state === 'up')
        world.fail('hosts keep running', `${id} failed: ${describeError(error)}`);
    });
    const Server = parts.EtcdServer ?? EtcdServer;
    const server = new Server({ node, machine: store, settings: { electionTimeoutMs: 500 } });
    this.running = { node, server, store };
    this.state = 'up';
  }

  async #openPlatform(random: Random): Promise<Platform> {
    const { machine } = this;
    const { world, network } = this.#cluster;
    const storage = await drawnWal()({
      node: this.id,
      fileSystem: machine.drive.boot(),
      settings: random.fork('storage'),
      reach: (situation) => world.reach(situation),
    });
    const end = network.transport(machine);
    const transport: Transport = {
      local: this.id,
      clusterId: 'simulation',
      payloadBytesMax: end.payloadBytesMax,
      start: (handler, incarnation) => end.start(handler, incarnation),
      send: (...payload) => {
        const isSent = end.send(...payload);
        if (isSent && random.chance(duplicateRate)) end.send(...payload);
        return isSent;
      },
      connected: () => end.connected(),
      close: () => end.close(),
    };
    const { clock, defer } = machine;
    return { storage, transport, clock, defer, random: random.fork('node'), network: this.#peerNetwork() };
  }

  #peerNetwork(): PeerNetwork {
    const { machine } = this;
    return {
      address: this.address,
      savedMembers: this.#saved,
      // A crash in the meantime loses the write.
      saveMembers: (members) =>
        new Promise((resolve) => {
          machine.later(2000 * machine.diskFactor, () => {
            this.#saved = members;
            resolve();
          });
        }),
      updatePeers: (peers) => {
        this.peers = new Map(peers.map(({ id, address }) => [id, address]));
        this.#cluster.network.review(this.id);
      },
      askToJoin: (address, request) => this.#askToJoin(address, request),
      onJoin: (answer) => {
        this.#answerJoin = answer;
      },
    };
  }

  #askToJoin(address: string, request: JoinRequest): Promise<MemberList> {
    const { machine } = this;
    const { process } = machine;
    const { nodes, network } = this.#cluster;
    const member = nodes.find((node) => node.address === address && !network.isCut(this.id, node.id));
    const answer = member === undefined || member.state === 'closing' ? undefined : member.#answerJoin;
    const outcome = (member ?? this).#deliver(answer && (() => answer(request)));
    return new Promise((resolve) => {
      const settled = () => {
        if (process === machine.process) machine.defer(() => resolve(outcome));
      };
      outcome.then(settled, settled);
    });
  }

  #onEvent({ event }: NodeEvent): void {
    const { world } = this.#cluster;
    world.reach(event.type);
    if (!['applied', 'saved', 'proposed', 'committed'].includes(event.type))
      world.log(this.id, () => JSON.stringify(event));
  }
}
