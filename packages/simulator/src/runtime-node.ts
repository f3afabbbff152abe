/**
 * One node of a simulated cluster: runs `openInternalNode` on a simulated platform, ends its process, restarts it as a
 * supervisor would, and delivers the calls of clients to it.
 */

import {
  type EngineStatus,
  isSynodError,
  type LogPosition,
  type NodeId,
  type Random,
  type StateMachine,
} from '@synod/core';
import { shorten } from '@synod/core/toolkit';
import { type NodeEvent, type Platform, Scheduler } from '@synod/node';
import { type InternalNode, openInternalNode } from '@synod/node/internal';
import { sleep } from '@synod/node/internal/tasks';
import { pick } from '@synod/testing/simulation';
import { AppliedCommands, type ThrowingCommands, WatchedStateMachine } from './applied-commands.js';
import { checkingOrder } from './checked-storage.js';
import { type ClusterOptions, drawMachinePace, drawReplicaOptions } from './cluster-options.js';
import { type Disk, freeDisk, Machine } from './machine.js';
import { drawnWal, NoAnswerError, type RuntimeSubject, type RuntimeWorkload } from './runtime-subject.js';
import type { SimulatedAddresses } from './simulated-addresses.js';
import type { SimulatedNetwork } from './simulated-network.js';
import { describeError, type World } from './world.js';

/** The parts of the simulated cluster that a `RuntimeNode` uses. */
export interface Surroundings {
  readonly subject: RuntimeSubject;
  readonly workload: RuntimeWorkload;
  readonly commands: AppliedCommands;
  readonly throwing: ThrowingCommands;
  /** Whether the members may have changed. */
  readonly haveMembersChanged: boolean;
  readonly options: ClusterOptions;
  readonly network: SimulatedNetwork;
  /** Absent if nodes connect by node id, as with the in-memory transport. */
  readonly addresses: SimulatedAddresses | undefined;
  /** The nodes through which a node can join. */
  readonly contacts: readonly RuntimeNode[];
  readonly damaged: ReadonlySet<RuntimeNode>;
  readonly haveFaultsEnded: boolean;
  readonly world: World;
  noticeCommit(status: MembershipStatus): void;
}

/** The latest membership of a replica, and how far its log is committed. */
export type MembershipStatus = Pick<EngineStatus, 'membership' | 'membershipIndex' | 'commitIndex'>;

/** An open node with its state machine. */
export interface OpenNode {
  readonly node: InternalNode<unknown>;
  readonly machine: StateMachine<unknown>;
  /** Number of calls that the replica has not answered yet. */
  calls: number;
  /** Virtual time at which the replica last started a campaign, in milliseconds. */
  campaignedMs?: number;
}

/** Wrong options with which a node is started. Omitted options keep their correct values. */
export interface WrongStart {
  /** Founding members. */
  readonly founders?: readonly NodeId[];
  /** Whether the node runs the wrong consensus engine, `subject.otherEngine`. */
  readonly hasOtherEngine?: boolean;
}

/** Events that are not logged, because they are too frequent. */
const quietEvents: readonly string[] = ['applied', 'saved', 'proposed', 'committed'];
/** Time after which a node that stopped or could not start is started again, in milliseconds. */
const startRetryMs = 300;
/** Maximum time for which a closing node waits for its calls, in milliseconds. */
const drainMs = 1000;
/** Maximum duration of a start or a close, in milliseconds. It is far longer than any drawn fault. */
const transitionMsMax = 300_000;
/** Values of `retainedEntries`. With `few`, even a brief disconnection can make a follower need a snapshot. */
const retention = { few: 5, many: 100 };

/** A node, across all its starts. */
export class RuntimeNode {
  readonly id: NodeId;
  readonly machine: Machine;
  /** The node together with its state machine and call count, while the node is up or closing. */
  open: OpenNode | undefined;
  state: 'down' | 'starting' | 'up' | 'closing' = 'down';
  /** The node while it is up or closing. */
  running: InternalNode<unknown> | undefined;
  /** Address on which the node listens from its next start. */
  address: string;
  /** The list of voters to configure at the next start; empty for no list. Set only in a simulation of deploys. */
  peers: readonly NodeId[] | undefined;
  /** The founding members to configure if `peers` is undefined. */
  founders: readonly NodeId[];
  /** Whether the node asks an existing member to let it join when it starts, because it is new or has a new address. */
  joins = false;
  /** The node that it asks to join. Default: a random member. */
  contact: RuntimeNode | undefined;
  /** Whether the node must stay down, because it has not been added yet, or was removed and switched off. */
  isOff: boolean;
  /** Whether the node was started with wrong options, which the node itself or its peers should refuse. */
  isMisconfigured = false;
  /** Whether the node runs with itself as the only founding member. */
  isAlone = false;
  readonly #cluster: Surroundings;
  readonly #random: Random;
  /** Functions that run when the process ends. */
  readonly #atEnd = new Set<() => void>();
  readonly #transferListeners: ((sender: NodeId) => void)[] = [];
  readonly #membershipListeners: (() => void)[] = [];
  /** The latest membership that this process has reported. */
  #announced: Omit<MembershipStatus, 'commitIndex'> | undefined;
  #timing: ClusterOptions['timing'] | undefined;
  /** Whether the node's disk will be briefly full when the next snapshot arrives. */
  #isFullAtSnapshot = false;
  /** The values from which each start draws `retainedEntries`. */
  #retentionChoices = [retention.few, retention.many];
  #retainedEntries = 0;
  #ownDisk: Disk;
  #service: { close(): void } | undefined;

  constructor(id: NodeId, random: Random, cluster: Surroundings) {
    this.id = id;
    this.address = firstAddress(id);
    this.founders = cluster.options.founders;
    this.isOff = !this.founders.includes(id);
    this.#cluster = cluster;
    this.#random = random;
    const pace = drawMachinePace(random, cluster.options.clockDrift);
    this.machine = new Machine(id, cluster.world, random.fork('machine'), pace);
    this.#ownDisk = this.machine.disk;
  }

  /** The node's initial address, which is the one that other nodes are configured with. */
  get firstAddress(): string {
    return firstAddress(this.id);
  }

  /** Whether no process is running. */
  get isDown(): boolean {
    return this.state === 'down';
  }

  /** Makes the node retain many entries after a snapshot from now on. Restarts it if it retains only a few. */
  async retainManyEntries(): Promise<void> {
    this.#retentionChoices = [retention.many];
    if (this.#retainedEntries === retention.many) return;
    await this.close();
    await this.start();
  }

  /** Starts the node, unless it is running or off. Resolves when it is up, or its process has ended. */
  async start(wrong: WrongStart = {}): Promise<void> {
    if (!this.isDown || this.isOff) return;
    this.state = 'starting';
    const process = this.machine.begin();
    this.#failIfStuck('nodes start');
    this.#cluster.world.log(this.id, () => `starts at ${this.address} ${JSON.stringify(wrong)}`);
    await this.#unlessEnded(this.#open(wrong).catch((error: unknown) => this.#stopped(process, error)));
  }

  /** Ends the process without notice. */
  crash(how: 'process' | 'power' = 'process'): void {
    if (this.isDown) return;
    this.#cluster.network.lose(this.id);
    this.machine.end(how);
    this.state = 'down';
    this.running = undefined;
    this.open = undefined;
    this.#announced = undefined;
    for (const run of this.#atEnd) this.#cluster.world.after(100, run);
    this.#atEnd.clear();
  }

  /**
   * Closes the node if it is up, and resolves when its process has ended.
   *
   * @param isGraceful - Whether it first transfers its leadership and waits for its calls.
   */
  async close(isGraceful = this.#random.chance(0.5)): Promise<void> {
    const { running, open, machine } = this;
    if (this.state !== 'up' || running === undefined || open === undefined) return;
    this.state = 'closing';
    this.#failIfStuck('closes end');
    this.#cluster.world.log(this.id, () => (isGraceful ? 'drains and closes' : 'closes'));
    const { process } = machine;
    const drain = async () => {
      if (isGraceful) await this.#callsEnd(open);
      if (process === machine.process) this.#service?.close();
    };
    const closed = isGraceful ? running.close({ drain }) : Promise.all([running.stop(), drain()]);
    await this.#unlessEnded(closed).catch((error: unknown) => {
      // After a failed sync, `close` may report that error. The next start shows whether data was lost.
      if (!machine.disk.errors.wereMet) throw error;
    });
    if (process === machine.process) await this.#checkAnswered(open);
    if (process === machine.process) this.crash();
  }

  /** Replaces the disk permanently by an empty one. The node must be down. */
  replaceDisk(): void {
    this.#ownDisk = this.machine.newDisk('second');
    this.machine.insert(this.#ownDisk);
  }

  /** Ends the effects of all faults on the node, and starts it if it is down. */
  async repair(): Promise<void> {
    const { machine } = this;
    const { timing, isTuned } = this.#cluster.options;
    machine.resume();
    machine.diskFactor = 1;
    freeDisk(this.#ownDisk.drive);
    if (this.isMisconfigured || this.#timing !== timing) this.crash();
    this.isMisconfigured = false;
    this.#isFullAtSnapshot = isTuned && this.#random.chance(0.3);
    if (this.isDown && machine.disk !== this.#ownDisk) machine.insert(this.#ownDisk);
    await this.start();
  }

  /** Resolves when the node next starts to receive a snapshot. The result is the snapshot's sender. */
  nextTransfer(): Promise<NodeId> {
    return new Promise((resolve) => this.#transferListeners.push(resolve));
  }

  /** Resolves when the node's membership next changes. */
  nextMembership(): Promise<void> {
    return new Promise((resolve) => this.#membershipListeners.push(resolve));
  }

  /**
   * Sends a call to the node, with network delays.
   *
   * @param timeoutMs - Time after which the caller gives up, in case the node is paused. Default: none.
   */
  call<Value>(run: (open: OpenNode) => Promise<Value>, timeoutMs?: number): Promise<Value> {
    const { world } = this.#cluster;
    const delayUs = this.#random.integer(20, 400);
    return new Promise((resolve, reject) => {
      const unanswered = () => reject(new NoAnswerError(this.id, 'unknown'));
      const refused = () => reject(new NoAnswerError(this.id, 'none'));
      const answer = (settle: () => void) => {
        if (this.#atEnd.delete(unanswered)) world.after(delayUs, settle);
      };
      if (this.state !== 'up') return world.after(delayUs, refused);
      this.#atEnd.add(unanswered);
      if (timeoutMs !== undefined)
        world.after(timeoutMs * 1000, () => (this.#atEnd.delete(unanswered) ? unanswered() : world.pass()));
      this.machine.later(delayUs, () => {
        const { open } = this;
        if (open === undefined) return answer(refused);
        open.calls++;
        const outcome = run(open);
        const settled = () => {
          open.calls--;
          answer(() => resolve(outcome));
        };
        outcome.then(settled, settled);
      });
    });
  }

  /** Reports a violation of `rule` if the process stays in its current state, which would otherwise hang the run. */
  #failIfStuck(rule: 'nodes start' | 'closes end'): void {
    const { world } = this.#cluster;
    const { process } = this.machine;
    const { state } = this;
    world.after(transitionMsMax * 1000, () => {
      if (process === this.machine.process && state === this.state)
        world.fail(rule, `${this.id} is still ${state} after ${transitionMsMax} ms`);
    });
  }

  /** Waits until `work` settles or the current process ends. A rejection after the process has ended is ignored. */
  #unlessEnded(work: Promise<unknown>): Promise<unknown> {
    const { process } = this.machine;
    const outcome = work.catch((error: unknown) => {
      // A real process that has ended runs no more code, so nobody could observe its rejection.
      if (process === this.machine.process) throw error;
    });
    return Promise.race([outcome, new Promise<void>((resolve) => this.#atEnd.add(resolve))]);
  }

  /** Waits for a limited time until the replica has no pending calls. */
  async #callsEnd(open: OpenNode): Promise<void> {
    const { clock } = this.machine;
    const endMs = clock.now() + drainMs;
    while (open.calls > 0 && clock.now() < endMs) await sleep(clock, 10);
  }

  /** Checks that a closed replica settles every call. */
  async #checkAnswered(open: OpenNode): Promise<void> {
    const { process } = this.machine;
    await this.#unlessEnded(this.#callsEnd(open));
    // If a fault has ended the process meanwhile, its calls cannot settle. Their callers get `NoAnswerError`.
    if (open.calls === 0 || process !== this.machine.process) return;
    const message = `close() left ${open.calls} calls pending on ${this.id}`;
    this.#cluster.world.fail('calls settle', message);
  }

  async #open(wrong: WrongStart): Promise<void> {
    const { id, machine, founders } = this;
    const { subject, options, world, contacts, addresses, workload } = this.#cluster;
    const { process } = machine;
    const random = this.#random.fork(`process ${process}`);
    const engine = (wrong.hasOtherEngine ? subject.otherEngine : undefined) ?? subject.engine;
    const { timing, tickMs } = options;
    this.#timing = timing;
    const platform = await this.#openPlatform(random);
    const others = contacts.filter((member) => member !== this);
    // For `join`, prefer a member that is up, as an operator would.
    const working = others.filter(({ state }) => state === 'up');
    const asked = working.length > 0 ? working : others;
    const { limits, snapshotEntries, snapshotBytes } = drawReplicaOptions(random, options, subject);
    const { stateMachine, opened } = this.#createMachine();
    const first = { index: 0, members: founders.map((each) => ({ id: each, address: firstAddress(each) })) };
    const ticks = { tickMs, electionTicks: timing.electionTicks, heartbeatTicks: timing.heartbeatTicks };
    const onEvent = (event: NodeEvent) => {
      stateMachine.onEvent(event);
      this.#onEvent(event);
    };
    this.#retainedEntries = pick(random, this.#retentionChoices);
    const node = await (subject.openNode ?? openInternalNode)({
      id,
      platform,
      machine: stateMachine,
      founders: wrong.founders ?? founders,
      snapshotEntries,
      retainedEntries: this.#retainedEntries,
      onEvent,
      onProgress: onEvent,
      ...(addresses && {
        addresses: { [id]: { peer: this.address } },
        join: this.joins && asked.length > 0 ? (this.contact ?? pick(random, asked)).address : undefined,
        // Once the node has saved its members, omit `initialMembers`, to test that the saved ones are enough.
        initialMembers: founders.includes(id) && !machine.disk.members ? first : undefined,
      }),
      ...(this.peers && this.#optionsFor(this.peers)),
      ...(typeof engine === 'string'
        ? { engine, tuning: { timing: ticks } }
        : {
            engine: engine.codec.kind === 'paxos' ? 'paxos' : 'raft',
            limits,
            snapshotBytes,
            tuning: {
              timing: ticks,
              codec: engine.codec,
              createEngine: (start) => engine.create(start, timing, random),
            },
          }),
    });
    if (process !== machine.process) return;
    if (machine.disk.owner !== id)
      world.fail('identities checked', `${id} starts on the disk of ${machine.disk.owner}`);
    this.running = node;
    this.state = 'up';
    node.failed.catch((error: unknown) => this.#stopped(process, error));
    const own = opened(node);
    this.#service = this.isAlone ? undefined : workload.serve?.(node, own);
  }

  /** Returns the node options that an application derives from `peers`. They override the founders and addresses. */
  #optionsFor(peers: readonly NodeId[]) {
    const listed = Object.fromEntries(peers.map((id) => [id, { peer: firstAddress(id) }]));
    return {
      founders: undefined,
      initialMembers: undefined,
      wantedVoters: peers.length > 0 ? peers : undefined,
      addresses: { ...listed, [this.id]: { peer: this.address } },
    };
  }

  async #openPlatform(random: Random): Promise<Platform> {
    const { id, machine } = this;
    const { subject, options, world, addresses } = this.#cluster;
    const { clock, defer, disk } = machine;
    const storage = await (subject.storage ?? drawnWal())({
      node: id,
      fileSystem: machine.drive.boot(),
      settings: random.fork('storage'),
      reach: (situation) => {
        world.reach(situation);
        // Fail on damage that was not injected, because the automatic repair would hide the storage bug behind it.
        if (situation === 'log damageFound' && !this.#cluster.damaged.has(this))
          world.fail('nodes start', `${id} finds damage that was not injected`);
      },
    });
    disk.incarnations = storage.incarnations;
    const network = this.#cluster.network.transport(machine);
    const transport = subject.transport?.({
      network,
      clock,
      defer,
      nodes: [...options.founders, ...options.spares],
      random: random.fork('transport'),
      hasFaults: () => !this.#cluster.haveFaultsEnded,
      report: (rule, message) => world.fail(rule, `${id}: ${message}`),
    });
    const checked = checkingOrder(storage, (message) => world.fail('saves in order', `${id}: ${message}`));
    const { file } = disk;
    if (file !== undefined) checked.recover = () => file.opened(storage.recover());
    return {
      clock,
      defer,
      scheduler: new Scheduler(clock, defer),
      transport: transport ?? network,
      random: random.fork('node'),
      storage: checked,
      ...(addresses && { network: addresses.listen(machine, this.address) }),
    };
  }

  /**
   * Creates the workload's state machine and wraps it in checks. Call the returned function `opened` once the node is
   * open: it sets `this.open` and returns the unwrapped machine.
   */
  #createMachine() {
    const { workload, commands, throwing, world } = this.#cluster;
    const machine = workload.createMachine();
    const fixed = new Set(throwing.fixed);
    let own: InternalNode<unknown> | undefined;
    const stateMachine = new WatchedStateMachine(workload.inspect?.(machine, this.id) ?? machine, {
      node: this.id,
      file: this.machine.disk.file,
      // A node that runs alone has its own log, so do not compare its commands with those of the other nodes.
      commands: this.isAlone ? new AppliedCommands() : commands,
      isClosed: () => (this.state !== 'up' || this.open?.node !== own) && own?.state === 'closed',
      throwsAt: (index) => !fixed.has(index) && throwing.throwsAt(index, this.id),
      fail: (rule, message) => world.fail(rule, message),
    });
    const opened = (node: InternalNode<unknown>) => {
      own = node;
      this.open = { node, machine, calls: 0 };
      return machine;
    };
    return { stateMachine, opened };
  }

  /**
   * Handles a start that was refused, or a node that has failed. If an injected fault explains it, a
   * supervisor starts a new process.
   */
  #stopped(process: number, error: unknown): void {
    if (process !== this.machine.process) return;
    const { world } = this.#cluster;
    const rule = this.state === 'starting' ? 'nodes start' : 'hosts keep running';
    const code = isSynodError(error) ? error.code : undefined;
    world.log(this.id, () => `stops: ${String(error)}`);
    // A running node may stop when it reads injected damage in its log or snapshot. Its next start repairs the damage.
    const isRotten = this.state !== 'starting' && this.#cluster.damaged.has(this) && isCorruption(error);
    // Each excuse needs a fault that hit this process, and permits only the stop: the node must then start again,
    // recover, and have every applied command.
    const isExplained =
      this.#handleThrow(error) || this.#handleKeptFile(error) || this.machine.disk.errors.wereMet || isRotten;
    const isFull = code === 'STORAGE_FULL' && this.machine.wasDiskFull;
    this.crash();
    // A misconfigured node should stop with one of these two codes, because they tell the operator what is wrong.
    if (this.isMisconfigured && code === 'IDENTITY_MISMATCH') return world.reach('wrong options refused');
    if (this.isMisconfigured && code === 'INCARNATION_LOST') return world.reach('empty disk refused');
    // A join may fail, because the member that was asked may be unreachable. It must succeed after the faults.
    if (code === 'STATE_MACHINE_FAILED') world.fail('state machine contract', String(error));
    else if (rule === 'nodes start' && (isFull || code === 'JOIN_FAILED'))
      world.reach(code === 'JOIN_FAILED' ? 'join repeated' : 'start prevented by the disk');
    else if (!isExplained) world.fail(rule, `${this.id} stops: ${describeError(error)}`);
    world.after(startRetryMs * 1000, () => void this.start());
  }

  /**
   * Reacts as an operator if a state machine has thrown. If every node throws on
   * the same command, a fix is deployed. Returns whether an injected fault explains the error.
   */
  #handleThrow(error: unknown): boolean {
    const { world, throwing } = this.#cluster;
    const at = thrownAt(error);
    const reason = at === undefined ? undefined : throwing.reasonOf(at.index);
    if (at !== undefined && reason !== undefined) {
      world.reach(`state machine threw ${reason}`);
      if (reason === 'everywhere') throwing.fixed.add(at.index);
      return true;
    }
    if (at !== undefined && error instanceof Error)
      world.fail('state machine contract', `${this.id}: ${error.message}`);
    return false;
  }

  /** Reacts as an operator if the start was refused to protect the machine's file. Returns whether that was right. */
  #handleKeptFile(error: unknown): boolean {
    const { file } = this.machine.disk;
    if (file?.explains(error) !== true) return false;
    this.#cluster.world.reach('kept state refused');
    // After a start on a wrong disk, the operator keeps the file and inserts the right disk.
    if (!this.isMisconfigured) file.moveAway();
    return true;
  }

  #onEvent({ event }: NodeEvent): void {
    const { world, haveMembersChanged } = this.#cluster;
    world.reach(event.type);
    const { open } = this;
    if (event.type === 'campaignStarted' && open !== undefined) open.campaignedMs = world.nowMs;
    if (event.type === 'membershipChanged') {
      this.#announced = { membership: event.membership, membershipIndex: event.index };
      for (const wake of this.#membershipListeners.splice(0)) wake();
    }
    if (event.type === 'commitAdvanced' && haveMembersChanged) {
      // While `open` is unset, use the membership from the last event: a node that has changed its address can lead and
      // commit before `openInternalNode` has returned.
      const announced = this.#announced;
      const status = open?.node.status().engine ?? (announced && { commitIndex: event.to, ...announced });
      if (status !== undefined) this.#cluster.noticeCommit(status);
    }
    if (event.type === 'snapshotReceiveStarted') {
      if (this.#isFullAtSnapshot) this.#fillDiskBriefly();
      for (const wake of this.#transferListeners.splice(0)) wake(event.peer);
    }
    if (event.type === 'snapshotFailed' && isMachineFailure(event.cause))
      world.fail('state machine contract', `${this.id}: ${event.reason}`);
    if (!quietEvents.includes(event.type)) world.log(this.id, () => eventText(event));
  }

  /** Makes the disk full while a snapshot arrives. The node must then receive the snapshot again without a long delay. */
  #fillDiskBriefly(): void {
    const { world } = this.#cluster;
    const { drive } = this.machine;
    this.#isFullAtSnapshot = false;
    world.log(this.id, () => 'finds its disk full for a moment');
    drive.failFrom('write', 1, 'ENOSPC');
    const durationMs = this.#random.integer(1, 50);
    this.machine.noteFullDisk(durationMs);
    world.after(durationMs * 1000, () => drive.clearFailure());
  }
}

function firstAddress(id: NodeId): string {
  return `ws://${id}:7000`;
}

function eventText({ type, ...details }: NodeEvent['event']): string {
  const text = JSON.stringify(details, (_, value: unknown) =>
    value instanceof Error ? value.message : value,
  );
  return `${type} ${shorten(text, 500)}`;
}

function isMachineFailure(error: unknown): error is { readonly at?: LogPosition } {
  return isSynodError(error) && error.code === 'STATE_MACHINE_FAILED';
}

/** Returns the command on which a state machine threw, if that is why a replica failed. */
function thrownAt(error: unknown): LogPosition | undefined {
  return error instanceof Error && isMachineFailure(error.cause) ? error.cause.at : undefined;
}

function isCorruption(error: unknown): boolean {
  return isSynodError(error) && (error.code === 'STORAGE_CORRUPT' || isCorruption(error.cause));
}
