import { describe, expect, it } from 'vitest';
import { InvalidArgumentError } from './errors.js';
import { naturalLogarithm, Random } from './random.js';

function draw(random: Random, count: number): number[] {
  return Array.from({ length: count }, () => random.uint32());
}

describe('Random', () => {
  it('returns the same numbers in every release, because recorded runs depend on them', () => {
    expect(draw(new Random(0), 4)).toEqual([3809008728, 1133695204, 53579671, 2891528803]);
    expect(draw(new Random(42), 4)).toEqual([2837322924, 544945897, 479756282, 3500138142]);
    expect(draw(new Random('n1'), 4)).toEqual([974520097, 1730451058, 509143687, 3486877707]);
    expect(draw(new Random(42).fork('network'), 4)).toEqual([2365836487, 2815864135, 437363518, 216487199]);
  });

  it('gives the same sequence for the same seed and a different one for another seed', () => {
    const streams = new Set(
      [0, 1, 2, 2 ** 32, 2 ** 53 - 1, '', '0', 'a'].map((seed) => draw(new Random(seed), 4).join()),
    );
    expect(streams.size).toBe(8);
    expect(draw(new Random('x'), 100)).toEqual(draw(new Random('x'), 100));
  });

  it('forks generators that neither affect their parent nor depend on each other', () => {
    const parent = new Random(7);
    const network = parent.fork('network');
    draw(network, 1000);
    const disk = parent.fork('disk');
    expect(draw(parent, 10)).toEqual(draw(new Random(7), 10));
    expect(draw(disk, 10)).toEqual(draw(new Random(7).fork('disk'), 10));
    expect(draw(new Random(7).fork('network'), 10)).not.toEqual(draw(new Random(7).fork('disk'), 10));
  });

  it("forks depend on the parent's position in its sequence", () => {
    const parent = new Random(7);
    const before = parent.fork('x');
    parent.uint32();
    expect(draw(parent.fork('x'), 4)).not.toEqual(draw(before, 4));
  });

  it('is copied together with its position in the sequence', () => {
    const random = new Random(1);
    draw(random, 5);
    const copy = random.clone();
    expect(copy.state()).toEqual(random.state());
    expect(draw(copy, 5)).toEqual(draw(random, 5));
  });

  it('returns integers from the whole range, including the first and excluding the last, evenly distributed', () => {
    const random = new Random(3);
    const counts = new Array<number>(5).fill(0);
    for (let round = 0; round < 50_000; round++) {
      const value = random.integer(10, 15);
      counts[value - 10] = (counts[value - 10] ?? 0) + 1;
    }
    expect(counts.length).toBe(5);
    for (const count of counts) expect(Math.abs(count - 10_000)).toBeLessThan(500);
  });

  it('returns numbers from 0 up to but excluding 1; chances of 0 and 1 are exact', () => {
    const random = new Random(5);
    for (let round = 0; round < 10_000; round++) {
      const value = random.float();
      expect(value >= 0 && value < 1).toBe(true);
    }
    expect(Array.from({ length: 100 }, () => random.chance(0)).includes(true)).toBe(false);
    expect(Array.from({ length: 100 }, () => random.chance(1)).includes(false)).toBe(false);
  });

  it('throws for seeds that are not integers from 0, and for empty ranges', () => {
    for (const seed of [-1, 0.5, Number.NaN, 2 ** 53])
      expect(() => new Random(seed)).toThrow(InvalidArgumentError);
    expect(() => new Random(1).integer(3, 3)).toThrow(InvalidArgumentError);
  });
});

/** Returns the bits of a number as text. */
function bitsOf(value: number): string {
  const view = new DataView(new ArrayBuffer(8));
  view.setFloat64(0, value);
  return view.getBigUint64(0).toString(16);
}

describe('the portable logarithm', () => {
  it('is as accurate as Math.log', () => {
    const random = new Random('logarithms');
    for (let draw = 0; draw < 20_000; draw++) {
      const value = 1 - random.float();
      const expected = Math.log(value);
      expect(Math.abs(naturalLogarithm(value) - expected)).toBeLessThanOrEqual(
        4e-16 * Math.max(1, -expected),
      );
    }
  });

  it('has identical bits on every JavaScript engine', () => {
    const values = [1, 0.5, 0.1, 1e-9, 2 ** -53, 0.7, 0.999999, 1000];
    expect(values.map((value) => bitsOf(naturalLogarithm(value)))).toMatchInlineSnapshot(`
      [
        "0",
        "bfe62e42fefa39ef",
        "c0026bb1bbb55515",
        "c034b927f32bffb8",
        "c0425e4f7b2737fa",
        "bfd6d3c324e13f50",
        "beb0c6f82d74d230",
        "401ba18a998fffa0",
      ]
    `);
  });
});
