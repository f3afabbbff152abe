/**
 * Reads without a leader (Charapko, Ailijiang, Demirbas: Linearizable Quorum Reads in Paxos, HotStorage 2019). A node
 * asks the voters for the last slot in which they voted. Every value that was decided before the read has votes from a
 * phase-2 quorum, which intersects every phase-1 quorum. So once a phase-1 quorum has answered, the highest reported
 * slot is at least the last decided slot. The node waits until all slots up to that one are decided (the paper's
 * "rinse" phase), and then reads. Without an active leader such a slot may never be decided, so a read that has waited
 * for an election timeout is retried through the leader.
 *
 * The node may have missed a membership change, and so ask the old members. A phase-2 quorum of them has voted for the
 * membership entry, so the highest reported slot is at least the slot of that entry. The node therefore learns of the
 * change while it waits, and then starts the read again with the new members.
 */
import type { VotesAnswer, VotesRequest } from './messages.js';
import { type QuorumRound, throughOf } from './quorum-rounds.js';
import { ignore, report } from './roles.js';
import type { PaxosState } from './state.js';

/** Starts one round of requests for all waiting reads. Called once per `takeEffects`. */
export function requestLastVotes(state: PaxosState): void {
  const { quorumReads, quorums, slots, id } = state;
  if (quorumReads.waiting.length === 0) return;
  const round = quorumReads.startRound(state.memberships.latest.index);
  const { request, answers } = round;
  if (quorums.isVoter(id)) answers.set(id, slots.lastIndex);
  for (const to of state.peers) {
    if (!quorums.isVoter(to)) continue;
    const { promised: ballot, startNumber } = state;
    const message = { from: id, to, type: 'votesRequest', ballot, startNumber, request } as const;
    if (state.startNumberDurable) state.outbox.send(message);
    else state.outbox.sendWhenSaved(message);
  }
  countAnswers(state, round);
}

/**
 * Answers with the last slot in which this node has voted. A node that is repairing a damaged log does not answer,
 * because it may have lost votes and would report too low a slot.
 */
export function receiveVotesRequest(
  state: PaxosState,
  { from: to, startNumber, request }: VotesRequest,
): void {
  if (state.repair !== undefined) return;
  const { id: from, promised: ballot, slots } = state;
  state.outbox.send({ from, to, type: 'votesAnswer', ballot, startNumber, request, last: slots.lastIndex });
}

/** Handles a voter's answer. */
export function receiveVotesAnswer(state: PaxosState, message: VotesAnswer): void {
  const round = state.quorumReads.roundOf(message.request);
  if (message.startNumber !== state.startNumber || round === undefined || round.through !== undefined)
    return ignore(
      state,
      message,
      `request ${message.request} with start number ${message.startNumber} is not pending`,
    );
  round.answers.set(message.from, message.last);
  countAnswers(state, round);
}

function countAnswers(state: PaxosState, round: QuorumRound): void {
  const { quorums, memberships } = state;
  // If the membership has changed, answers of the old members are not sufficient, and the read starts again.
  // `answerQuorumReads` ensures that by itself. This check only avoids counting the answers with the wrong quorums.
  if (memberships.latest.index !== round.membershipIndex) return;
  if (quorums.phase1((voter) => round.answers.has(voter)) !== 'won') return;
  // Wait at least for the slot of the membership entry. The slots up to that entry were decided by the previous
  // members, so the current voters may have no votes in those slots.
  let through = round.membershipIndex;
  for (const [voter, last] of round.answers) if (quorums.isVoter(voter) && last > through) through = last;
  state.quorumReads.answered(round, through);
}

/** Answers reads whose slots are all decided, and restarts reads whose membership has changed. */
export function answerQuorumReads(state: PaxosState): void {
  const { quorumReads, commitIndex, memberships, outbox } = state;
  const [oldest] = quorumReads.rounds;
  if (oldest === undefined) return;
  if (oldest.membershipIndex !== memberships.latest.index) quorumReads.restart();
  for (const round of quorumReads.takeDecided(commitIndex)) {
    const index = throughOf(round);
    report(state, { type: 'readConfirmed', index, reads: round.contexts.length });
    for (const context of round.contexts) outbox.answer({ context, index });
  }
}
