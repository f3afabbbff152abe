/** What all services share: authorized reads and writes, alarms, and response headers. */

import { isSynodError, type Steps } from '@synod/core';
import type { Call, Wire } from '@synod/etcd-client/internal/wire';
import type { Scheduler, StoreSettings } from '@synod/node';
import { WorkQueue } from '@synod/node/internal';
import { finishSteps, nextStep } from '@synod/node/internal/tasks';
import { AccessControl, type Rule } from '../auth/access-control.js';
import { etcdError } from '../errors.js';
import { type Alarm, CommandRefusedError, type KvResult, type KvStateMachine } from '../kv/index.js';
import type { ClusterMembers } from '../members/cluster-members.js';
import { checkNotFrozen, type ReplicatedKv } from '../replication/replicated-kv.js';
import { inSlices, Slots, startSteps } from '../slices.js';
import { ChangeFeed } from '../watch/change-feed.js';

/** Creates the steps of a read, just before the first is run. Called again if the read has to start over; may throw. */
export type Query<Result> = () => Steps<Result>;

/** The store of one node, as the services use it. */
export class Backend {
  readonly kv: ReplicatedKv;
  readonly machine: KvStateMachine;
  readonly members: ClusterMembers;
  readonly settings: StoreSettings;
  readonly access: AccessControl;
  readonly feed: ChangeFeed;
  readonly scheduler: Scheduler;
  readonly pacer: ReadPacer;
  /** The current term or ballot. */
  term: number;
  /** Whether the disk of this node is full. */
  isDiskFull = false;
  /** Size of the write for which this node last raised the alarm `NOSPACE`. */
  refusedBytes = 0;
  /** Tells the diagnosis what callers experience, where the status of their calls does not show it. */
  monitor:
    | {
        failed(code: string, message: string, address?: string): void;
        /** Reports the key of a lock with `limit` holders. Not for an election, whose candidates wait on purpose. */
        followLock(key: Uint8Array, limit: number): void;
      }
    | undefined;
  readonly #memberId: bigint;

  constructor(kv: ReplicatedKv, members: ClusterMembers, settings: StoreSettings) {
    this.kv = kv;
    this.machine = kv.machine;
    this.members = members;
    this.settings = settings;
    this.access = new AccessControl(kv, settings);
    this.scheduler = kv.node.platform.scheduler;
    this.feed = new ChangeFeed(kv.machine, (steps) => startSteps(this.scheduler, steps));
    this.pacer = new ReadPacer(this.scheduler);
    this.term = kv.node.status().engine.term;
    this.#memberId = members.idOf(kv.node.id);
  }

  header(revision = this.machine.revision): Wire<'ResponseHeader'> {
    return { clusterId: this.members.clusterId, memberId: this.#memberId, revision, raftTerm: this.term };
  }

  /** Resolves when the caller may read the local state. Waits for a read barrier unless the read is serializable. */
  async beforeRead(call: Call, rule: Rule, isSerializable = false): Promise<void> {
    await this.readable(call, isSerializable);
    if (this.access.accounts.isEnabled) await this.access.authorize(call, rule);
  }

  /** Like {@link Backend.beforeRead}, without the check of permissions. */
  readable({ timeoutMs }: Call, isSerializable: boolean): Promise<unknown> {
    return isSerializable ? this.kv.readable(timeoutMs) : this.kv.barrier(timeoutMs);
  }

  /**
   * Runs a query of keys on the local state if the caller is allowed to. A short query needs no promise.
   *
   * @param isOneKey - Whether it reads a single key, and so need not wait behind other reads.
   */
  query<Result>(call: Call, rule: Rule, query: Query<Result>, isOneKey = false): Result | Promise<Result> {
    const checked = () => {
      this.access.check(call, rule);
      this.checkNotCorrupt();
      return query();
    };
    const run = () => (isOneKey ? finishSteps(checked()) : this.pacer.run(call, checked));
    return this.access.accounts.isEnabled ? this.access.authorize(call, rule).then(run) : run();
  }

  /**
   * Applies a command if the caller is allowed to.
   *
   * @param create - Creates the command for each attempt.
   * @param space - `quota` if the command adds data that counts towards the quota, `frees` if it deletes data.
   */
  async write(
    call: Omit<Call, 'signal'>,
    rule: Rule,
    create: () => Uint8Array,
    space?: 'quota' | 'frees',
  ): Promise<KvResult> {
    const { access, settings } = this;
    const neverFits = space === 'quota' && call.requestBytes > settings.quotaBytes;
    // etcd raises its alarm even for such a write, which stops the writes of all other clients.
    if (call.requestBytes > settings.requestBytesMax || (neverFits && settings.autoDisarm)) {
      const limit = neverFits
        ? `the quota of the whole store is ${settings.quotaBytes}: store less, or raise the quota`
        : `at most ${settings.requestBytesMax} are allowed: store large values in parts`;
      const reason = `the request has ${call.requestBytes} bytes, but ${limit}`;
      throw new CommandRefusedError('REQUEST_TOO_LARGE', reason);
    }
    // A diverged node must refuse writes too, because even a forwarded command gets its result from the local state.
    if (this.kv.node.divergence !== undefined) await this.kv.readable();
    if (access.accounts.isEnabled) await access.authorize(call, rule);
    if (space === 'quota' && this.exceedsQuota(call.requestBytes)) {
      // Catch up before refusing the write: this node may not yet have applied a compaction that freed space.
      await this.kv.barrier(call.timeoutMs);
      if (this.exceedsQuota(call.requestBytes)) {
        if (!this.hasAlarm('NOSPACE')) this.refusedBytes = call.requestBytes;
        await this.setAlarm('NOSPACE', true);
        const remedy = neverFits ? 'raise the quota, and run "synod alarm disarm"' : this.#spaceRemedy;
        const reason = `the write would exceed the quota of ${settings.quotaBytes} bytes: ${remedy}`;
        throw new CommandRefusedError('NO_SPACE', reason);
      }
    }
    // The store would refuse the write too, but only after it has taken memory in the log of every node.
    if (space === 'quota' && this.#refusesData) {
      await this.kv.barrier(call.timeoutMs);
      const reason = `the NOSPACE alarm is active: ${this.#spaceRemedy}`;
      if (this.#refusesData) throw new CommandRefusedError('NO_SPACE', reason);
    }
    let user: string | undefined;
    const createChecked = () => {
      user = access.check(call, rule);
      checkNotFrozen(this.machine);
      return create();
    };
    // The store checks the quota again when it applies the command, because concurrent writes may have exhausted the
    // quota. With `ignoreValue`, even a small request can add a large value.
    const quotaBytes = space === 'quota' ? settings.quotaBytes : undefined;
    try {
      return await this.kv.write(createChecked, {
        timeoutMs: call.timeoutMs,
        freesSpace: space === 'frees',
        quotaBytes,
        user: () => user,
        beforeRetry: access.accounts.isEnabled ? () => access.authorize(call, rule) : undefined,
      });
    } catch (error) {
      if (isSynodError(error) && error.code === 'NO_SPACE' && this.exceedsQuota(0))
        await this.setAlarm('NOSPACE', true);
      throw error;
    }
  }

  /** Discards the history before a revision, by default all of it. Checks no permissions. */
  async compact(revision?: number): Promise<void> {
    await this.kv.control(() => {
      checkNotFrozen(this.machine);
      return revision === undefined ? { type: 'discardHistory' } : { type: 'compact', revision };
    });
  }

  /** What ends the alarm `NOSPACE` with the settings of this store. */
  get #spaceRemedy(): string {
    if (!this.settings.autoDisarm) return 'delete keys, and run "synod compact" and "synod alarm disarm"';
    const compact = Number.isFinite(this.machine.historyLimit) ? '' : ' and run "synod compact"';
    return `delete keys${compact}; writes then resume by themselves`;
  }

  /** Throws while the alarm `CORRUPT` is active. */
  checkNotCorrupt(): void {
    if (this.kv.isCorrupt) throw new CommandRefusedError('CORRUPT');
  }

  get #refusesData(): boolean {
    return this.machine.alarms.length > 0 && !this.kv.isCorrupt;
  }

  exceedsQuota(additionalBytes: number): boolean {
    return this.machine.stats().totalBytes + additionalBytes > this.settings.quotaBytes;
  }

  /** Returns whether an alarm is active for a member, by default for the local member. */
  hasAlarm(type: Alarm['type'], member = this.#memberId): boolean {
    return this.machine.alarms.some((alarm) => alarm.type === type && alarm.member === member);
  }

  /** Activates or deactivates an alarm for a member, by default for the local member. */
  async setAlarm(type: Alarm['type'], isActive: boolean, member = this.#memberId): Promise<void> {
    if (this.hasAlarm(type, member) === isActive) return;
    await this.kv.control(() => ({ type: 'setAlarm', alarm: { member, type }, active: isActive }));
  }
}

/** Maximum numbers of reads that are between two steps, and of those that wait, which includes canceled ones. */
const readsMax = { started: 64, waiting: 65_536 };

/** Starts reads as the scheduler has time for them, and limits the number of partial results in memory. */
export class ReadPacer {
  readonly #scheduler: Scheduler;
  // Waiting reads queue up behind the responses that are being encoded, so that results cannot accumulate.
  readonly #queue: WorkQueue;
  readonly #started = new Slots(readsMax.started);

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.#queue = new WorkQueue(scheduler);
  }

  /**
   * Runs the first step of a query once the turn has time, and the others in slices, unless the call ends.
   *
   * @returns The result if the first step was the last, and otherwise a promise. Errors always reject.
   */
  run<Result>(call: Pick<Call, 'signal'>, query: Query<Result>): Result | Promise<Result> {
    if (this.#queue.waiting.length + this.#started.waiting.length >= readsMax.waiting)
      return Promise.reject(etcdError('requestTooManyRequests'));
    if (!this.#queue.isPaused) return this.#start(call, query);
    const { signal } = call;
    return new Promise((resolve, reject) =>
      this.#queue.run(() => (signal.aborted ? reject(signal.reason) : resolve(this.#start(call, query)))),
    );
  }

  #start<Result>(call: Pick<Call, 'signal'>, query: Query<Result>): Result | Promise<Result> {
    try {
      const steps = query();
      const step = nextStep(steps);
      return step.done === true ? step.value : this.#finish(call.signal, steps, query);
    } catch (error) {
      return Promise.reject(error);
    } finally {
      this.#queue.count();
    }
  }

  async #finish<Result>(signal: AbortSignal, steps: Steps<Result>, query: Query<Result>): Promise<Result> {
    const slot = this.#started.take();
    try {
      if (slot === undefined) return await inSlices(this.#scheduler, steps, { signal, builds: 'read' });
      // A read that waits holds neither a partial result nor the history of its revision.
      (steps as Steps<unknown>).return(undefined);
      await slot;
      return await inSlices(this.#scheduler, lazily(query), { signal, builds: 'read' });
    } finally {
      this.#started.release();
    }
  }
}

function* lazily<Result>(query: Query<Result>): Steps<Result> {
  return yield* query();
}
