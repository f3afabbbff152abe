/**
 * Executes a planned membership change on the leader, after two checks. A majority of the new voters must be reachable,
 * or the change could not even be reverted. This majority must also have recorded the incarnations of all new voters.
 * Otherwise the new voters could admit a member whose disk was lost (see `admission.ts`).
 */

import {
  type Clock,
  type IncarnationRegister,
  isSynodError,
  type LogIndex,
  type Membership,
  majority,
  type NodeId,
  type PeerHello,
  votersOf,
} from '@synod/core';
import { parseKnown, parseObject } from '@synod/core/internal';
import { GradualChangeError, NotReadyError } from '../errors.js';
import type { Replica } from '../group/replica.js';
import type { ReplicaHost } from '../host/host.js';
import { systemClock } from '../scheduling.js';
import { changeMembershipWhenCaughtUp } from './gradual-change.js';
import type { MemberPlan } from './member-plan.js';

/** Options of {@link changeMembers}. */
export interface MemberChangeOptions {
  /** Host of the replica. */
  readonly host: ReplicaHost;
  /** Incarnations that the storage of this node has recorded. */
  readonly incarnations: Pick<IncarnationRegister, 'own' | 'known'>;
  /**
   * Makes another node record the incarnations of its peers, with `ReplicaHost.recordPeer`.
   *
   * @returns Whether the node has recorded them. If not, the call is retried.
   */
  record(to: NodeId, peers: readonly PeerHello[]): Promise<boolean>;
  /** Log index of the membership on which the plan is based. It ensures that the plan cannot undo a later change. */
  readonly membershipIndex: LogIndex;
  /** Time limit in milliseconds. */
  readonly timeoutMs: number;
  /** Clock. Default: the system clock. */
  readonly clock?: Clock;
}

/** Time between two attempts to reach the new voters, in milliseconds. */
const retryMs = 100;

/**
 * Changes the members as planned. New nodes are learners first, and become voters when they have caught up.
 *
 * @param replica - Replica on the leader's node.
 * @param plan - The change, from `planMember` or `planRemoval`.
 * @param options - Host, time limit and how to reach other nodes.
 * @returns `undefined` when the change is complete. If the time limit expires between two steps, returns a description
 * of what the change waits for. To continue, plan and make the same change again.
 * @throws {@link NotReadyError} when too few of the new voters are connected, and the errors of
 * `Replica.changeMembership`.
 */
export async function changeMembers(
  replica: Replica<unknown>,
  plan: MemberPlan,
  options: MemberChangeOptions,
): Promise<string | undefined> {
  parseKnown(options, 'options', ['host', 'incarnations', 'record', 'membershipIndex', 'timeoutMs', 'clock']);
  parseObject(plan, 'plan');
  return await new MemberChange(replica, options).make(plan);
}

class MemberChange {
  readonly #replica: Replica<unknown>;
  readonly #options: MemberChangeOptions;
  readonly #clock: Clock;
  readonly #endMs: number;
  #index: LogIndex;

  constructor(replica: Replica<unknown>, options: MemberChangeOptions) {
    this.#replica = replica;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#endMs = this.#clock.now() + options.timeoutMs;
    this.#index = options.membershipIndex;
  }

  async make({ first, last, newVoter }: MemberPlan): Promise<string | undefined> {
    const waitsFor = first === undefined ? undefined : await this.#apply(first);
    return waitsFor ?? (await this.#recordIncarnations(last, newVoter)) ?? (await this.#apply(last));
  }

  async #apply(target: Membership): Promise<string | undefined> {
    this.#checkMajority(target);
    try {
      this.#index = await changeMembershipWhenCaughtUp(this.#replica, target, {
        ifMembershipIndex: this.#index,
        timeoutMs: Math.max(1, this.#leftMs),
        clock: this.#clock,
      });
      return undefined;
    } catch (error) {
      if (!(error instanceof GradualChangeError) || !isSynodError(error.cause)) throw error;
      const { step, cause } = error;
      if (step === 'catchUp' && cause.code === 'TIMED_OUT' && cause.effect === 'none') return cause.message;
      throw cause;
    }
  }

  #checkMajority(target: Membership): void {
    const connected = [this.#replica.id, ...this.#options.host.status().connected];
    const voters = votersOf(target);
    const absent = voters.filter((id) => !connected.includes(id));
    if (voters.length - absent.length >= majority(voters.length)) return;
    throw new NotReadyError(
      `the voters would be ${voters.join(', ')}, but ${absent.join(', ')} cannot be reached, ` +
        'so no majority would be available: start or replace the unreachable nodes first',
    );
  }

  /** Makes a majority of the voters, including the new one, record the incarnations of all voters. */
  async #recordIncarnations(target: Membership, newVoter: NodeId | undefined): Promise<string | undefined> {
    const { incarnations, record } = this.#options;
    const self = this.#replica.id;
    const voters = votersOf(target);
    const recorded = new Set(voters.filter((id) => id === self));
    for (;;) {
      const peers = voters.flatMap((id): readonly PeerHello[] => {
        const incarnation = id === self ? incarnations.own : incarnations.known(id);
        return incarnation === undefined ? [] : [{ id, incarnation }];
      });
      const unknown = voters.find((id) => id !== newVoter && !peers.some((peer) => peer.id === id));
      if (unknown !== undefined)
        throw new NotReadyError(
          `${unknown} was never connected to the leader ${self}: start it, or remove it first`,
        );
      if (peers.length === voters.length) {
        const missing = voters.filter((id) => !recorded.has(id));
        const answers = await Promise.all(
          missing.map((id) =>
            record(
              id,
              peers.filter((peer) => peer.id !== id),
            ),
          ),
        );
        for (const [position, id] of missing.entries()) if (answers[position] === true) recorded.add(id);
        const isComplete = newVoter === undefined || recorded.has(newVoter);
        if (isComplete && recorded.size >= majority(voters.length)) return undefined;
      }
      if (this.#leftMs <= 0) {
        // The other voters are asked only after the new one has connected.
        const absent =
          peers.length < voters.length ? newVoter : voters.filter((id) => !recorded.has(id)).join(', ');
        return `not connected yet: ${absent}. Start it, and check its address`;
      }
      await new Promise<void>((resolve) => {
        this.#clock.after(Math.min(retryMs, Math.max(0, this.#leftMs)), resolve);
      });
    }
  }

  get #leftMs(): number {
    return this.#endMs - this.#clock.now();
  }
}
