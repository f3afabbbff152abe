/**
 * Changes members in steps, so that the group never has to wait for a voter with an empty log: new nodes are learners
 * first and become voters once they have caught up (dissertation §4.2.1). No state is stored for this procedure. After
 * a failure, the procedure can be called again, on the same or the next leader, and continues from the current members.
 */

import {
  type Clock,
  checkMembership,
  isSynodError,
  type LogIndex,
  type Member,
  type Membership,
  type NodeId,
  nextMembership,
} from '@synod/core';
import { onAbort, parseInteger, parseKnown } from '@synod/core/internal';
import { AbortedError, type ChangeStep, GradualChangeError, TimedOutError } from '../errors.js';
import type { CallOptions, ChangeOptions, Replica } from '../group/replica.js';
import { systemClock } from '../scheduling.js';

/** Options of {@link changeMembershipWhenCaughtUp}. */
export interface GradualChangeOptions extends CallOptions, Pick<ChangeOptions, 'ifMembershipIndex'> {
  /**
   * Time limit for all steps together, in milliseconds. Default 600 000, because a learner may have to receive a large
   * snapshot first.
   */
  readonly timeoutMs?: number;
  /** Interval at which to check whether the learners have caught up, in milliseconds, 1 to 60 000. Default 50. */
  readonly retryMs?: number;
  /** Clock. Default: the system clock. */
  readonly clock?: Clock;
}

/**
 * Changes the members without making commands wait for a new voter to catch up. It adds the new nodes as learners,
 * waits until the engine considers them caught up (`promotionLagEntriesMax` of `@synod/raft`), and then changes the
 * members to the target, by joint consensus if voters change. Nodes that are not in the target are removed in the last
 * step.
 *
 * @param replica - Replica on the leader's node.
 * @param target - The new members, as for `Replica.changeMembership`.
 * @param options - Time limit and signal. If the signal is aborted, any learners added so far remain members.
 * @returns Index of the entry that contains the target membership. If that membership is already in effect, nothing is
 * changed.
 * @throws {@link GradualChangeError}, which contains the step at which the change stopped, the learners that were
 * added, and as its `cause` an error of `Replica.changeMembership`, {@link AbortedError} or {@link TimedOutError}. To
 * continue, call this function again with the same target on the current leader; completed steps are skipped.
 * @throws InvalidArgumentError for an invalid target, before anything is changed.
 * @remarks No other caller may change the members at the same time. If this happens, the change stops with the code
 * `CONFLICT`, and the other change stays in effect.
 * @example Replaces n3 by n4.
 * ```ts
 * const { membership } = replica.status().engine;
 * const staying = membership.members.filter(({ id }) => id !== 'n3');
 * const n4 = { id: 'n4', ordinal: nextOrdinal(membership), role: 'voter' } as const;
 * const target = nextMembership(membership, [...staying, n4]);
 * await changeMembershipWhenCaughtUp(replica, target, { signal: AbortSignal.timeout(60_000) });
 * ```
 */
export async function changeMembershipWhenCaughtUp(
  replica: Replica<unknown>,
  target: Membership,
  options: GradualChangeOptions = {},
): Promise<LogIndex> {
  parseKnown(options, 'options', ['timeoutMs', 'retryMs', 'clock', 'signal', 'ifMembershipIndex']);
  const change = new GradualChange(replica, checkMembership(target), options);
  try {
    return await change.make();
  } catch (error) {
    if (!isSynodError(error)) throw error;
    throw new GradualChangeError(change.stepOf(error.effect), change.added, change.membershipIndex, error);
  }
}

class GradualChange {
  /** Learners that this change has added. */
  added: readonly NodeId[] = [];
  /** Log index of the membership that this change last read or committed. */
  membershipIndex: LogIndex | undefined;
  readonly #replica: Replica<unknown>;
  readonly #target: Membership;
  readonly #signal: AbortSignal | undefined;
  readonly #clock: Clock;
  readonly #retryMs: number;
  readonly #timeoutMs: number;
  readonly #endMs: number;
  readonly #ifMembershipIndex: LogIndex | undefined;
  #hasAdded = false;
  /** The reason from the engine's latest `NOT_READY` refusal; empty if there was none. */
  #tooEarly = '';

  constructor(replica: Replica<unknown>, target: Membership, options: GradualChangeOptions) {
    this.#replica = replica;
    this.#target = target;
    this.#signal = options.signal;
    this.#clock = options.clock ?? systemClock;
    this.#retryMs = parseInteger(options.retryMs ?? 50, 'retryMs', 1, 60_000);
    this.#timeoutMs = options.timeoutMs ?? 600_000;
    this.#endMs = this.#clock.now() + this.#timeoutMs;
    this.#ifMembershipIndex = options.ifMembershipIndex;
  }

  async make(): Promise<LogIndex> {
    await this.#whenReady(() => this.#addLearners());
    this.#hasAdded = true;
    this.#tooEarly = '';
    await this.#whenReady(() => this.#reachTarget());
    return this.membershipIndex ?? 0;
  }

  /** Returns the step at which the change stopped. */
  stepOf(effect: 'none' | 'unknown'): ChangeStep {
    if (!this.#hasAdded) return 'addLearners';
    return this.#tooEarly !== '' && effect === 'none' ? 'catchUp' : 'changeVoters';
  }

  async #addLearners(): Promise<void> {
    const { membership, membershipIndex } = this.#replica.status().engine;
    const found = this.#ifMembershipIndex ?? membershipIndex;
    this.membershipIndex = found;
    const newMembers = this.#target.members.filter(({ id }) => memberOf(membership, id) === undefined);
    if (newMembers.length === 0) return;
    const learners = newMembers.map((member): Member => ({ ...member, role: 'learner' }));
    await this.#change(nextMembership(membership, [...membership.members, ...learners]));
    this.added = learners.map(({ id }) => id);
  }

  async #reachTarget(): Promise<void> {
    const { membership, commitIndex, membershipIndex = 0 } = this.#replica.status().engine;
    // Only the leader can be sure that its membership is the latest one. Any other node attempts the change even if its
    // membership matches the target, and the engine then refuses the change.
    const isKnown = this.#replica.isLeader && membershipIndex <= commitIndex;
    if (isKnown && membershipIndex === this.membershipIndex && matches(membership, this.#target)) return;
    await this.#change(this.#target);
  }

  async #change(target: Membership): Promise<void> {
    const expected = this.membershipIndex;
    const { index } = await this.#replica.changeMembership(target, {
      timeoutMs: this.#leftMs(),
      ...(this.#signal === undefined ? {} : { signal: this.#signal }),
      ...(expected === undefined ? {} : { ifMembershipIndex: expected }),
    });
    this.membershipIndex = index;
  }

  /** Repeats an attempt for as long as the engine refuses it with `NOT_READY`. */
  async #whenReady(attempt: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (!isSynodError(error) || error.code !== 'NOT_READY') throw error;
        this.#tooEarly = error.message;
        await this.#pause(Math.min(this.#retryMs, this.#leftMs()));
      }
    }
  }

  #leftMs(): number {
    const leftMs = this.#endMs - this.#clock.now();
    if (leftMs > 0) return leftMs;
    const reason = this.#tooEarly === '' ? '' : ` (${this.#tooEarly})`;
    throw new TimedOutError(`the members did not change in ${this.#timeoutMs} ms${reason}`);
  }

  #pause(delayMs: number): Promise<void> {
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      const aborted = () => {
        cancel();
        stopListening();
        reject(new AbortedError('the membership change', signal?.reason));
      };
      const stopListening = onAbort(signal, aborted);
      const cancel = this.#clock.after(delayMs, () => {
        stopListening();
        resolve();
      });
      if (signal?.aborted === true) aborted();
    });
  }
}

function memberOf(membership: Membership, id: NodeId): Member | undefined {
  return membership.members.find((member) => member.id === id);
}

function matches(present: Membership, target: Membership): boolean {
  return (
    present.outgoingVoters.length === 0 &&
    present.members.length === target.members.length &&
    target.members.every(({ id, ordinal, role, address }) => {
      const member = memberOf(present, id);
      return member?.ordinal === ordinal && member.role === role && member.address === address;
    })
  );
}
