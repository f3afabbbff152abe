/**
 * Counts the errors that each checksum misses: all errors of up to three bits in a short block, and random corruption
 * of many longer blocks.
 */
import { Random } from '@synod/core';
import { damages, drawBlock, flip, randomBytes } from './damage.js';
import { type WatchedChecksum, watchedChecksums } from './watched-checksums.js';

/** Results for one kind of corruption. Checksums are in the order of `watchedChecksums`. */
export interface Misses {
  /** The kind of corruption. */
  readonly damage: string;
  /** Number of corrupted blocks. */
  readonly happened: number;
  /** For each checksum, the number of corrupted blocks that it did not detect. */
  readonly missed: readonly number[];
}

/**
 * Tests every combination of one, two and three flipped bits in one block.
 *
 * @param blockBytes - Length of the block.
 * @param seed - Seed of its bytes.
 */
export function missesOfEveryLightError(blockBytes: number, seed: number): Misses[] {
  const block = randomBytes(blockBytes, new Random(seed));
  const counts = [1, 2, 3].map((bits) => ({ bits, happened: 0, missed: watchedChecksums.map(() => 0) }));
  const whole = watchedChecksums.map(({ checkOf }) => checkOf(block));
  const damaged = block.slice();
  const visit = (from: number, depth: number) => {
    const count = counts[depth];
    if (count === undefined) return;
    for (let bit = from; bit < blockBytes * 8; bit++) {
      flip(damaged, bit);
      count.happened += 1;
      tally(count.missed, watchedChecksums, whole, damaged);
      visit(bit + 1, depth + 1);
      flip(damaged, bit);
    }
  };
  visit(0, 0);
  return counts.map(({ bits, happened, missed }) => ({
    damage: bits === 1 ? 'every error of 1 bit' : `every error of ${bits} bits`,
    happened,
    missed,
  }));
}

/**
 * Tests random corruption, with a new block for each trial.
 *
 * @param blockBytes - Length of the blocks.
 * @param trials - Number of blocks for each kind of corruption.
 * @param seed - Seed of the blocks and the corruption.
 */
export function missesOfDrawnDamage(blockBytes: number, trials: number, seed: number): Misses[] {
  const random = new Random(seed);
  const counts = damages.map(() => ({ happened: 0, missed: watchedChecksums.map(() => 0) }));
  for (let trial = 0; trial < trials; trial++) {
    const block = drawBlock(blockBytes, random);
    const whole = watchedChecksums.map(({ checkOf }) => checkOf(block));
    for (const [place, { apply }] of damages.entries()) {
      const count = counts[place];
      const damaged = apply(block, random);
      if (count === undefined || damaged === undefined) continue;
      count.happened += 1;
      tally(count.missed, watchedChecksums, whole, damaged);
    }
  }
  return counts.map((count, place) => ({ damage: damages[place]?.name ?? '', ...count }));
}

function tally(
  missed: number[],
  checksums: readonly WatchedChecksum[],
  whole: readonly (number | bigint)[],
  damaged: Uint8Array,
): void {
  for (const [place, { checkOf }] of checksums.entries()) {
    if (checkOf(damaged) === whole[place]) missed[place] = (missed[place] ?? 0) + 1;
  }
}
