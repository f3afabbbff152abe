import { describe, expect, it } from 'vitest';
import { textOf } from '../key-range.js';
import { KeyTree } from './key-tree.js';

describe('key tree', () => {
  it('sorts keys byte-wise: a prefix comes before longer keys', () => {
    const tree = new KeyTree();
    const keys = [[255], [97, 0], [97], [0], [97, 97], [96, 255, 255]];
    for (const [at, key] of keys.entries()) tree.set(textOf(Uint8Array.from(key)), at);
    expect(entriesOf(tree).map((at) => keys[at])).toEqual([
      [0],
      [96, 255, 255],
      [97],
      [97, 0],
      [97, 97],
      [255],
    ]);
  });

  it('returns the replaced or removed entry, or undefined if the key did not exist', () => {
    const tree = new KeyTree();
    expect(tree.set('k', 1)).toBeUndefined();
    expect(tree.set('k', 2)).toBe(1);
    expect(tree.delete('j')).toBeUndefined();
    expect(tree.delete('k')).toBe(2);
    expect(tree.get('k')).toBeUndefined();
    expect(tree.size).toBe(0);
  });

  it('count returns the number of entries that visit returns', () => {
    const tree = new KeyTree();
    for (let number = 0; number < 10_000; number += 2) tree.set(keyText(number), number);
    for (const [first, end] of [
      [0, 10_000],
      [1, 2],
      [5000, 5001],
      [777, 8888],
      [9000, 100],
    ] as const) {
      const interval = { first: keyText(first), end: keyText(end) };
      let seen = 0;
      tree.visit(interval, () => ++seen > 0);
      expect(tree.count(interval)).toBe(seen);
      expect(seen).toBe(Math.max(0, Math.ceil(end / 2) - Math.ceil(first / 2)));
    }
    expect(tree.count({ first: keyText(9000), end: undefined })).toBe(500);
  });

  it('stops iterating when the visitor returns false', () => {
    const tree = new KeyTree();
    for (let number = 0; number < 1000; number++) tree.set(keyText(number), number);
    const seen: string[] = [];
    tree.visit({ first: keyText(500), end: undefined }, (key) => {
      seen.push(key);
      return seen.length < 3;
    });
    expect(seen).toEqual(['000500', '000501', '000502']);
  });

  it('stays shallow for keys inserted in ascending, descending and random order', () => {
    const count = 20_000;
    for (const place of [
      (number: number) => number,
      (number: number) => count - number,
      (number: number) => (number * 7919) % count,
    ]) {
      const tree = new KeyTree();
      for (let number = 0; number < count; number++) tree.set(keyText(place(number)), number);
      expect(tree.size).toBe(count);
      // A tree with five levels would have at least 2 * 16^4 keys.
      expect(tree.depth).toBeLessThanOrEqual(4);
    }
  });

  it('shrinks when keys are deleted, down to a single empty level', () => {
    const tree = new KeyTree();
    const count = 20_000;
    for (let number = 0; number < count; number++) tree.set(keyText(number), number);
    for (let number = 0; number < count; number++) {
      if (number % 100 !== 0) tree.delete(keyText(number));
    }
    expect(tree.size).toBe(200);
    expect(tree.depth).toBeLessThanOrEqual(2);
    expect(entriesOf(tree)).toEqual(Array.from({ length: 200 }, (_, n) => n * 100));
    for (let number = 0; number < count; number += 100) tree.delete(keyText(number));
    expect([tree.size, tree.depth]).toEqual([0, 1]);
  });

  it('shrinks when keys are deleted from either end', () => {
    const count = 20_000;
    for (const place of [(number: number) => number, (number: number) => count - 1 - number]) {
      const tree = new KeyTree();
      for (let number = 0; number < count; number++) tree.set(keyText(number), number);
      for (let number = 0; number < count - 60; number++) tree.delete(keyText(place(number)));
      expect([tree.size, tree.depth <= 2]).toEqual([60, true]);
    }
  });
});

function entriesOf(tree: KeyTree): number[] {
  const entries: number[] = [];
  tree.visit({ first: '', end: undefined }, (_, entry) => entries.push(entry) > 0);
  return entries;
}

function keyText(number: number): string {
  return String(number).padStart(6, '0');
}
