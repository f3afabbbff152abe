/**
 * Checks weighted quorums for intersection: two disjoint quorums exist if some set of nodes has at least the weight
 * that phase 1 needs and the remaining nodes have enough weight for phase 2. It is not enough to compare the sum of
 * both thresholds with the total, because nodes cannot be split: some sums of weights are impossible.
 */

/**
 * Finds two disjoint sets of positions, the first with the weight that phase 1 needs and the second with the weight
 * that phase 2 needs.
 *
 * @returns The two sets, or `undefined` if all such sets intersect.
 */
export function disjointByWeight(
  weights: readonly number[],
  phase1: number,
  phase2: number,
): readonly [readonly number[], readonly number[]] | undefined {
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const most = total - phase2;
  if (phase1 > most) return undefined;
  const lastOf = lastPositions(weights, most);
  for (let sum = phase1; sum <= most; sum++) {
    if (lastOf[sum] === undefined || lastOf[sum] === unreachable) continue;
    const left = positionsWith(sum, weights, lastOf);
    const chosen = new Set(left);
    const right = weights.flatMap((weight, position) =>
      chosen.has(position) || weight === 0 ? [] : [position],
    );
    return [left, right];
  }
  return undefined;
}

const unreachable = -1;

/**
 * Solves the subset-sum problem by adding the positions in ascending order. Returns, for each reachable sum of weights,
 * the position whose addition first produced that sum.
 */
function lastPositions(weights: readonly number[], most: number): Int16Array {
  const lastOf = new Int16Array(most + 1).fill(unreachable);
  const nothing = weights.length;
  lastOf[0] = nothing;
  for (const [position, weight] of weights.entries()) {
    if (weight === 0) continue;
    for (let sum = most; sum >= weight; sum--) {
      if (lastOf[sum] === unreachable && lastOf[sum - weight] !== unreachable) lastOf[sum] = position;
    }
  }
  return lastOf;
}

/**
 * Returns the positions whose weights make up a sum. Removing the last position leaves a sum that was reached with
 * earlier positions only.
 */
function positionsWith(sum: number, weights: readonly number[], lastOf: Int16Array): readonly number[] {
  const positions: number[] = [];
  for (let rest = sum; rest > 0; ) {
    const position = lastOf[rest] ?? 0;
    positions.push(position);
    rest -= weights[position] ?? 0;
  }
  return positions.reverse();
}
