/** Random choices beyond integers: one of several items, and exponentially distributed times. */
import { naturalLogarithm, type Random } from '@synod/core';

/**
 * Returns one of several items, each with the same probability.
 *
 * @param random - Source of randomness.
 * @param items - At least one item.
 */
export function pick<Item>(random: Random, items: readonly Item[]): Item {
  const item = items[random.integer(0, items.length)];
  if (item === undefined) throw new RangeError('pick() needs at least one item');
  return item;
}

/** Draws an exponentially distributed time with the given mean. */
export function exponential(random: Random, mean: number): number {
  return -naturalLogarithm(1 - random.float()) * mean;
}
