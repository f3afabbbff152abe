/** Planted bugs for single-decree Paxos. Each has an exploration budget that is large enough to find the bug. */
import type * as paxos from '@synod/paxos';
import { bugsIn } from '../bugs/planted-bug.js';
import type { SingleDecreeBudget } from './single-decree-model.js';

const inPaxos = bugsIn<typeof paxos>('@synod/paxos', 'index.ts', ({ SingleDecreePaxos }) => ({
  SingleDecreePaxos,
}));

/** Differences from the default budget, by the name of the bug. */
const budgets: Readonly<Record<string, Partial<SingleDecreeBudget>>> = {
  'lowest-vote': { retries: 1 },
  'ballot-reused': { crashes: 1, retries: 1 },
  'votes-added-up': { retries: 2, clients: 1, prunes: false },
  'stale-promise': { retries: 1, prunes: false },
};

/** All planted bugs that the explorer must find. */
export const singleDecreeBugs = [
  inPaxos('own-value', 'proposes its own value although votes were reported (Paxos Made Simple §2.2, P2c)', {
    file: 'paxos/single-decree/proposer.ts',
    from: 'this.#highestVote()?.value ?? this.value',
    to: 'this.value ?? this.#highestVote()?.value',
  }),
  inPaxos('lowest-vote', 'adopts the value of the lowest reported ballot instead of the highest', {
    file: 'paxos/single-decree/proposer.ts',
    from: 'vote.ballot > (highest?.ballot ?? 0)',
    to: 'vote.ballot < (highest?.ballot ?? Number.POSITIVE_INFINITY)',
  }),
  inPaxos('vote-not-reported', 'does not report its vote in a promise', {
    file: 'paxos/single-decree/single-decree-paxos.ts',
    from: "to: from, type: 'promise', ballot, vote: acceptor.vote }",
    to: "to: from, type: 'promise', ballot, vote: undefined }",
  }),
  inPaxos('promise-before-save', 'sends a promise before it is durable (Paxos Made Simple §2.5)', {
    file: 'paxos/single-decree/single-decree-paxos.ts',
    from: "this.#sendWhenSaved({ from: this.id, to: from, type: 'promise'",
    to: "this.#send.push({ from: this.id, to: from, type: 'promise'",
  }),
  inPaxos('vote-before-save', 'sends a vote before it is durable', {
    file: 'paxos/single-decree/single-decree-paxos.ts',
    from: "this.#sendWhenSaved({ from: this.id, to: from, type: 'accepted'",
    to: "this.#send.push({ from: this.id, to: from, type: 'accepted'",
  }),
  inPaxos('ballot-reused', 'uses the first ballot again after a restart', {
    file: 'paxos/single-decree/single-decree-paxos.ts',
    from: 'Math.max(this.#highestSeenBallot, acceptor.promised, proposer.ballot)',
    to: 'proposer.ballot',
  }),
  inPaxos('votes-added-up', 'counts votes of different ballots together', {
    file: 'paxos/single-decree/learner.ts',
    from: 'if (ballot !== this.#counted?.ballot) return undefined;',
    to: 'if (this.#counted === undefined) return undefined;',
  }),
  inPaxos('stale-promise', 'counts a promise for an earlier ballot', {
    file: 'paxos/single-decree/proposer.ts',
    from: "if (this.phase !== 'prepare' || ballot !== this.ballot) return 'open';",
    to: "if (this.phase !== 'prepare') return 'open';",
  }),
  inPaxos('vote-below-promise', 'votes in a ballot below the one that it promised', {
    file: 'paxos/single-decree/acceptor.ts',
    from: 'accept(ballot: Term, value: Uint8Array): boolean {\n    if (ballot < this.promised) return false;\n    this.promised = ballot;',
    to: 'accept(ballot: Term, value: Uint8Array): boolean {',
  }),
  inPaxos(
    'disjoint-quorums',
    'uses quorums that do not intersect (Flexible Paxos §3)',
    {
      file: 'paxos/quorum-system.ts',
      from: 'const needed = majority(voters.length);',
      to: 'const needed = Math.floor(voters.length / 2);',
    },
    {
      file: 'paxos/quorum-system.ts',
      from: 'demandIntersection(voters, shapes.phase1, shapes.phase2);',
      to: '',
    },
  ),
].map((bug) => ({ ...bug, budget: budgets[bug.name] }));
