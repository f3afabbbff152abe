/**
 * Events that an engine emits, with their reasons. Metrics, traces, dashboards and checks all read this stream. Events
 * are plain data without a timestamp; the runtime adds the time when it takes them.
 */
import type { LogIndex, LogPosition, NodeId, Term } from '../ids.js';
import type { Membership } from '../log/membership.js';

/**
 * Role of a node. Raft: `follower`, `pre-candidate`, `candidate`, `leader`. Paxos: `follower` (an acceptor that follows
 * a leader's ballots), `candidate` (a proposer in phase 1), `leader` (phase 1 is complete). A `learner` has no vote.
 */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader' | 'learner';

/** One event of an engine. */
export type EngineEvent =
  /** The node changed its role. */
  | {
      readonly type: 'roleChanged';
      readonly from: Role;
      readonly to: Role;
      readonly term: Term;
      readonly reason: string;
    }
  /** The node adopted a newer term or ballot. */
  | { readonly type: 'termChanged'; readonly from: Term; readonly to: Term; readonly reason: string }
  /** The node learned of a new leader, or that there is none. */
  | { readonly type: 'leaderChanged'; readonly leader: NodeId | undefined; readonly term: Term }
  /** The node started an election: it asks for votes (or promises). */
  | {
      readonly type: 'campaignStarted';
      readonly term: Term;
      readonly preVote: boolean;
      /** Whether the leader has asked this node to take over. */
      readonly transfer: boolean;
      readonly reason: string;
    }
  /** The node answered a request for its vote (or promise). */
  | {
      readonly type: 'voteAnswered';
      readonly candidate: NodeId;
      readonly term: Term;
      readonly preVote: boolean;
      readonly granted: boolean;
      readonly reason: string;
    }
  /** A vote (or promise) arrived. */
  | {
      readonly type: 'voteReceived';
      readonly voter: NodeId;
      readonly term: Term;
      readonly preVote: boolean;
      readonly granted: boolean;
    }
  /** Entries were appended to the log (or accepted in slots). */
  | { readonly type: 'entriesAppended'; readonly from: LogIndex; readonly to: LogIndex; readonly term: Term }
  /** Entries that conflicted with the leader's log were deleted. */
  | { readonly type: 'logTruncated'; readonly from: LogIndex; readonly reason: string }
  /** A follower refused an append and returned a hint about where the logs may agree. */
  | {
      readonly type: 'appendRefused';
      readonly peer: NodeId;
      readonly at: LogPosition;
      readonly hint: LogPosition;
    }
  /** The replication state that the leader keeps for a peer has changed. */
  | {
      readonly type: 'progressChanged';
      readonly peer: NodeId;
      readonly state: 'probe' | 'replicate' | 'snapshot';
      readonly nextIndex: LogIndex;
      readonly reason: string;
    }
  /** The commit index advanced (Paxos: all slots up to it are chosen). */
  | { readonly type: 'commitAdvanced'; readonly from: LogIndex; readonly to: LogIndex }
  /** The read index for a batch of linearizable reads was confirmed. */
  | { readonly type: 'readConfirmed'; readonly index: LogIndex; readonly reads: number }
  /** A snapshot is offered to a peer that needs entries which this node has discarded. */
  | { readonly type: 'snapshotOffered'; readonly peer: NodeId; readonly index: LogIndex }
  /**
   * A peer needs a snapshot up to the given index, but the stored snapshot is older. The runtime should take a new
   * snapshot once its state machine has applied that index. The event is emitted again each time the peer answers,
   * until such a snapshot exists.
   */
  | { readonly type: 'snapshotWanted'; readonly peer: NodeId; readonly index: LogIndex }
  /**
   * A peer's snapshot replaces this node's state machine and the log entries that it covers. The log can be kept if the
   * node itself requested the snapshot to repair its state machine.
   */
  | { readonly type: 'snapshotInstalled'; readonly at: LogPosition; readonly from: NodeId }
  /** Entries at the start of the log were discarded. */
  | { readonly type: 'logDiscarded'; readonly through: LogPosition }
  /**
   * This node stops taking part in the protocol, because its disk has lost acknowledged data or contradicts
   * committed entries. If `isMisconfigured` is set, the cause is instead that the node's options contradict the log. In
   * that case, restart the node with corrected options.
   */
  | { readonly type: 'dataLossFound'; readonly reason: string; readonly isMisconfigured?: boolean }
  /** This node started on a damaged storage. It now has all committed entries that it may have lost, and votes again. */
  | { readonly type: 'logRepaired'; readonly through: LogIndex }
  /**
   * The membership changed at the given index. A membership takes effect when its entry is in the log, committed or not
   * (Raft §6). If there are outgoing voters, the change is still in progress. If the index is lower than in the
   * previous event, the latest membership entry was truncated.
   */
  | {
      readonly type: 'membershipChanged';
      readonly membership: Membership;
      readonly index: LogIndex;
      readonly reason: string;
    }
  /** A leader started a leadership transfer. */
  | { readonly type: 'transferStarted'; readonly to: NodeId; readonly reason: string }
  /**
   * A leadership transfer ended: this node is no longer leader, or it remains leader because the transfer did not
   * succeed.
   */
  | {
      readonly type: 'transferEnded';
      readonly to: NodeId;
      readonly stillLeads: boolean;
      readonly reason: string;
    }
  /** A message was ignored. */
  | {
      readonly type: 'messageIgnored';
      readonly from: NodeId;
      readonly message: string;
      readonly reason: string;
    };

/** Names of all engine events. */
export type EngineEventType = EngineEvent['type'];
