/** Random choices beyond integers: one of several items, exponentially distributed times, and membership changes. */

import type { NodeId, Random } from '@synod/core';
import { naturalLogarithm, parseArray, parseObject } from '@synod/core/toolkit';
import type { MembershipPlan } from './scripts/script.js';

/**
 * Returns one of several items, each with the same probability.
 *
 * @param items - At least one item.
 */
export function pick<Item>(random: Random, items: readonly Item[]): Item {
  parseObject(random, 'random');
  parseArray(items, 'items');
  const item = items[random.integer(0, items.length)];
  if (item === undefined) throw new RangeError('pick() needs at least one item');
  return item;
}

/**
 * Draws an exponentially distributed time with the given mean.
 *
 * @internal
 */
export function exponential(random: Random, mean: number): number {
  parseObject(random, 'random');
  return -naturalLogarithm(1 - random.float()) * mean;
}

/** The nodes that faults can refer to. */
export interface NodesOfScript {
  readonly founders: readonly NodeId[];
  readonly all: readonly NodeId[];
}

const second = 1_000_000;

/**
 * Draws a membership change for the simulated operators, and what happens to removed nodes. Most add or remove one node,
 * some change several nodes at once, and some are invalid.
 *
 * @param random - A random stream that nothing else uses.
 * @param ids - All nodes.
 */
export function drawPlan(random: Random, ids: NodesOfScript): MembershipPlan {
  const plan = drawMembers(random, ids);
  if (plan.leave.length === 0 || random.chance(0.4)) return plan;
  return {
    ...plan,
    stopUs: random.chance(0.4) ? pick(random, [second / 5, 4 * second, 1_000 * second]) : undefined,
    // With the shortest delay, the node is usually added back in the same term in which it was removed.
    backAfterUs: random.chance(0.5) ? pick(random, [1_000, 100_000, second, 8 * second]) : undefined,
  };
}

function drawMembers(random: Random, { founders, all }: NodesOfScript): MembershipPlan {
  const one = pick(random, all);
  const other = pick(random, all);
  const admitLagging = random.chance(0.4);
  const nothing = { voters: [], learners: [], leave: [], admitLagging };
  switch (random.integer(0, 12)) {
    case 0:
    case 1:
      return { ...nothing, voters: [one] };
    case 2:
    case 3:
      return { ...nothing, leave: [one] };
    case 4:
      return { ...nothing, learners: [one] };
    case 5:
      return { ...nothing, voters: [one], leave: [other] };
    case 6:
      return { ...nothing, voters: all.filter(() => random.chance(0.6)), leave: all, admitLagging: true };
    case 7:
      return { ...nothing, voters: [one], learners: all.filter((id) => id !== one && random.chance(0.4)) };
    case 8:
      return { ...nothing, leave: ['leader'] };
    case 9:
      return { ...nothing, voters: [one], learners: ['leader'] };
    case 10:
      return { ...nothing, voters: [one], flaw: pick(random, ['taken ordinal', 'outgoing voters'] as const) };
    default:
      return { ...nothing, voters: founders, leave: all };
  }
}
