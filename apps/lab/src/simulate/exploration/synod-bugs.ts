/** Planted bugs for single-decree Paxos. Each has an exploration budget that is large enough to find the bug. */
import type { SourceChange } from '../bugs/planted-bug.js';
import type { SynodBudget } from './synod-model.js';

/** A planted bug and the budget to find it with. */
export interface SynodBug {
  /** Name of the bug. */
  readonly name: string;
  /** What the bug does. */
  readonly about: string;
  /** The changes that plant the bug. */
  readonly changes: readonly SourceChange[];
  /** Differences from the default budget. */
  readonly budget: Partial<SynodBudget>;
}

function change(file: string, from: string, to: string): SourceChange {
  return { file: `paxos/${file}`, from, to };
}

/** All planted bugs that the explorer must find. */
export const synodBugs: readonly SynodBug[] = [
  {
    name: 'own-value',
    about: 'proposes its own value although votes were reported (Paxos Made Simple §2.2, P2c)',
    changes: [
      change(
        'synod/proposer.ts',
        'this.#highestVote()?.value ?? this.value',
        'this.value ?? this.#highestVote()?.value',
      ),
    ],
    budget: {},
  },
  {
    name: 'lowest-vote',
    about: 'adopts the value of the lowest reported ballot instead of the highest',
    changes: [
      change(
        'synod/proposer.ts',
        'vote.ballot > (highest?.ballot ?? 0)',
        'vote.ballot < (highest?.ballot ?? Number.POSITIVE_INFINITY)',
      ),
    ],
    budget: { retries: 1 },
  },
  {
    name: 'vote-not-reported',
    about: 'does not report its vote in a promise',
    changes: [
      change(
        'synod/synod-node.ts',
        "to: from, type: 'promise', ballot, vote: acceptor.vote }",
        "to: from, type: 'promise', ballot, vote: undefined }",
      ),
    ],
    budget: {},
  },
  {
    name: 'promise-before-save',
    about: 'sends a promise before it is durable (Paxos Made Simple §2.5)',
    changes: [
      change(
        'synod/synod-node.ts',
        "this.#sendAfterSave.push({ from: this.id, to: from, type: 'promise'",
        "this.#sendNow.push({ from: this.id, to: from, type: 'promise'",
      ),
    ],
    budget: {},
  },
  {
    name: 'vote-before-save',
    about: 'sends a vote before it is durable',
    changes: [
      change(
        'synod/synod-node.ts',
        "this.#sendAfterSave.push({ from: this.id, to: from, type: 'accepted'",
        "this.#sendNow.push({ from: this.id, to: from, type: 'accepted'",
      ),
    ],
    budget: {},
  },
  {
    name: 'ballot-reused',
    about: 'uses the first ballot again after a restart',
    changes: [
      change(
        'synod/synod-node.ts',
        'Math.max(this.#highestSeenBallot, acceptor.promised, proposer.ballot)',
        'proposer.ballot',
      ),
    ],
    budget: { crashes: 1, retries: 1 },
  },
  {
    name: 'votes-added-up',
    about: 'counts votes of different ballots together',
    changes: [
      change(
        'synod/learner.ts',
        'if (ballot !== this.#counted?.ballot) return undefined;',
        'if (this.#counted === undefined) return undefined;',
      ),
    ],
    budget: { retries: 2, clients: 1, prunes: false },
  },
  {
    name: 'stale-promise',
    about: 'counts a promise for an earlier ballot',
    changes: [
      change(
        'synod/proposer.ts',
        "if (this.phase !== 'prepare' || ballot !== this.ballot) return 'open';",
        "if (this.phase !== 'prepare') return 'open';",
      ),
    ],
    budget: { retries: 1, prunes: false },
  },
  {
    name: 'vote-below-promise',
    about: 'votes in a ballot below the one that it promised',
    changes: [
      change(
        'synod/acceptor.ts',
        'accept(ballot: Term, value: Uint8Array): boolean {\n    if (ballot < this.promised) return false;\n    this.promised = ballot;',
        'accept(ballot: Term, value: Uint8Array): boolean {',
      ),
    ],
    budget: {},
  },
  {
    name: 'disjoint-quorums',
    about: 'uses quorums that do not intersect (Flexible Paxos §3)',
    changes: [
      change(
        'quorum-system.ts',
        'const needed = majority(voters.length);',
        'const needed = Math.floor(voters.length / 2);',
      ),
      change('quorum-system.ts', 'demandIntersection(voters, shapes.phase1, shapes.phase2);', ''),
    ],
    budget: {},
  },
];
