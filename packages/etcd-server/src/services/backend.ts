/** What all services share: authorized reads and writes, alarms, and response headers. */

import { isSynodError, type Steps } from '@synod/core';
import { nextStep } from '@synod/core/internal';
import type { Call, Wire } from '@synod/etcd-client/wire';
import { CommandRefusedError, encodeSetAlarm, type KvResult, type KvStateMachine } from '@synod/kv';
import type { Platform } from '@synod/node';
import { AccessControl, type Rule } from '../auth/access-control.js';
import type { ClusterMembers } from '../members/cluster-members.js';
import { checkNotFrozen } from '../replication/freezing.js';
import type { ReplicatedKv } from '../replication/replicated-kv.js';
import type { EtcdSettings } from '../settings.js';
import { inSlices } from '../slices.js';
import { ChangeFeed } from '../watch/change-feed.js';

/** The store of one node, as the services use it. */
export class Backend {
  readonly kv: ReplicatedKv;
  readonly machine: KvStateMachine;
  readonly members: ClusterMembers;
  readonly settings: EtcdSettings;
  readonly access: AccessControl;
  readonly feed: ChangeFeed;
  readonly pacer: ReadPacer;
  /** The current term or ballot. */
  term: number;
  /** Whether the disk of this node is full. */
  isDiskFull = false;
  readonly #memberId: bigint;

  constructor(kv: ReplicatedKv, members: ClusterMembers, settings: EtcdSettings) {
    this.kv = kv;
    this.machine = kv.machine;
    this.members = members;
    this.settings = settings;
    this.access = new AccessControl(kv, settings);
    this.feed = new ChangeFeed(kv.machine);
    this.pacer = new ReadPacer(kv.node.platform);
    this.term = kv.replica.status().engine.term;
    this.#memberId = members.idOf(kv.replica.id);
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

  /** Runs a query of keys on the local state if the caller is allowed to. A short query needs no promise. */
  query<Result>(call: Call, rule: Rule, query: Steps<Result>): Result | Promise<Result> {
    const run = () =>
      this.pacer.run(call, query, () => {
        this.access.check(call, rule);
        this.checkNotCorrupt();
      });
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
    if (call.requestBytes > settings.requestBytesMax) {
      const reason = `the request has ${call.requestBytes} bytes, but at most ${settings.requestBytesMax} are allowed: store large values in parts`;
      throw new CommandRefusedError('REQUEST_TOO_LARGE', reason);
    }
    // A diverged node must refuse writes too, because even a forwarded command gets its result from the local state.
    if (this.kv.replica.divergence !== undefined) await this.kv.readable();
    if (access.accounts.isEnabled) await access.authorize(call, rule);
    if (space === 'quota' && this.exceedsQuota(call.requestBytes)) {
      // Catch up before refusing the write: this node may not yet have applied a compaction that freed space.
      await this.kv.barrier(call.timeoutMs);
      if (this.exceedsQuota(call.requestBytes)) {
        await this.raiseAlarm('NOSPACE');
        const reason = `the write would exceed the quota of ${settings.quotaBytes} bytes: delete keys, compact, and clear the NOSPACE alarm`;
        throw new CommandRefusedError('NO_SPACE', reason);
      }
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
      });
    } catch (error) {
      if (isSynodError(error) && error.code === 'NO_SPACE' && this.exceedsQuota(0))
        await this.raiseAlarm('NOSPACE');
      throw error;
    }
  }

  /** Throws while the alarm `CORRUPT` is active. */
  checkNotCorrupt(): void {
    const reason = 'the CORRUPT alarm is active: replace the member whose state differs, and clear the alarm';
    if (this.kv.isCorrupt) throw new CommandRefusedError('CORRUPT', reason);
  }

  exceedsQuota(additionalBytes: number): boolean {
    return this.machine.stats().totalBytes + additionalBytes > this.settings.quotaBytes;
  }

  /** Activates an alarm for a member, by default for the local member. */
  async raiseAlarm(type: 'NOSPACE' | 'CORRUPT', member = this.#memberId): Promise<void> {
    if (this.machine.alarms.some((alarm) => alarm.type === type && alarm.member === member)) return;
    await this.kv.write(() => encodeSetAlarm({ member, type }, true), { freesSpace: true });
  }
}

/** Time budget for reads per event-loop iteration, in milliseconds. Further reads wait for the next iteration. */
const turnMsMax = 10;

/**
 * Spreads expensive reads over several event-loop iterations. Many reads can become ready at once, because they share a
 * read barrier. Running them together would delay heartbeats.
 */
class ReadPacer {
  readonly #platform: Platform;
  #spentMs = 0;
  #pause: Promise<void> | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /**
   * Runs the first step of a query once the time budget allows, and the others in slices, unless the call ends.
   *
   * @param check - Called just before the first step; may throw.
   * @returns The result if the first step was the last, and otherwise a promise. Errors always reject.
   */
  run<Result>(
    call: Pick<Call, 'signal'>,
    query: Steps<Result>,
    check?: () => void,
  ): Result | Promise<Result> {
    if (this.#pause !== undefined) return this.#runAfterPause(call, query, check);
    const { clock, defer } = this.#platform;
    const startMs = clock.now();
    try {
      check?.();
      const step = nextStep(query);
      if (step.done === true) return step.value;
    } catch (error) {
      return Promise.reject(error);
    } finally {
      this.#spentMs += clock.now() - startMs;
      if (this.#spentMs > turnMsMax)
        this.#pause = new Promise<void>((resolve) => defer(resolve)).then(() => {
          this.#spentMs = 0;
          this.#pause = undefined;
        });
    }
    return inSlices(query, { signal: call.signal, builds: 'read' });
  }

  async #runAfterPause<Result>(
    call: Pick<Call, 'signal'>,
    query: Steps<Result>,
    check?: () => void,
  ): Promise<Result> {
    while (this.#pause !== undefined) {
      await this.#pause;
      call.signal.throwIfAborted();
    }
    return await this.run(call, query, check);
  }
}
