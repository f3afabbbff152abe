/**
 * State of a node according to its engine events: whether it is the leader, its term, its commit index, and its
 * membership.
 */
import type { EngineEvent, LogIndex, Membership, NodeId, Term } from '@synod/core';
import type { Coverage } from '../coverage.js';
import { isSame } from './membership-ledger.js';
import { checkMonotonic, type SafetyLedger } from './safety-ledger.js';

/** Reported state of one node. */
export class ReportedState {
  isLeader = false;
  term: Term = 0;
  commitIndex: LogIndex = 0;
  readonly #id: NodeId;
  readonly #ledger: SafetyLedger;
  readonly #coverage: Coverage;
  /** The membership that the node uses; `undefined` while the process is stopped. */
  #membership: Membership | undefined;
  #membershipIndex: LogIndex = 0;
  /**
   * These two fields let `endTurn` skip its check if nothing has changed. The first is set when the node reports a new
   * membership. The second counts the membership changes in the node's log, as of the last check.
   */
  #hasNewMembership = false;
  #changesInLog = 0;
  /** Index of the last installed snapshot. */
  #installed: LogIndex = 0;

  constructor(id: NodeId, ledger: SafetyLedger, coverage: Coverage) {
    this.#id = id;
    this.#ledger = ledger;
    this.#coverage = coverage;
  }

  /** Sets the state after a start, with the term and members on disk. */
  begin(term: Term, membership: Membership): void {
    this.term = term;
    this.#membership = membership;
    this.#membershipIndex = 0;
    this.#hasNewMembership = false;
    this.#changesInLog = this.#ledger.membershipChanges(this.#id);
    this.#ledger.checkMembership(this.#id, membership);
  }

  /**
   * Applies an event. Checks that terms and commit indexes never decrease, and that a new leader was allowed to win its
   * term.
   */
  apply(event: EngineEvent): void {
    const situation = situationOf(event);
    if (situation !== undefined) this.#coverage.reach(situation);
    switch (event.type) {
      case 'roleChanged':
        if (event.from === 'leader' && event.to === 'learner') this.#coverage.reach('leader removed itself');
        this.isLeader = event.to === 'leader';
        if (this.isLeader) {
          if (this.#ledger.highestCommitted > this.commitIndex)
            this.#coverage.reach('leader elected with uncommitted entries');
          this.#ledger.leads(this.#id, event.term, true);
        }
        return;
      case 'termChanged':
        checkMonotonic(this.#id, 'term', this.term, event);
        this.term = event.to;
        return;
      case 'commitAdvanced':
        checkMonotonic(this.#id, 'commit index', this.commitIndex, event);
        this.commitIndex = event.to;
        return;
      case 'snapshotInstalled':
        this.#installed = event.at.index;
        return;
      case 'membershipChanged':
        return this.#setMembership(event.membership, event.index);
      default:
        return;
    }
  }

  /** Checks that the reported membership matches the node's log. Call it after all events of an engine input. */
  endTurn(): void {
    const changes = this.#ledger.membershipChanges(this.#id);
    if (this.#membership === undefined || (!this.#hasNewMembership && changes === this.#changesInLog)) return;
    this.#hasNewMembership = false;
    this.#changesInLog = changes;
    this.#ledger.checkMembership(this.#id, this.#membership);
  }

  #setMembership(membership: Membership, index: LogIndex): void {
    const before = this.#membership ?? membership;
    if (index < this.#membershipIndex) this.#coverage.reach('membership change rolled back');
    else if (index === this.#installed && !isSame(before, membership))
      this.#coverage.reach('membership changed by a snapshot');
    else if (before.outgoingVoters.length > 0 && membership.outgoingVoters.length === 0)
      this.#coverage.reach('joint membership ended');
    this.#membership = membership;
    this.#membershipIndex = index;
    this.#hasNewMembership = true;
  }
}

/** Names of the coverage counters ("situations") for events that are counted by their type alone. */
const situations: Partial<Record<EngineEvent['type'], string>> = {
  appendRefused: 'append refused',
  logTruncated: 'log truncated',
  snapshotOffered: 'snapshot offered',
  snapshotWanted: 'snapshot requested',
  snapshotInstalled: 'snapshot installed',
  logDiscarded: 'log discarded',
  readConfirmed: 'read confirmed',
  dataLossFound: 'data loss found',
  logRepaired: 'log repaired',
  messageIgnored: 'message ignored',
};

/** Returns the name of the coverage counter for an event, if it has one. */
function situationOf(event: EngineEvent): string | undefined {
  switch (event.type) {
    case 'roleChanged':
      if (event.to === 'leader') return 'leader elected';
      if (event.from === 'candidate') return 'election lost';
      return event.from === 'leader' ? 'leader stepped down' : undefined;
    case 'voteAnswered':
      if (event.granted) return undefined;
      return event.preVote ? 'pre-vote refused' : 'vote refused';
    case 'membershipChanged':
      return event.membership.outgoingVoters.length > 0 ? 'joint membership' : 'membership changed';
    case 'transferEnded':
      return event.stillLeads ? 'leadership transfer failed' : 'leadership transferred';
    default:
      return situations[event.type];
  }
}
