/**
 * The script of a simulation of deploys: the initial cluster, the operator's rounds, and the faults during them. A
 * deploy restarts the nodes one by one with a new list of voters (`peers`).
 */
import { Random } from '@synod/core';
import { parseArray, parseChoice, parseInteger, parseKnown, parseString } from '@synod/core/toolkit';
import { pick } from '@synod/testing/simulation';

/** Faults that can happen while a list is deployed. */
export const deployFaultKinds = ['kill', 'powerLoss', 'partition', 'pause'] as const;

/** A kind of fault during a deploy. */
export type DeployFaultKind = (typeof deployFaultKinds)[number];

/** What the operator does in one round. Each round ends without faults, and with a recovered cluster. */
export type DeployRoundKind =
  /** Deploys a new list to all nodes. */
  | 'deploy'
  /** Like `deploy`, but one of the nodes being removed keeps running with the old list. Needs at least three voters. */
  | 'stale'
  /** Like `deploy`, but the nodes being removed are stopped instead of restarted, which may stop a majority. */
  | 'hasty'
  /** Deploys a new list to some or all nodes, and then the old one to all. */
  | 'rollback'
  /** Deploys a new list to some nodes, and then a third one to all. */
  | 'correction'
  /** Removes a voter with `members.remove`, and restarts the nodes with their unchanged list. Needs two voters. */
  | 'manual'
  /** Starts a voter on an empty disk for a while. */
  | 'wipe'
  /**
   * Changes the members through the API instead, and wipes disks meanwhile. It must be the last round, because it may
   * leave ids that no disk can use any more.
   */
  | 'lostDisks'
  /**
   * Gives a minority of the voters a wrong state, and then tries to remove or demote all the others. It must be the last
   * round, because it may leave learners.
   */
  | 'divergence';

const roundKinds: readonly [DeployRoundKind, ...DeployRoundKind[]] = [
  'deploy',
  'stale',
  'hasty',
  'rollback',
  'correction',
  'manual',
  'wipe',
];

/** Everything that determines a run of {@link runDeploys}. */
export interface DeployScript {
  /** Seed of the machines, the network and the clients. */
  readonly seed: number;
  /** Number of founding members, 1 to 5. */
  readonly nodes: number;
  /** The rounds. The `seed` of a round determines its lists, the order of its restarts and its faults. */
  readonly rounds: readonly { readonly kind: DeployRoundKind; readonly seed: number }[];
  /** The kinds of faults that are injected. */
  readonly faults: readonly DeployFaultKind[];
}

/** Generates a random script from a seed. Values in `options` replace the random choices. */
export function drawDeployScript(
  seed: number,
  options: {
    readonly nodes?: number | undefined;
    readonly faults?: readonly DeployFaultKind[] | undefined;
  } = {},
): DeployScript {
  parseKnown(options, 'options', ['nodes', 'faults']);
  const random = new Random(seed).fork('deploys');
  const nodes = pick(random, [1, 1, 1, 2, 3, 3, 3, 5]);
  const drawRound = () => ({ kind: pick(random, roundKinds), seed: random.uint32() });
  const rounds = Array.from({ length: random.integer(2, 4) }, drawRound);
  const faults = deployFaultKinds.filter(() => random.chance(0.7));
  // Earlier rounds use up the nodes that have never met the others, so at most one comes before `lostDisks`.
  if (random.chance(0.4))
    rounds.splice(pick(random, [0, 0, 1]), rounds.length, { kind: 'lostDisks', seed: random.uint32() });
  else if (random.chance(0.3)) rounds.splice(-1, 1, { kind: 'divergence', seed: random.uint32() });
  return { seed, nodes: options.nodes ?? nodes, rounds, faults: options.faults ?? faults };
}

/**
 * Parses a script that was written as JSON.
 *
 * @throws InvalidArgumentError naming the invalid field.
 */
export function parseDeployScript(json: string): DeployScript {
  const script = JSON.parse(parseString(json, 'json')) as DeployScript;
  const { seed, nodes, rounds, faults } = parseKnown(script, 'script', ['seed', 'nodes', 'rounds', 'faults']);
  return {
    seed: parseInteger(seed, 'seed', 0),
    nodes: parseInteger(nodes, 'nodes', 1, 5),
    rounds: parseArray(rounds, 'rounds').map((round) => ({
      kind: parseChoice(round.kind, 'the kind of a round', [...roundKinds, 'lostDisks', 'divergence']),
      seed: parseInteger(round.seed, 'the seed of a round', 0),
    })),
    faults: parseArray(faults, 'faults').map((kind) => parseChoice(kind, 'a fault', deployFaultKinds)),
  };
}
