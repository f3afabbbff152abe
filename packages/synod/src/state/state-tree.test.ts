import { expect, it } from 'vitest';
import { ChangeDigest } from './state-tree.js';

function digestOf(text: string): number {
  const digest = new ChangeDigest();
  digest.changed('key', text);
  return digest.value;
}

it.each([5, 33, 4096, 9001])(
  'the digest of %i characters depends on all of them, and on nothing else',
  (length) => {
    const text = '€'.repeat(length);
    const digest = digestOf(text);
    for (const at of [0, length >> 1, length - 1])
      expect(digestOf(`${text.slice(0, at)}₤${text.slice(at + 1)}`)).not.toBe(digest);
    digestOf('₤'.repeat(20_000));
    expect(digestOf(text)).toBe(digest);
  },
);
