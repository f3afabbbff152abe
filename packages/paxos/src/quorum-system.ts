/**
 * Quorums of the two phases of Paxos. Safety requires only that every phase-1 quorum intersects every phase-2 quorum;
 * two quorums of the same phase need no common node (Howard, Malkhi, Spiegelman: Flexible Paxos, 2016, §3). So phase 2,
 * which runs for every value, can use small quorums, while phase 1, which runs only for a new proposer, uses large
 * ones.
 *
 * Every rule is reduced to a `QuorumShape` for each phase, so that votes can be counted without listing all quorums.
 */

import { InvalidArgumentError, majority, type NodeId, SynodError, type VoteResult } from '@synod/core';
import { parseArray, parseChoice, parseInteger, parseKnown, parseObject } from '@synod/core/toolkit';
import { disjointByWeight, type QuorumShape, reached, voteResult } from './quorum-shape.js';

/** A rule that defines the quorums of a group. */
export type QuorumRule =
  /** More than half of the voters in both phases, as in classic Paxos. */
  | { readonly type: 'majority' }
  /**
   * Any set of `phase1` voters is a phase-1 quorum, and any set of `phase2` voters is a phase-2 quorum. Each size is
   * between 1 and the number of voters, and their sum is greater than the number of voters.
   */
  | { readonly type: 'sizes'; readonly phase1: number; readonly phase2: number }
  /**
   * A quorum is any set of voters whose weights sum to at least the threshold of the phase. Voters that are not listed
   * in `weights` have weight 1; voters with weight 0 never contribute to a quorum. The sum of all weights is at most
   * {@link weightMax}.
   */
  | {
      readonly type: 'weighted';
      readonly weights: Readonly<Record<NodeId, number>>;
      readonly phase1: number;
      readonly phase2: number;
    }
  /**
   * Each voter belongs to one row. A phase-2 quorum contains all nodes of one row; a phase-1 quorum contains one node
   * of each row. For example, each column is a phase-1 quorum (Flexible Paxos §5.3).
   */
  | { readonly type: 'grid'; readonly rows: readonly (readonly NodeId[])[] };

const ruleTypes = ['majority', 'sizes', 'weighted', 'grid'] as const;
const ruleFields = {
  majority: [],
  sizes: ['phase1', 'phase2'],
  weighted: ['weights', 'phase1', 'phase2'],
  grid: ['rows'],
};

/** Maximum sum of the weights of a group. */
export const weightMax = 100_000;

/** Thrown when a phase-1 quorum and a phase-2 quorum can be disjoint, so that two different values could be chosen. */
export class DisjointQuorumsError extends SynodError {
  /** A phase-1 quorum. */
  readonly phase1: readonly NodeId[];
  /** A phase-2 quorum that is disjoint from it. */
  readonly phase2: readonly NodeId[];

  /**
   * @param phase1 - A phase-1 quorum.
   * @param phase2 - A phase-2 quorum that is disjoint from it.
   */
  constructor(phase1: readonly NodeId[], phase2: readonly NodeId[]) {
    super({
      code: 'DISJOINT_QUORUMS',
      message:
        `phase-1 quorum {${phase1.join(', ')}} and phase-2 quorum {${phase2.join(', ')}} do not intersect: ` +
        'require more nodes in one of the phases, so that any two quorums intersect',
    });
    this.phase1 = phase1;
    this.phase2 = phase2;
  }
}

/**
 * The quorums of one group. The constructor checks that every phase-1 quorum intersects every phase-2 quorum.
 *
 * @example Five nodes that commit with two acknowledgements, so that slow nodes do not delay commits.
 * ```ts
 * const quorums = new QuorumSystem(['a', 'b', 'c', 'd', 'e'], { type: 'sizes', phase1: 4, phase2: 2 });
 * quorums.isPhase2Quorum(new Set(['b', 'e'])); // true
 * quorums.phase1((id) => (id === 'a' ? true : undefined)); // 'pending'
 * ```
 */
export class QuorumSystem {
  /** Ids of the voters. */
  readonly voters: readonly NodeId[];
  readonly #positions: ReadonlyMap<NodeId, number>;
  readonly #phase1: QuorumShape;
  readonly #phase2: QuorumShape;

  /**
   * @param voters - Ids of the voters: at least one, without duplicates.
   * @param rule - The quorum rule. Default: majorities.
   * @throws InvalidArgumentError when the rule contains a node that is not a voter, contains a node twice, or allows no
   *   quorum for a phase.
   * @throws {@link DisjointQuorumsError} when two quorums of different phases are disjoint.
   */
  constructor(voters: readonly NodeId[], rule: QuorumRule = { type: 'majority' }) {
    if (parseArray(voters, 'voters').length === 0)
      throw new InvalidArgumentError('there are no voters: at least one is required');
    this.voters = [...voters];
    this.#positions = positionsOf(voters, 'the voters');
    const shapes = shapesOf(rule, voters, this.#positions);
    this.#phase1 = shapes.phase1;
    this.#phase2 = shapes.phase2;
    demandIntersection(voters, shapes.phase1, shapes.phase2);
  }

  /**
   * Counts promises.
   *
   * @param answerOf - Returns a node's answer: `true` for promised, `false` for refused, `undefined` for none yet.
   * @returns `won` when a phase-1 quorum has promised, `lost` when this is no longer possible, otherwise `pending`.
   */
  phase1(answerOf: (id: NodeId) => boolean | undefined): VoteResult {
    return voteResult(this.#phase1, this.voters, answerOf);
  }

  /**
   * Counts votes.
   *
   * @param answerOf - Returns a node's answer: `true` for accepted, `false` for refused, `undefined` for none yet.
   * @returns `won` when a phase-2 quorum has accepted, `lost` when this is no longer possible, otherwise `pending`.
   */
  phase2(answerOf: (id: NodeId) => boolean | undefined): VoteResult {
    return voteResult(this.#phase2, this.voters, answerOf);
  }

  /**
   * Returns whether a set of nodes contains a phase-1 quorum.
   *
   * @param nodes - Any nodes; nodes that are not voters do not count.
   */
  isPhase1Quorum(nodes: { has(id: NodeId): boolean }): boolean {
    return this.phase1((id) => nodes.has(id)) === 'won';
  }

  /**
   * Returns whether a set of nodes contains a phase-2 quorum.
   *
   * @param nodes - Any nodes; nodes that are not voters do not count.
   */
  isPhase2Quorum(nodes: { has(id: NodeId): boolean }): boolean {
    return this.phase2((id) => nodes.has(id)) === 'won';
  }

  /**
   * Returns the highest value that all nodes of some phase-2 quorum have reached. For example, if each value is the
   * slot up to which a node has accepted everything, all slots up to the result are chosen.
   *
   * @param progressOf - Returns the value that a node has reached; 0 when unknown.
   */
  reachedByPhase2(progressOf: (id: NodeId) => number): number {
    return reached(this.#phase2, this.voters, progressOf);
  }

  /** Returns whether a node is a voter. */
  isVoter(id: NodeId): boolean {
    return this.#positions.has(id);
  }
}

/** Returns a rule that shares no object with the given one, which must be valid. */
export function copyRule(rule: QuorumRule = { type: 'majority' }): QuorumRule {
  if (rule.type === 'grid') return { ...rule, rows: rule.rows.map((row) => [...row]) };
  return rule.type === 'weighted' ? { ...rule, weights: { ...rule.weights } } : { ...rule };
}

type Positions = ReadonlyMap<NodeId, number>;

interface Shapes {
  readonly phase1: QuorumShape;
  readonly phase2: QuorumShape;
}

function positionsOf(ids: readonly NodeId[], where: string): Positions {
  const positions = new Map<NodeId, number>();
  for (const [position, id] of ids.entries()) {
    if (positions.has(id)) throw new InvalidArgumentError(`node ${id} occurs twice in ${where}`);
    positions.set(id, position);
  }
  return positions;
}

function shapesOf(rule: QuorumRule, voters: readonly NodeId[], positions: Positions): Shapes {
  const type = parseChoice(parseObject(rule, 'quorums').type, 'quorums.type', ruleTypes);
  parseKnown(rule, 'quorums', ['type', ...ruleFields[type]]);
  const equalWeights = voters.map(() => 1);
  switch (rule.type) {
    case 'majority': {
      const needed = majority(voters.length);
      return thresholds(equalWeights, needed, needed, 'a majority');
    }
    case 'sizes':
      return thresholds(equalWeights, rule.phase1, rule.phase2, 'size of a quorum');
    case 'weighted':
      return thresholds(
        weightsOf(rule.weights, voters, positions),
        rule.phase1,
        rule.phase2,
        'weight of a quorum',
      );
    case 'grid': {
      const sets = gridOf(rule.rows, voters, positions);
      return { phase1: { type: 'oneOfEach', sets }, phase2: { type: 'allOfOne', sets } };
    }
  }
}

function thresholds(weights: readonly number[], phase1: number, phase2: number, what: string): Shapes {
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  parseInteger(phase1, `phase-1 ${what}`, 1, total);
  parseInteger(phase2, `phase-2 ${what}`, 1, total);
  return {
    phase1: { type: 'weight', weights, needed: phase1, total },
    phase2: { type: 'weight', weights, needed: phase2, total },
  };
}

function weightsOf(
  weights: Readonly<Record<NodeId, number>>,
  voters: readonly NodeId[],
  positions: Positions,
): readonly number[] {
  const given = new Map(Object.entries(weights));
  for (const [id, weight] of given) {
    if (!positions.has(id)) throw new InvalidArgumentError(`node ${id} has a weight but is not a voter`);
    parseInteger(weight, `weight of node ${id}`, 0, weightMax);
  }
  const all = voters.map((id) => given.get(id) ?? 1);
  parseInteger(
    all.reduce((sum, weight) => sum + weight, 0),
    'sum of the weights',
    1,
    weightMax,
  );
  return all;
}

function gridOf(
  rows: readonly (readonly NodeId[])[],
  voters: readonly NodeId[],
  positions: Positions,
): readonly (readonly number[])[] {
  const placed = positionsOf(rows.flat(), 'the rows of the grid');
  const missing = voters.find((id) => !placed.has(id));
  if (missing !== undefined) throw new InvalidArgumentError(`voter ${missing} is in no row of the grid`);
  return rows.map((row) => {
    if (row.length === 0)
      throw new InvalidArgumentError('a row of the grid is empty: at least one node is required');
    return row.map((id) => {
      const position = positions.get(id);
      if (position === undefined)
        throw new InvalidArgumentError(`node ${id} of a row of the grid is not a voter`);
      return position;
    });
  });
}

/**
 * Throws if two quorums of different phases are disjoint. Grid quorums always intersect: a phase-2 quorum is a whole
 * row, and a phase-1 quorum contains a node of every row.
 */
function demandIntersection(voters: readonly NodeId[], phase1: QuorumShape, phase2: QuorumShape): void {
  if (phase1.type !== 'weight' || phase2.type !== 'weight') return;
  const apart = disjointByWeight(phase1.weights, phase1.needed, phase2.needed);
  if (apart === undefined) return;
  const named = (positions: readonly number[]) => positions.map((position) => voters[position] ?? '');
  throw new DisjointQuorumsError(named(apart[0]), named(apart[1]));
}
