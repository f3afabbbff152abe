/**
 * Ballots (Paxos Made Simple §2.2). A ballot is a round and the ordinal (unique member number) of its proposer, packed
 * into one number and ordered by round first. 0 means no ballot and is lower than all ballots.
 *
 * A proposer owns the ballots with its ordinal and must never use one for two proposals. It therefore picks a ballot
 * above the highest one that it has issued or seen, and saves the new ballot before using it in a message. This
 * prevents a ballot from being issued twice, even across restarts.
 */
import { type Member, membersMax, type Term } from '@synod/core';
import { parseInteger } from '@synod/core/toolkit';

const ordinals = membersMax + 1;

/** Highest round of a ballot: 2^43 - 2. At a thousand rounds per second this lasts for 278 years. */
export const roundMax = Math.floor(Number.MAX_SAFE_INTEGER / ordinals) - 1;

/** The highest ballot. */
const ballotMax: Term = roundMax * ordinals + membersMax;

/**
 * Returns the ballot of a member in a round.
 *
 * @param round - 1 to {@link roundMax}.
 * @param ordinal - The member's ordinal, 1 to 1023.
 * @throws InvalidArgumentError when an argument is out of range.
 */
export function ballotOf(round: number, ordinal: Member['ordinal']): Term {
  parseInteger(round, 'round', 1, roundMax);
  parseInteger(ordinal, 'ordinal', 1, membersMax);
  return round * ordinals + ordinal;
}

/**
 * Returns the round of a ballot, or 0 for no ballot.
 *
 * @param ballot - A ballot, or 0.
 */
export function roundOf(ballot: Term): number {
  return Math.floor(ballot / ordinals);
}

/**
 * Returns the ordinal of a ballot's proposer, or 0 for no ballot.
 *
 * @param ballot - A ballot, or 0.
 */
export function ordinalOf(ballot: Term): number {
  return ballot % ordinals;
}

/**
 * Returns the proposer's lowest ballot that is higher than `above`.
 *
 * @param above - The highest ballot issued or seen so far; 0 for none.
 * @param ordinal - The proposer's ordinal, 1 to 1023.
 * @returns A ballot that no other proposer has. Before using it, durably record it as the highest ballot issued.
 * @throws InvalidArgumentError when the ordinal is out of range or no round is left.
 *
 * @example
 * ```ts
 * const first = nextBallot(0, 2); // round 1 of ordinal 2
 * const second = nextBallot(nextBallot(first, 3), 2); // round 2: ordinal 3 has a higher ballot in round 1
 * ```
 */
export function nextBallot(above: Term, ordinal: Member['ordinal']): Term {
  const round = roundOf(above);
  return ballotOf(ordinalOf(above) < ordinal && round > 0 ? round : round + 1, ordinal);
}

/** Returns whether a value is a ballot: an integer whose round is 1 to `roundMax` and whose ordinal is at least 1. */
export function isBallot(value: unknown): value is Term {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value > ballotMax) return false;
  return value >= ordinals && value % ordinals !== 0;
}

/**
 * Returns whether a ballot from a peer is plausible: it is valid and its round is at most `roundMax / 2`. Normal
 * operation never reaches a higher round, and accepting one could leave no rounds for later elections.
 *
 * @param ballot - The ballot in the peer's message.
 */
export function isPlausibleBallot(ballot: Term): boolean {
  return isBallot(ballot) && roundOf(ballot) <= roundMax / 2;
}

/**
 * Formats a ballot for display as round and ordinal, such as `7.2`, or `none` for 0.
 *
 * @param ballot - A ballot, or 0.
 */
export function formatBallot(ballot: Term): string {
  return ballot === 0 ? 'none' : `${roundOf(ballot)}.${ordinalOf(ballot)}`;
}
