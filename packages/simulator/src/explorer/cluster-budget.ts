/** The limits of a cluster exploration, and the encoding of the remaining budget in a state. */
import { InvalidArgumentError } from '@synod/core';

/** Limits of an exploration. Everything that is possible within them is explored. */
export interface ClusterBudget {
  /** Number of nodes, at most 7. Default 3. */
  readonly nodes?: number;
  /** Number of commands that clients propose to leaders. Default 2. */
  readonly commands?: number;
  /** Number of election timeouts that expire, over all nodes. Default 1. */
  readonly campaigns?: number;
  /** Number of crashes with restart, over all nodes. Default 0. */
  readonly crashes?: number;
  /** Number of messages that are delivered twice. Default 0. */
  readonly duplicates?: number;
  /** Number of heartbeat rounds, over all leaders. Default 0. */
  readonly heartbeats?: number;
  /**
   * Number of messages that may be lost while later messages on the same link are delivered. Applies only if `network`
   * is `links`: in an unordered network any message can be delayed forever without using up this budget. Default 0.
   */
  readonly drops?: number;
  /**
   * `unordered`: a message can be delivered at any time after it was sent, or never. `links`: messages from one node
   * to another are delivered in order or lost, and a crash of the receiver loses those in flight. Default `unordered`.
   */
  readonly network?: 'unordered' | 'links';
  /**
   * `atOnce`: writes are durable immediately. `later`: a write takes time, and a crash can happen before it is
   * complete. Default `later`.
   */
  readonly saves?: 'atOnce' | 'later';
}

/** Offsets of the remaining budget counters within a state. The counters follow the node states. */
export const budgetOffsets = {
  commands: 0,
  campaigns: 1,
  crashes: 2,
  duplicates: 3,
  heartbeats: 4,
  drops: 5,
} as const;
export const budgetLength = 6;

/**
 * Adds the defaults to a budget.
 *
 * @throws InvalidArgumentError naming the first number that is out of range.
 */
export function withDefaults(budget: ClusterBudget): Required<ClusterBudget> {
  const complete = {
    nodes: 3,
    commands: 2,
    campaigns: 1,
    crashes: 0,
    duplicates: 0,
    heartbeats: 0,
    drops: 0,
    network: 'unordered',
    saves: 'later',
    ...budget,
  } as const;
  for (const [name, value] of Object.entries(complete)) {
    if (typeof value !== 'number') continue;
    const [least, most] = name === 'nodes' ? [1, 7] : [0, 255];
    if (!Number.isSafeInteger(value) || value < least || value > most) {
      throw new InvalidArgumentError(`${name} is ${value}: it must be an integer from ${least} to ${most}`);
    }
  }
  return complete;
}
