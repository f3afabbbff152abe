/** The options that users give to every engine: its members and recovered state, its timing and its limits. */
import type { RecoveredState } from '../contracts/durable.js';
import type { NodeId } from '../ids.js';
import type { Membership } from '../log/membership.js';
import type { Optional } from '../options.js';
import type { EngineStart } from './engine.js';

/** The founding members of a group, as a list of ids or as a complete `Membership`. */
export type Founders =
  | {
      /**
       * Ids of the founding voters, in any order. They identify the group, so the list is the same on every node and
       * never changes: nodes with other lists ignore each other, and a restart with another list is refused once the node
       * has voted or stored an entry. Required unless `membership` is given.
       */
      readonly members: readonly NodeId[];
      /** Instead of `members`: the founders with their roles, ordinals and addresses. Default: made from `members`. */
      readonly membership?: undefined;
    }
  | {
      /** The founding members with their roles, ordinals and addresses. Only the addresses may differ or change. */
      readonly membership: Membership;
      /** Not allowed together with `membership`. */
      readonly members?: undefined;
    };

/** {@link EngineStart} with defaults. */
export type StartOptions = Pick<EngineStart, 'id'> &
  Optional<Omit<EngineStart, 'id' | 'membership' | 'recovered' | 'seed'>> &
  Founders & {
    /**
     * State that the storage recovered. Default: that of an empty storage. A node that has run before must pass it, or it
     * forgets its votes and the group can lose committed commands.
     */
    readonly recovered?: RecoveredState | undefined;
    /** Seed of the engine's random numbers; different on each node. Default: the id. */
    readonly seed?: number | string | undefined;
  };

/** The limit on clock drift that leader leases assume. */
export interface LeaseBound {
  /**
   * Maximum drift between clocks during one election timeout, in ticks: from 2 to `electionTicks - 1`. While any voter
   * counts `electionTicks` ticks, every leader must count at least `electionTicks - driftTicks`. The minimum is 2,
   * because the leader and the voter can each be off by one tick through rounding. That is not enough if the
   * runtime can deliver a tick early after a pause.
   */
  readonly driftTicks: number;
}

/** Timing and limits of an engine. The defaults suit a cluster on one site with ticks of 50 ms. */
export interface SharedLimits {
  /**
   * Minimum election timeout in ticks. Each timeout is drawn at random between this value and twice this value (Raft
   * §5.2, §9.3). Must be at least three times `heartbeatTicks`. If elections fail because of slow disks, the timeout
   * grows temporarily. With the default `priority`, its minimum rises at most to the time for four slow disk writes (4
   * times the option `saveTicksMax`). Default 10.
   */
  readonly electionTicks?: number | undefined;
  /**
   * Width of the random range of election timeouts, in ticks: each timeout is between `electionTicks` and
   * `electionTicks` + `electionSpreadTicks` - 1. A range shorter than about ten round trips makes split votes likely
   * (Raft §9.3, figure 16). Default `electionTicks`.
   */
  readonly electionSpreadTicks?: number | undefined;
  /** Ticks between a leader's heartbeats, and between retransmissions of unanswered requests. Default 2. */
  readonly heartbeatTicks?: number | undefined;
  /**
   * Maximum size of a command in bytes; longer ones are refused with `TOO_LARGE`. Default: the runtime's limit, or 2
   * MiB if the runtime sets none. A command is also refused if it exceeds the runtime's limit for a message or a save.
   */
  readonly entryBytesMax?: number | undefined;
  /**
   * Maximum bytes of entries in one save (an atomic disk write); a longer single entry is saved alone. The remaining
   * entries go into the next saves. Default 4 MiB.
   */
  readonly saveBytesMax?: number | undefined;
  /**
   * Maximum bytes of entries in flight to one node. The last message sent may exceed the limit. Keep the limit below
   * the size of the transport's queue, or messages are dropped and sent again. Default 8 MiB.
   */
  readonly bytesInFlightMax?: number | undefined;
  /**
   * Maximum bytes of uncommitted entries; further commands are refused with `OVERLOADED`. Default: the runtime's limit,
   * or 64 MiB if the runtime sets none.
   */
  readonly uncommittedBytesMax?: number | undefined;
  /**
   * Maximum number of reads that wait to be answered; further ones are refused with `OVERLOADED`. Default 100 000.
   */
  readonly pendingReadsMax?: number | undefined;
  /**
   * Number of entries that stay in the log after a snapshot covers them, so that a slightly lagging node needs no
   * snapshot. Default 5000.
   */
  readonly retainedEntries?: number | undefined;
  /**
   * Maximum bytes of the entries that stay in the log after a snapshot covers them. Entries stay because of
   * `retainedEntries`, or because a follower is catching up from an older snapshot. For that follower to catch up, the
   * limit should hold all entries that are written during one snapshot transfer plus one interval between snapshots.
   * Default 32 MiB.
   */
  readonly retainedBytes?: number | undefined;
  /**
   * Maximum number of entries that a learner may lag behind and still be promoted to voter (Raft dissertation §4.2.1).
   * In a log that is no longer than this, even a learner that has never answered can be promoted. Default 1000.
   */
  readonly promotionLagEntriesMax?: number | undefined;
  /**
   * Preference of this node as leader, 0 to 10. Each step below 10 adds half of `electionTicks` to the election
   * timeout, so that a node with a lower priority campaigns only when no preferred node does. This order is guaranteed
   * if the priorities differ by at least 2, but a node with a more complete log may be elected instead. A higher
   * priority never deposes a leader. Default 10.
   */
  readonly priority?: number | undefined;
  /**
   * Maximum duration of a save in ticks. A leader whose disk stalls for longer steps down, even if its heartbeats still
   * arrive, and a node whose disk stalls does not campaign. Default 4 times the initial `electionTicks`.
   */
  readonly saveTicksMax?: number | undefined;
  /**
   * Lets a leader answer reads of mode `lease` without asking a quorum. It may do so for nearly an election timeout
   * after sending heartbeats that a quorum acknowledged (Raft dissertation §6.4.1). This relies on clocks: set it only
   * if they stay within this drift. Nodes that differ in this option or in `electionTicks` ignore
   * each other: to change either, stop all nodes first. Off by default; such reads are then confirmed by a quorum.
   */
  readonly lease?: LeaseBound | undefined;
}
