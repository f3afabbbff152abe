/**
 * Checks that a node has made its state durable before it reports that state in a message. A claim is what a message
 * says about its sender, such as "I voted for n2 in term 3".
 */
import type { EngineMessage, LogIndex, NodeId, Term } from '@synod/core';
import type { CheckedEngine, Claim, DurableVote } from '../subject.js';
import { check } from './violation.js';

/** Decodes the term and vote that an engine has saved (`hardState`); `undefined` if it has no `readHardState`. */
export function durableVote(
  engine: CheckedEngine<EngineMessage>,
  hardState: Uint8Array | undefined,
): DurableVote | undefined {
  if (engine.readHardState === undefined) return undefined;
  return hardState === undefined ? { term: 0, votedFor: undefined } : engine.readHardState(hardState);
}

/** Checks that the term of a restarted node is not lower than the term on its disk. */
export function checkRestartTerm(id: NodeId, term: Term, durable: DurableVote | undefined): void {
  check(
    term >= (durable?.term ?? 0),
    'monotonicity',
    () => `${id} restarts in term ${term}, but its disk contains term ${durable?.term}`,
  );
}

/**
 * Checks a claim against the sender's disk and earlier votes.
 *
 * @param holds - Returns whether the sender's disk has the log up to the given index.
 * @param votes - The sender's votes by term. If the claim is a vote or a candidacy, this function records it there.
 */
export function checkClaim(
  id: NodeId,
  claim: Exclude<Claim, { type: 'leads' }>,
  durable: DurableVote | undefined,
  holds: (index: LogIndex) => boolean,
  votes: Map<Term, NodeId>,
): void {
  const { type, term } = claim;
  const rule = 'durable before promised';
  check(
    durable === undefined || durable.term >= term,
    rule,
    () => `${id} sends a ${type} of term ${term}, but its disk contains term ${durable?.term}`,
  );
  if (type === 'holds')
    check(
      holds(claim.through),
      rule,
      () => `${id} acknowledges index ${claim.through}, which is not on its disk`,
    );
  if (type !== 'vote' && type !== 'candidacy') return;
  const candidate = type === 'vote' ? claim.candidate : id;
  const vote = () => `${id} votes for ${candidate} in term ${term}`;
  check(
    // With a later term on its disk, the node can never vote in this term again.
    durable?.term !== term || durable.votedFor === candidate,
    rule,
    () => `${vote()}, but its disk contains a vote for ${durable?.votedFor ?? 'nobody'}`,
  );
  const earlier = votes.get(term) ?? candidate;
  check(earlier === candidate, 'one vote', () => `${vote()}, but it already voted for ${earlier}`);
  votes.set(term, candidate);
}
