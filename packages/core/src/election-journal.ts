/**
 * Explains why a group has no leader, or why its leader makes no progress. The explanation is based on the events and
 * states of all nodes. Events tell which nodes asked for votes, and who refused them and why; states tell which nodes
 * can be reached and whom they follow.
 */
import { unreachable } from './errors.js';
import type { EngineEvent } from './events.js';
import type { NodeId, Term } from './ids.js';
import { MajorityQuorum, majority } from './quorum.js';
import type { EngineStatus } from './status.js';

/** The leader, if any, and the reasons why the group makes no progress. */
export interface LeadershipExplanation {
  /** The leader that a majority of voters follows; `undefined` when there is none. */
  readonly leader: NodeId | undefined;
  /** Human-readable sentences, most relevant first. Empty when there is a leader and everything is committed. */
  readonly reasons: readonly string[];
}

interface Campaign {
  readonly term: Term;
  readonly preVote: boolean;
  readonly reason: string;
  /** The voters' answers, by voter. */
  readonly answers: Map<NodeId, { readonly granted: boolean; readonly reason: string }>;
}

/**
 * Records the last election of each node and explains the current leadership.
 *
 * @remarks Memory is bounded by the number of nodes: a node's next campaign replaces its previous one. Record the
 * events of each node in order. A voter's answer is recorded only if the campaign that it answers was recorded before.
 *
 * @example
 * ```ts
 * const journal = new ElectionJournal();
 * // for every event received from any node:
 * journal.record('n1', event);
 * // later:
 * const { leader, reasons } = journal.explain([statusOfN2]);
 * // reasons: 'only 1 of 3 voters can be reached, but 2 are needed. Unreachable: n1, n3', ...
 * ```
 */
export class ElectionJournal {
  readonly #campaigns = new Map<NodeId, Campaign>();
  readonly #losses = new Map<NodeId, string>();
  #steppedDown: { readonly node: NodeId; readonly term: Term; readonly reason: string } | undefined;

  /**
   * Records one event; events that do not concern elections are ignored.
   *
   * @param node - The node that emitted the event.
   * @param event - The event.
   */
  record(node: NodeId, event: EngineEvent): void {
    switch (event.type) {
      case 'campaignStarted': {
        const { term, preVote, reason } = event;
        this.#campaigns.set(node, { term, preVote, reason, answers: new Map() });
        return;
      }
      case 'voteAnswered': {
        const campaign = this.#campaigns.get(event.candidate);
        if (campaign === undefined || campaign.term !== event.term || campaign.preVote !== event.preVote)
          return;
        campaign.answers.set(node, { granted: event.granted, reason: event.reason });
        return;
      }
      case 'roleChanged':
        if (event.from === 'leader') this.#steppedDown = { node, term: event.term, reason: event.reason };
        return;
      case 'dataLossFound':
        this.#losses.set(node, event.reason);
        return;
      default:
        return;
    }
  }

  /**
   * Returns the leader, or explains why there is none.
   *
   * @param statuses - One status for each node that can be reached now. Any other node counts as unreachable.
   */
  explain(statuses: readonly EngineStatus[]): LeadershipExplanation {
    const leader = findLeader(statuses);
    if (leader !== undefined) return { leader: leader.id, reasons: explainBlockedCommit(leader) };
    return {
      leader: undefined,
      reasons: [
        ...findMissingVoters(statuses),
        ...[...this.#losses].map(([node, reason]) => `${node} no longer takes part: ${reason}`),
        ...this.#describeCampaigns(),
        ...this.#describeLastLeader(),
        ...statuses.map(({ id, explanation }) => `${id} ${explanation}`),
      ],
    };
  }

  #describeCampaigns(): readonly string[] {
    const latest = [...this.#campaigns].sort(([, left], [, right]) => right.term - left.term);
    return latest.map(([node, { term, preVote, reason, answers }]) => {
      const votes = preVote ? 'pre-votes' : 'votes';
      const refusals = [...answers].filter(([, { granted }]) => !granted);
      const refusalTexts = refusals.map(([voter, answer]) => `; ${voter} refused: ${answer.reason}`).join('');
      const given = [...answers].filter(([, { granted }]) => granted).map(([voter]) => voter);
      return `${node} requested ${votes} for term ${term} (${reason}): granted by ${given.join(', ') || 'no other node'}${refusalTexts}`;
    });
  }

  #describeLastLeader(): readonly string[] {
    if (this.#steppedDown === undefined) return [];
    const { node, term, reason } = this.#steppedDown;
    return [`${node} was the last leader, until term ${term}: ${reason}`];
  }
}

/**
 * Returns the leader of the latest term, provided that in each configuration a majority of the voters is reachable and
 * follows that leader.
 */
function findLeader(statuses: readonly EngineStatus[]): EngineStatus | undefined {
  const leaders = statuses.filter(({ role }) => role === 'leader');
  const latest = leaders.sort((left, right) => right.term - left.term)[0];
  if (latest === undefined) return undefined;
  const followers = statuses.filter(({ leader, term }) => leader === latest.id && term === latest.term);
  const isFollowed = new MajorityQuorum(latest.membership).configurations.every(
    (voters) =>
      voters.filter((id) => followers.some((node) => node.id === id)).length >= majority(voters.length),
  );
  return isFollowed ? latest : undefined;
}

function findMissingVoters(statuses: readonly EngineStatus[]): readonly string[] {
  const newest = [...statuses].sort((left, right) => right.lastIndex - left.lastIndex)[0];
  if (newest === undefined) return ['no node can be reached'];
  return new MajorityQuorum(newest.membership).configurations.flatMap((voters) => {
    const missing = voters.filter((id) => !statuses.some((status) => status.id === id));
    const reachable = voters.length - missing.length;
    if (reachable >= majority(voters.length)) return [];
    return [
      `only ${reachable} of ${voters.length} voters can be reached, but ${majority(voters.length)} are needed. Unreachable: ${missing.join(', ')}`,
    ];
  });
}

/** Explains what prevents a leader from committing its next entry. */
function explainBlockedCommit({
  id,
  commitIndex,
  lastIndex,
  durableIndex,
  peers,
}: EngineStatus): readonly string[] {
  if (commitIndex === lastIndex) return [];
  const next = commitIndex + 1;
  const own = durableIndex < next ? [`${id} has not written it to its own disk yet`] : [];
  const others = peers
    .filter(({ matchIndex }) => matchIndex < next)
    .map(
      ({ id: peer, matchIndex, state, silentTicks }) =>
        `${peer} has the log up to index ${matchIndex} (${describeReplication(state)}, silent for ${silentTicks} ticks)`,
    );
  return [`${id} leads, but entry ${next} is not committed: ${[...own, ...others].join('; ')}`];
}

function describeReplication(state: EngineStatus['peers'][number]['state']): string {
  switch (state) {
    case 'probe':
      return 'probing';
    case 'replicate':
      return 'replicating';
    case 'snapshot':
      return 'receiving a snapshot';
    default:
      return unreachable(state);
  }
}
