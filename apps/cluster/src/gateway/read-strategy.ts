/** Balancing strategies for reads, by the names that the command line and the dashboard use. */
import {
  LeastRequest,
  Maglev,
  PeakEwma,
  PowerOfChoices,
  RingHash,
  RoundRobin,
  SmoothWeightedRoundRobin,
  type Strategy,
} from '@synod/balancer';
import { InvalidArgumentError, type Random } from '@synod/core';

/** Names of all strategies. */
export const readStrategies = [
  'round-robin',
  'smooth-weighted-round-robin',
  'least-request',
  'power-of-two-choices',
  'peak-ewma',
  'ring-hash',
  'maglev',
] as const;

/** Name of a balancing strategy. */
export type ReadStrategy = (typeof readStrategies)[number];

/**
 * Maximum load of a node relative to the average, so that popular keys do not overload their node (Mirrokni, Thorup and
 * Zadimoghaddam, 2016).
 */
const loadFactor = 1.25;

/**
 * Creates a strategy.
 *
 * @param name - Name of the strategy.
 * @param random - Source of randomness.
 */
export function createStrategy(name: ReadStrategy, random: Random): Strategy {
  switch (name) {
    case 'round-robin':
      return new RoundRobin({ random });
    case 'smooth-weighted-round-robin':
      return new SmoothWeightedRoundRobin({ random });
    case 'least-request':
      return new LeastRequest({ random });
    case 'power-of-two-choices':
      return new PowerOfChoices({ random });
    case 'peak-ewma':
      return new PeakEwma({ random });
    case 'ring-hash':
      return new RingHash({ random, loadFactor });
    case 'maglev':
      return new Maglev({ random, loadFactor });
  }
}

/**
 * Parses the name of a strategy.
 *
 * @param text - The name.
 * @param option - Name of the option, for error messages.
 * @throws {@link InvalidArgumentError} when there is no strategy with this name.
 */
export function parseStrategy(text: string, option = '--strategy'): ReadStrategy {
  const strategy = readStrategies.find((name) => name === text);
  if (strategy !== undefined) return strategy;
  throw new InvalidArgumentError(`${option} is ${JSON.stringify(text)}: it must be ${strategyNames()}`);
}

/** Returns the names of all strategies as text for people. */
export function strategyNames(): string {
  return `${readStrategies.slice(0, -1).join(', ')} or ${readStrategies.at(-1)}`;
}
