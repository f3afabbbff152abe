/**
 * Invariants of single-decree Paxos that must hold in every state. Some come from Lamport's Voting specification
 * (tlaplus/Examples, specifications/Paxos/Voting.tla) and apply to all votes that were ever durable. The others concern
 * a single server.
 */
import { QuorumSystem } from '@synod/paxos';
import { type ServerViolation, type SynodServer, serverIds } from './synod-server.js';

/** Name of an invariant. */
export type SynodRule =
  | ServerViolation
  | 'agreement'
  | 'one value per ballot'
  | 'votes are safe'
  | 'learned is chosen'
  | 'chosen value was proposed';

/** All invariants that depend on past votes and promises. */
export const synodRules: readonly SynodRule[] = [
  'promises never decrease',
  'one vote per ballot',
  'no vote below a promise',
  'no ballot reused',
  'ballots belong to their proposers',
  'durable before sent',
  'one value per ballot',
  'votes are safe',
  'agreement',
  'learned is chosen',
  'chosen value was proposed',
];

/** Checks the invariants. Uses real majorities, independently of the quorums that the explored nodes use. */
export class SynodChecker {
  readonly #ids: readonly string[];
  readonly #quorums: QuorumSystem;
  readonly #clients: number;

  constructor(servers: number, clients: number) {
    this.#ids = serverIds(servers);
    this.#quorums = new QuorumSystem(this.#ids);
    this.#clients = clients;
  }

  /** Returns the first violated invariant. */
  violationOf(servers: readonly SynodServer[]): SynodRule | undefined {
    const own = servers.find(({ violation }) => violation !== undefined)?.violation;
    if (own !== undefined) return own;
    const votes = servers.flatMap((server) => server.votes);
    const values = new Map<number, number>();
    for (const { ballot, value } of votes) {
      if ((values.get(ballot) ?? value) !== value) return 'one value per ballot';
      values.set(ballot, value);
    }
    if (!votes.every(({ ballot, value }) => this.#isSafeAt(servers, ballot, value))) return 'votes are safe';
    const chosen = this.#chosen(servers, values);
    if (chosen.size > 1) return 'agreement';
    if (servers.some(({ learned }) => learned !== undefined && !chosen.has(learned)))
      return 'learned is chosen';
    return [...chosen].some((value) => value >= this.#clients) ? 'chosen value was proposed' : undefined;
  }

  #chosen(servers: readonly SynodServer[], values: ReadonlyMap<number, number>): ReadonlySet<number> {
    const chosen = new Set<number>();
    for (const [ballot, value] of values) {
      const voted = this.#those(servers, ({ votes }) => votes.some((vote) => vote.ballot === ballot));
      if (this.#quorums.isPhase2Quorum(voted)) chosen.add(value);
    }
    return chosen;
  }

  /**
   * The specification's SafeAt: each lower ballot has a quorum in which every server either voted for this value or can
   * no longer vote in that ballot.
   */
  #isSafeAt(servers: readonly SynodServer[], ballot: number, value: number): boolean {
    const below = servers.flatMap(({ issued }) => issued).filter((issued) => issued < ballot);
    return below.every((earlier) => {
      const harmless = this.#those(servers, ({ votes, promised }) => {
        const vote = votes.find((past) => past.ballot === earlier);
        return vote === undefined ? promised > earlier : vote.value === value;
      });
      return this.#quorums.isPhase1Quorum(harmless);
    });
  }

  #those(servers: readonly SynodServer[], has: (server: SynodServer) => boolean): ReadonlySet<string> {
    return new Set(this.#ids.filter((_, index) => servers[index] !== undefined && has(servers[index])));
  }
}
