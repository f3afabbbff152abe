/** A node that runs one state machine. It submits command calls to the consensus engine and serves reads. */
import {
  type Defer,
  type EngineKind,
  FingerprintBuilder,
  isSynodError,
  type Membership,
  type NodeId,
  type NodeStorage,
  SynodError,
  type Transport,
} from '@synod/core';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '@synod/paxos';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import {
  ClosedError,
  type HostEvent,
  type HostEventListener,
  IncarnationLostError,
  openReplicaHost,
  type Replica,
  type ReplicaHost,
} from '@synod/replica';
import { ClientServer, type ServeOptions } from '../clients/client-server.js';
import { NodeChecks } from '../machine/determinism.js';
import type { EventLog, LoggedEvent } from '../machine/event-log.js';
import type { CallOptions, Calls, Machine } from '../machine/machine.js';
import { ReplicatedMachine } from '../machine/replicated-machine.js';
import { validateInput } from '../machine/validate-input.js';
import { type CallSettings, callTimeoutMs, parseCallOptions } from '../options.js';
import { lostDisk } from './join-request.js';
import { type LeaderParts, LeaderTasks } from './leader-tasks.js';
import { MemberService } from './member-service.js';
import type { EventOptions, MemberOptions, Node, ReadOptions, WatchOptions } from './node.js';
import { warn } from './node-warnings.js';
import { OpenCalls } from './open-calls.js';
import type { PeerAddresses } from './peer-addresses.js';
import { Reads } from './reads.js';
import { RequestChannel } from './request-channel.js';

/** Components and options of a node. */
export interface NodeParts<State, Commands> extends LeaderParts {
  readonly id: NodeId;
  readonly machine: Machine<State, Commands>;
  /** The founding members. */
  readonly founders: readonly NodeId[];
  readonly engine: EngineKind;
  readonly storage: NodeStorage;
  readonly transport: Transport;
  readonly defer: Defer;
  /** Random string that identifies this process. */
  readonly token: string;
  readonly tickMs?: number;
  /**
   * Number of commands between two snapshots. After a snapshot, the log retains `snapshotEntries / 10` entries.
   * If omitted, the defaults of the replica and the engine apply.
   */
  readonly snapshotEntries?: number;
  /** Addresses of the nodes. `undefined` if the transport needs none. */
  readonly addresses?: PeerAddresses;
  readonly onEvent?: HostEventListener | undefined;
}

/** Maximum time to wait until another node has taken over the leadership, in milliseconds. */
const transferMs = 1500;
/** Maximum time that a closing node waits for pending calls to finish, in milliseconds. */
const drainMs = 1500;

/** Implements {@link Node}. */
export class MachineNode<State, Commands> implements Node<State, Commands> {
  readonly id: NodeId;
  readonly commands: Calls<Commands>;
  readonly failed: Promise<never>;
  readonly #parts: NodeParts<State, Commands>;
  readonly #machine: ReplicatedMachine;
  readonly #channel: RequestChannel;
  readonly #calls: OpenCalls;
  readonly #reads: Reads;
  #host: ReplicaHost | undefined;
  #replica: Replica<unknown> | undefined;
  #members: MemberService | undefined;
  #server: ClientServer | undefined;
  #reject: (error: unknown) => void = () => undefined;
  #leader: NodeId | undefined;
  /** Present while this node leads. */
  #tasks: LeaderTasks | undefined;
  #failure: SynodError | undefined;
  #isMember = true;
  #isClosed = false;

  constructor(parts: NodeParts<State, Commands>) {
    const { id, clock, founders } = parts;
    this.id = id;
    this.#parts = parts;
    this.#machine = new ReplicatedMachine(parts.machine, {
      opened: (node, token, session) => {
        if (node === id) this.#calls.opened(token, session);
      },
      answered: (session, call, outcome) => this.#calls.answered(session, call, outcome),
      restored: () => this.#calls.restored((session) => this.#machine.answersOf(session)),
      timerFailed: (error) => warn(`${error.message}. Its changes were dropped`),
      changed: () => this.#changed(),
    });
    this.#reads = new Reads(this.#machine.state, () => this.#running(), parts);
    if (parts.isChecked) this.#machine.state.checks = new NodeChecks(warn);
    const cluster = new FingerprintBuilder()
      .text([...founders].sort().join())
      .digest()
      .slice(0, 8);
    this.#channel = new RequestChannel(parts.transport, cluster, clock);
    this.#calls = new OpenCalls({
      id,
      clock,
      token: parts.token,
      version: parts.machine.version,
      send: (attempt, request) => this.#send(attempt, request),
      explain: () => this.#explain(),
    });
    this.commands = this.#callsOf(parts.machine);
    this.failed = new Promise((_, reject) => {
      this.#reject = reject;
    });
    this.failed.catch(() => undefined);
  }

  get leader(): NodeId | undefined {
    return this.#leader;
  }

  get version(): number {
    return this.#machine.state.version;
  }

  get members(): MemberService {
    if (this.#members === undefined) throw new ClosedError(`node ${this.id}`);
    return this.#members;
  }

  /** Why this node cannot answer calls; `undefined` if it is a member and knows a leader. */
  get waitsFor(): string | undefined {
    return this.#leader === undefined || !this.#isMember ? this.#explain() : undefined;
  }

  /** The members as far as this node knows. */
  get membership(): Membership {
    return this.#running().status().engine.membership;
  }

  /** Starts the node. If starting fails, the caller must stop the node. */
  async open(): Promise<void> {
    const { id, founders, storage, clock, defer, tickMs, addresses, onEvent } = this.#parts;
    const host = await openReplicaHost({
      id,
      membershipIds: founders,
      storage,
      transport: this.#channel,
      clock,
      defer,
      ...(tickMs === undefined ? {} : { tickMs }),
      ...(onEvent === undefined ? {} : { onEvent }),
    });
    this.#host = host;
    host.onEvent((event) => this.#followEvents(event));
    const replica = this.#openGroup(host);
    this.#replica = replica;
    const { membership, membershipIndex = 0 } = replica.status().engine;
    this.#setMembership(membership, membershipIndex);
    const { incarnations } = storage;
    this.#members = new MemberService({
      id,
      clock,
      channel: this.#channel,
      host,
      replica,
      incarnations,
      addresses,
    });
    host.failed.catch((cause: unknown) => {
      const error = cause instanceof IncarnationLostError ? lostDisk(id, addresses?.of(cause.peer)) : cause;
      this.#fail(isSynodError(error) ? error : new ClosedError(id));
    });
    this.#channel.onRequest({
      requested: (from, attempt, request) =>
        this.#propose(request, (error) => this.#channel.refuse(from, attempt, error)),
      refused: (attempt, error) => this.#calls.refused(attempt, error),
    });
  }

  read<Value>(select: (state: State) => Value, options?: ReadOptions): Promise<Value> {
    return this.#reads.read(select, options);
  }

  watch<Value>(select: (state: State) => Value, options?: WatchOptions): AsyncGenerator<Value, undefined> {
    return this.#reads.watch(select, options);
  }

  events<Event>(
    select: (state: State) => EventLog<Event>,
    options: EventOptions,
  ): AsyncGenerator<LoggedEvent<Event>, undefined> {
    return this.#reads.events(select, options);
  }

  /** Offers commands and views to clients. */
  async serve(options: ServeOptions<never, never>): Promise<void> {
    const node = { machine: this.#parts.machine, calls: this.#calls, reads: this.#reads };
    this.#server = await ClientServer.open(node, options);
    if (this.#isClosed) await this.#server.close();
  }

  transferLeadership(to?: NodeId, options?: MemberOptions): Promise<NodeId> {
    return this.members.transfer(to, options);
  }

  async close(): Promise<void> {
    const replica = this.#replica;
    if (!this.#isClosed && replica?.isLeader === true && this.#channel.connected().length > 0)
      await replica.transferLeadership(undefined, { timeoutMs: transferMs }).catch(() => undefined);
    if (!this.#isClosed) await this.#calls.idle(drainMs);
    await this.stop();
  }

  /** Closes the node without transferring the leadership, as in a crash. */
  async stop(): Promise<void> {
    this.#end(new ClosedError(`node ${this.id}`));
    await this.#server?.close();
    if (this.#host !== undefined) return await this.#host.close();
    await this.#channel.close();
    await this.#parts.storage.close();
  }

  /** Starts an election without waiting for the election timeout. */
  campaign(): void {
    this.#replica?.campaign();
  }

  /** Resolves when this node has been admitted to the cluster and knows a leader. */
  async ready(): Promise<void> {
    await this.#host?.admitted;
    await this.#replica?.waitForLeader({ timeoutMs: callTimeoutMs });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #openGroup(host: ReplicaHost): Replica<unknown> {
    const { engine, snapshotEntries } = this.#parts;
    const limits = snapshotEntries === undefined ? {} : { retainedEntries: Math.floor(snapshotEntries / 10) };
    const options = {
      stateMachine: this.#machine,
      ...(snapshotEntries === undefined ? {} : { snapshotEveryEntries: snapshotEntries }),
    };
    return engine === 'raft'
      ? host.openGroup({
          ...options,
          createEngine: (start) => createRaftEngine({ ...start, ...limits }),
          codec: raftMessageCodec,
        })
      : host.openGroup({
          ...options,
          createEngine: (start) => createMultiPaxosEngine({ ...start, ...limits }),
          codec: multiPaxosMessageCodec,
        });
  }

  #callsOf({ commands }: Machine<State, Commands>): Calls<Commands> {
    const calls = Object.keys(commands as object).map((name) => [
      name,
      async (input: unknown, options?: CallOptions) => this.#call(name, input, parseCallOptions(options)),
    ]);
    return Object.fromEntries(calls) as Calls<Commands>;
  }

  #call(name: string, given: unknown, settings: CallSettings): Promise<unknown> {
    const { timeoutMs, signal, key } = settings;
    const input = this.#machine.state.rehearse(name, validateInput(this.#parts.machine, name, given));
    return this.#calls.call({ name, input, key }, timeoutMs, signal);
  }

  #explain(): string {
    if (!this.#isMember)
      return `${this.id} was removed from the cluster, or has not received the log since it joined`;
    return this.#replica?.status().explanation ?? `${this.id} is closed`;
  }

  #running(): Replica<unknown> {
    if (this.#replica === undefined || this.#isClosed)
      throw this.#failure ?? new ClosedError(`node ${this.id}`);
    return this.#replica;
  }

  /** Sends a request to the leader, which can be this node. */
  #send(attempt: number, request: Uint8Array): NodeId | undefined {
    const leader = this.#leader;
    if (leader === this.id) this.#propose(request, (error) => this.#calls.refused(attempt, error));
    else if (leader === undefined || !this.#channel.request(leader, attempt, request)) return undefined;
    return leader;
  }

  #propose(request: Uint8Array, refused: (error: SynodError) => void): void {
    if (this.#tasks === undefined) {
      refused(
        new SynodError({ code: 'NOT_LEADER', message: `${this.id} is not the leader`, retryable: true }),
      );
      return;
    }
    this.#tasks.propose(request).catch((error: unknown) => {
      if (isSynodError(error)) refused(error);
      else throw error;
    });
  }

  #followEvents({ event }: HostEvent): void {
    if (event.type === 'membershipChanged') this.#setMembership(event.membership, event.index);
    // Stop answering calls, because a diverged state could give wrong results. The replica does not stop by itself.
    else if (event.type === 'stateDiverged' && event.differing.includes(this.id))
      this.#fail(diverged(this.id));
    if (event.type !== 'leaderChanged') return;
    // A node whose state has diverged can still be elected, but as leader it would block the cluster.
    if (this.#failure !== undefined && event.leader === this.id)
      this.#parts.defer(() => void this.#replica?.close().catch(() => undefined));
    if (this.#isClosed) return;
    this.#leader = event.leader;
    this.#tasks?.stop();
    this.#tasks =
      event.leader === this.id ? new LeaderTasks(this.#parts, this.#running(), this.#machine) : undefined;
    // Deferred, because the replica is still processing the event.
    this.#parts.defer(() => this.#calls.leaderChanged(this.#leader));
  }

  #setMembership(membership: Membership, index: number): void {
    this.#isMember = membership.members.some(({ id }) => id === this.id);
    this.#parts.addresses?.setMembership(membership, index);
  }

  #changed(): void {
    this.#reads.changed();
    this.#tasks?.changed();
  }

  /** Stops answering. Clients connect to another node. */
  #fail(error: SynodError): void {
    if (this.#isClosed) return;
    this.#failure = error;
    this.#end(error);
    this.#reject(error);
    this.#server?.close().catch(() => undefined);
  }

  #end(error: SynodError): void {
    this.#isClosed = true;
    this.#leader = undefined;
    this.#calls.end(error);
    this.#tasks?.stop();
    this.#tasks = undefined;
    this.#parts.addresses?.close();
    this.#reads.end(this.#failure);
  }
}

function diverged(id: NodeId): SynodError {
  const message =
    `the state of ${id} differs from that of the other nodes: either it has different handlers or a different ` +
    'initial state, or the machine is not deterministic. Fix the machine and restart the node. ' +
    `If the state differs again, call node.members.replace('${id}', 'NEW ID')`;
  return new SynodError({ code: 'STATE_DIVERGED', message });
}
