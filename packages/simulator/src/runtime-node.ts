/**
 * One node of a simulated cluster: starts, crashes and closes the real host, and delivers the calls of clients to it.
 */

import {
  type EngineMessage,
  type GroupId,
  isSynodError,
  type LogPosition,
  type NodeId,
  type NodeStorage,
  type Random,
  type StateMachine,
  type Transport,
} from '@synod/core';
import {
  type HostEvent,
  openReplicaHost,
  type Replica,
  type ReplicaHost,
  type SkipTooLateError,
} from '@synod/replica';
import { pick } from '@synod/testing/simulation';
import {
  AppliedCommands,
  type ReplicaWatch,
  type ThrowingCommands,
  WatchedStateMachine,
} from './applied-commands.js';
import { type ClusterOptions, drawGroupOptions, drawMachinePace } from './cluster-options.js';
import { type Disk, Machine } from './machine.js';
import {
  type ClusterTiming,
  drawnWal,
  NoAnswerError,
  type RuntimeEngine,
  type RuntimeSubject,
  type RuntimeWorkload,
} from './runtime-subject.js';
import type { SimulatedNetwork } from './simulated-network.js';
import { describeError, type World } from './world.js';

/** Components that a node uses. */
export interface NodeParts {
  readonly subject: RuntimeSubject<EngineMessage, StateMachine<unknown>, unknown>;
  /** One workload for each group. */
  readonly workloads: readonly RuntimeWorkload<StateMachine<unknown>, unknown>[];
  /** The commands that were applied in each group. */
  readonly commands: readonly AppliedCommands[];
  readonly throwing: ThrowingCommands;
  readonly options: ClusterOptions;
  readonly network: SimulatedNetwork;
  readonly world: World;
}

/** An open replica with its state machine. */
export interface OpenReplica {
  readonly replica: Replica<unknown>;
  readonly machine: StateMachine<unknown>;
  readonly watch: ReplicaWatch;
  /** Number of calls that the replica has not answered yet. */
  calls: number;
  /** Virtual time at which the replica last started a campaign, in milliseconds. */
  campaignedMs?: number;
}

/** Wrong options with which a node is started. Omitted options keep their correct values. */
export interface WrongStart {
  /** Founding members. */
  readonly membershipIds?: readonly NodeId[];
  /** Whether the node runs the subject's `otherEngine`. */
  readonly hasOtherEngine?: boolean;
}

/** Timeouts of clients, in milliseconds. */
const timeoutChoicesMs = [200, 1000, 5000];

/** Events that are not logged, because they are too frequent. */
const quietEvents: readonly string[] = ['applied', 'saved', 'proposed', 'committed'];

/** Time after which a node that stopped or could not start is started again, in milliseconds. */
const startRetryMs = 300;

/** A node. */
export class RuntimeNode {
  readonly id: NodeId;
  readonly machine: Machine;
  readonly groups = new Map<GroupId, OpenReplica>();
  /** Functions that reject the calls that are still unanswered. */
  readonly calls = new Set<() => void>();
  /** Number of calls of `close` that have not ended. */
  closing = 0;
  /** Whether the node was started with wrong options, which the node itself or its peers should refuse. */
  isMisconfigured = false;
  /** Command that an operator has mistakenly told this node to skip. */
  #wrongSkip: { readonly group: GroupId; readonly at: LogPosition } | undefined;
  /** Commands that the operator does not list for this node, because its snapshot covered them first. */
  readonly #unlisted: SkipTooLateError[] = [];
  #timing: ClusterTiming | undefined;
  /** Whether the node's disk will be briefly full when the next snapshot arrives. */
  #isFullAtSnapshot = false;
  /** Whether the node runs with itself as the only founding member. */
  #isAlone = false;
  #state: 'down' | 'starting' | 'up' | 'closing' = 'down';
  #host: ReplicaHost | undefined;
  readonly #parts: NodeParts;
  readonly #random: Random;
  readonly #transferListeners: ((sender: NodeId) => void)[] = [];
  #ownDisk: Disk;

  constructor(id: NodeId, random: Random, parts: NodeParts) {
    this.id = id;
    this.#parts = parts;
    this.#random = random;
    const pace = drawMachinePace(random, parts.options.clockDrift);
    this.machine = new Machine(id, parts.world, random.fork('machine'), pace);
    this.#ownDisk = this.machine.disk;
  }

  /** Whether the host is running and not closing. */
  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** Whether no process is running. */
  get isDown(): boolean {
    return this.#state === 'down';
  }

  /** The running host. */
  get host(): ReplicaHost | undefined {
    return this.#host;
  }

  /**
   * Starts the node, unless it is running.
   *
   * @param wrong - Options that differ from the right ones.
   */
  async start(wrong: WrongStart = {}): Promise<void> {
    if (this.#state !== 'down') return;
    this.#state = 'starting';
    const process = this.machine.begin();
    this.#parts.world.log(this.id, () => `starts as process ${process} ${JSON.stringify(wrong)}`);
    try {
      await this.#open(process, wrong);
    } catch (error) {
      if (process === this.machine.process) this.#notStarted(error);
    }
  }

  /** Ends the process without notice. */
  crash(how: 'process' | 'power'): void {
    if (this.#state === 'down') return;
    this.#parts.world.log(this.id, () => (how === 'power' ? 'loses power' : 'is killed'));
    this.#end(how);
  }

  /** Closes the host gracefully, then ends the process. */
  async close(): Promise<void> {
    const host = this.#host;
    if (this.#state !== 'up' || host === undefined) return;
    this.#state = 'closing';
    this.#parts.world.log(this.id, () => 'closes');
    const { process } = this.machine;
    this.closing++;
    const groups = [...this.groups.values()];
    for (const { watch } of groups) watch.isClosed = true;
    try {
      await host.close();
    } catch (error) {
      if (!this.machine.disk.mayFail && process === this.machine.process) throw error;
    }
    if (process !== this.machine.process) return;
    await this.#checkAnswered(groups);
    this.#end('process');
  }

  /**
   * Opens a group.
   *
   * @param group - Number of the group.
   * @param hasOtherEngine - Whether the group runs the subject's `otherEngine`.
   */
  openGroup(group: GroupId, hasOtherEngine = false): void {
    const { subject } = this.#parts;
    if (!hasOtherEngine) return this.#openGroup(group, subject.engine);
    subject.otherEngine?.((engine) => this.#openGroup(group, engine));
  }

  /** Closes a group. */
  async closeGroup(group: GroupId): Promise<void> {
    const open = this.groups.get(group);
    if (open === undefined) return;
    this.groups.delete(group);
    this.closing++;
    const { process } = this.machine;
    open.watch.isClosed = true;
    await open.replica.close();
    if (process !== this.machine.process) return;
    this.closing--;
    await this.#checkAnswered([open]);
  }

  /** Starts the node with itself as the only founding member, writes to it, and closes it. */
  async foundAlone(): Promise<void> {
    const { subject, world, options } = this.#parts;
    this.#isAlone = true;
    await this.start({ membershipIds: [this.id] });
    await world.pause(20 * options.tickMs);
    // The answers are not checked, because the data of this cluster is discarded.
    const workload = subject.createWorkload((rule, message) => world.fail(rule, message));
    const random = this.#random.fork('alone');
    await workload.operate({
      number: 0,
      group: 0,
      random,
      nodes: [this.id],
      nowMs: () => world.nowMs,
      pause: (delayMs) => world.pause(delayMs),
      call: (_, run) => this.call(0, random, ({ replica, machine }) => run(replica, machine)),
    });
    await this.close();
    this.#isAlone = false;
  }

  /** Replaces the disk permanently by an empty one. The node must be down. */
  replaceDisk(): void {
    this.#ownDisk = this.machine.newDisk('second');
    this.machine.insert(this.#ownDisk);
  }

  /** Ends the effects of all faults on the node, and starts it if it is down. */
  async repair(): Promise<void> {
    const { machine } = this;
    machine.resume();
    machine.diskFactor = 1;
    this.#ownDisk.drive.limitFreeSpace(Number.POSITIVE_INFINITY);
    this.#ownDisk.drive.clearFailure();
    const isOutdated = this.#timing !== this.#parts.options.timing;
    if (this.isMisconfigured || isOutdated || this.#wrongSkip !== undefined) this.crash('process');
    this.isMisconfigured = false;
    this.#wrongSkip = undefined;
    this.#isFullAtSnapshot = this.#random.chance(0.3);
    if (this.isDown && machine.disk !== this.#ownDisk) machine.insert(this.#ownDisk);
    await this.start();
  }

  /** Resolves when the node next starts to receive a snapshot. The result is the snapshot's sender. */
  nextTransfer(): Promise<NodeId> {
    return new Promise((resolve) => this.#transferListeners.push(resolve));
  }

  /** Sends a call of a client to the node, with network delays. */
  call<Value>(group: GroupId, random: Random, run: (open: OpenReplica) => Promise<Value>): Promise<Value> {
    const { world } = this.#parts;
    const delayUs = random.integer(20, 400);
    return new Promise((resolve, reject) => {
      const unanswered = () => reject(new NoAnswerError(this.id, 'unknown'));
      const refuse = () => world.after(delayUs, () => reject(new NoAnswerError(this.id, 'none')));
      const answer = (settle: () => void) => {
        if (this.calls.delete(unanswered)) world.after(delayUs, settle);
      };
      if (this.#state !== 'up') return refuse();
      this.calls.add(unanswered);
      // The client's timeout, in case the node is paused.
      world.after(pick(random, timeoutChoicesMs) * 1000, () => {
        if (this.calls.delete(unanswered)) unanswered();
        else world.pass();
      });
      this.machine.later(delayUs, () => {
        const open = this.groups.get(group);
        if (open === undefined) return answer(() => reject(new NoAnswerError(this.id, 'none')));
        open.calls++;
        run(open)
          .finally(() => {
            open.calls--;
          })
          .then(
            (value) => answer(() => resolve(value)),
            (error: unknown) => answer(() => reject(error)),
          );
      });
    });
  }

  /** Checks that a closed replica has settled every call. */
  async #checkAnswered(closed: readonly OpenReplica[]): Promise<void> {
    const { world } = this.#parts;
    await world.pause(0);
    for (const { replica, calls } of closed) {
      if (calls > 0)
        world.fail(
          'calls settle',
          `close() left ${calls} calls pending in group ${replica.group} on ${this.id}`,
        );
    }
  }

  #openGroup<Other extends EngineMessage>(group: GroupId, engine: RuntimeEngine<Other>): void {
    const host = this.#host;
    if (host === undefined || this.groups.has(group)) return;
    const { workloads, commands, options, throwing, world } = this.#parts;
    const workload = workloads[group];
    // As the only member of its own cluster, the node applies different commands from those of the main cluster.
    const ofGroup = this.#isAlone ? new AppliedCommands() : commands[group];
    if (workload === undefined || ofGroup === undefined) return;
    const { process } = this.machine;
    const random = this.#random.fork(`group ${group} of process ${process} ${this.#random.uint32()}`);
    const machine = workload.createMachine();
    const watch: ReplicaWatch = {
      node: this.id,
      commands: ofGroup,
      isClosed: false,
      throwsAt: (index) => throwing.throwsAt(group, index, this.id),
      fail: (rule, message) => world.fail(rule, `group ${group}: ${message}`),
    };
    const skips = throwing
      .skipsOf(group)
      .filter(({ index }) => !this.#unlisted.some((late) => late.group === group && late.index === index));
    const timing = options.timing;
    const replica = host.openGroup<Other, unknown>({
      ...drawGroupOptions(random, options.network.payloadBytesMax),
      group,
      createEngine: (start) => engine.create(start, timing, random),
      codec: engine.codec,
      stateMachine: new WatchedStateMachine(workload.inspect?.(machine, this.id) ?? machine, watch),
      skipCommands: this.#wrongSkip?.group === group ? [...skips, this.#wrongSkip.at] : skips,
    });
    this.groups.set(group, { replica, machine, watch, calls: 0 });
    replica.failed.catch((error: unknown) => {
      if (process === this.machine.process) this.#replicaFailed(group, error);
    });
  }

  async #open(process: number, { membershipIds, hasOtherEngine }: WrongStart): Promise<void> {
    const { subject, options, world } = this.#parts;
    const { machine } = this;
    const random = this.#random.fork(`process ${process}`);
    const openStorage = subject.storage ?? drawnWal();
    const storage: NodeStorage = await openStorage({
      node: this.id,
      fileSystem: machine.drive.boot(),
      settings: random.fork('storage'),
      reach: (situation) => world.reach(situation),
    });
    const openHost = subject.openHost ?? openReplicaHost;
    const host = await openHost({
      id: this.id,
      membershipIds: membershipIds ?? options.founders,
      storage: checkingOrder(storage, (message) => world.fail('saves in order', `${this.id}: ${message}`)),
      transport: this.#createTransport(random),
      clock: machine.clock,
      defer: machine.defer,
      tickMs: options.tickMs,
      seed: random.uint32(),
      onEvent: (event) => this.#onEvent(event),
    });
    if (machine.disk.owner !== this.id)
      world.fail('identities checked', `${this.id} starts on the disk of ${machine.disk.owner}`);
    this.#host = host;
    host.failed.catch((error: unknown) => {
      if (process === machine.process) this.#failed(error);
    });
    this.#timing = options.timing;
    for (let group = 0; group < options.groups; group++) this.openGroup(group, hasOtherEngine);
    this.#state = 'up';
  }

  #createTransport(random: Random): Transport {
    const { subject, options, world } = this.#parts;
    const network = this.#parts.network.transport(this.machine);
    if (subject.transport === undefined) return network;
    return subject.transport({
      network,
      nodes: [...options.founders, ...options.spares],
      clock: this.machine.clock,
      defer: this.machine.defer,
      random: random.fork('transport'),
      report: (rule, message) => world.fail(rule, `${this.id}: ${message}`),
    });
  }

  #notStarted(error: unknown): void {
    const { world } = this.#parts;
    this.#end('process');
    world.log(this.id, () => `does not start: ${String(error)}`);
    const code = isSynodError(error) ? error.code : undefined;
    // A misconfigured node must fail with `IDENTITY_MISMATCH`, because only this error tells the operator which option
    // is wrong.
    if (this.isMisconfigured && code === 'IDENTITY_MISMATCH') return world.reach('wrong options refused');
    if (isSkipTooLate(error)) {
      this.#unlisted.push(error);
      return this.#restartSoon();
    }
    const isFull = code === 'STORAGE_FULL';
    if (code === 'STATE_MACHINE_FAILED') return world.fail('state machine contract', String(error));
    if (!this.machine.disk.mayFail && !isFull)
      return world.fail('nodes start', `${this.id} does not start: ${describeError(error)}`);
    world.reach('start prevented by the disk');
    world.after(startRetryMs * 1000, () => void this.start());
  }

  /**
   * Handles the failure of one replica while its host keeps running. An operator restarts the node. If every node
   * throws on the same command, all nodes then skip that command.
   */
  #replicaFailed(group: GroupId, error: unknown): void {
    const { world, throwing } = this.#parts;
    if (this.#host?.status().state === 'failed') return;
    world.log(this.id, () => `group ${group} fails: ${String(error)}`);
    const at = thrownAt(error);
    const reason = at === undefined ? undefined : throwing.reasonOf(group, at.index);
    if (at !== undefined && reason !== undefined) {
      world.reach(`state machine threw ${reason}`);
      if (reason === 'everywhere') throwing.skip(group, at);
      else if (reason === 'once, skipped by mistake' && this.#hasOtherVoters(group))
        this.#wrongSkip = { group, at };
    } else if (this.#wrongSkip?.group === group) {
      world.reach('wrong skip refused');
      this.#wrongSkip = undefined;
    } else {
      if (at !== undefined && error instanceof Error)
        return world.fail('state machine contract', `${this.id}: ${error.message}`);
      return world.fail('hosts keep running', `group ${group} of ${this.id} failed: ${describeError(error)}`);
    }
    this.#restartSoon();
  }

  #hasOtherVoters(group: GroupId): boolean {
    const members = this.groups.get(group)?.replica.status().engine.membership.members ?? [];
    return members.filter(({ role }) => role === 'voter').length > 1;
  }

  #restartSoon(): void {
    this.#end('process');
    this.#parts.world.after(startRetryMs * 1000, () => void this.start());
  }

  /** Handles the failure of the host: a supervisor starts a new process. */
  #failed(error: unknown): void {
    if (this.#host?.status().state !== 'failed') return;
    const { world } = this.#parts;
    const isLost = isSynodError(error) && error.code === 'INCARNATION_LOST';
    world.log(this.id, () => `fails: ${String(error)}`);
    if (isLost && this.isMisconfigured) return world.reach('empty disk refused');
    if (!this.machine.disk.mayFail)
      return world.fail('hosts keep running', `${this.id} failed: ${describeError(error)}`);
    this.#restartSoon();
  }

  #end(how: 'process' | 'power'): void {
    this.#parts.network.lose(this.id);
    this.machine.end(how);
    this.#state = 'down';
    this.#host = undefined;
    this.groups.clear();
    this.closing = 0;
    const calls = [...this.calls];
    this.calls.clear();
    for (const unanswered of calls) this.#parts.world.after(100, unanswered);
  }

  /**
   * Makes the disk full while a snapshot arrives. The node must then receive the snapshot again without a long delay.
   */
  #fillDiskBriefly(): void {
    const { world } = this.#parts;
    const { drive } = this.machine;
    this.#isFullAtSnapshot = false;
    world.log(this.id, () => 'finds its disk full for a moment');
    drive.failFrom('write', 1, 'ENOSPC');
    world.after(this.#random.integer(1, 50) * 1000, () => drive.clearFailure());
  }

  #onEvent({ group, event }: HostEvent): void {
    const { world, commands } = this.#parts;
    world.reach(event.type);
    const open = group === undefined ? undefined : this.groups.get(group);
    if (event.type === 'campaignStarted' && open !== undefined) open.campaignedMs = world.nowMs;
    if (event.type === 'snapshotReceiveStarted') {
      if (this.#isFullAtSnapshot) this.#fillDiskBriefly();
      for (const wake of this.#transferListeners.splice(0)) wake(event.peer);
    }
    if (
      event.type === 'commandSkipped' &&
      group !== undefined &&
      commands[group]?.skipped(event.at.index) === false
    )
      world.fail(
        'equal commands',
        `${this.id} skips the command at ${event.at.index}, which another replica has applied`,
      );
    if (
      event.type === 'snapshotFailed' &&
      isSynodError(event.cause) &&
      event.cause.code === 'STATE_MACHINE_FAILED'
    )
      world.fail('state machine contract', `${this.id}: ${event.reason}`);
    if (!world.isLogged || quietEvents.includes(event.type)) return;
    world.log(this.id, () => `${group === undefined ? '' : `group ${group}: `}${eventText(event)}`);
  }
}

/** Wraps a storage, and reports a save that is confirmed before an earlier one of its group. */
function checkingOrder(storage: NodeStorage, report: (message: string) => void): NodeStorage {
  const { incarnations, space, writeBytesMax } = storage;
  return {
    incarnations,
    ...(space === undefined ? {} : { space }),
    ...(writeBytesMax === undefined ? {} : { writeBytesMax }),
    get writeCount() {
      return storage.writeCount ?? 0;
    },
    close: () => storage.close(),
    group: (group) => {
      const own = storage.group(group);
      let started = 0;
      let confirmed = 0;
      return {
        group,
        recover: () => own.recover(),
        beginSnapshot: (meta) => own.beginSnapshot(meta),
        openSnapshot: () => own.openSnapshot(),
        save: (write) => {
          const number = ++started;
          const saved = own.save(write);
          const check = () => {
            if (number < confirmed)
              report(`save ${confirmed} of group ${group} was confirmed before save ${number}`);
            confirmed = number;
          };
          // The runtime handles a rejection.
          saved.then(check, () => undefined);
          return saved;
        },
      };
    },
  };
}

function eventText({ type, ...details }: HostEvent['event']): string {
  const text = JSON.stringify(details, (_, value: unknown) =>
    value instanceof Error ? value.message : value,
  );
  return `${type} ${text.length > 300 ? `${text.slice(0, 300)}...` : text}`;
}

/** Returns the command on which a state machine threw, if that is why a replica failed. */
function thrownAt(error: unknown): LogPosition | undefined {
  const cause = error instanceof Error ? error.cause : undefined;
  if (!isSynodError(cause) || cause.code !== 'STATE_MACHINE_FAILED' || !('at' in cause)) return undefined;
  const { at } = cause;
  return isPosition(at) ? at : undefined;
}

function isSkipTooLate(error: unknown): error is SkipTooLateError {
  return isSynodError(error) && error.code === 'SKIP_TOO_LATE';
}

function isPosition(value: unknown): value is LogPosition {
  return typeof value === 'object' && value !== null && 'index' in value && 'term' in value;
}
