import { expect, it } from 'vitest';
import { Prefix } from './ranges.js';

const prefix = new Prefix('ä/');
const nameOf = (...bytes: number[]) => prefix.nameOf(Uint8Array.of(...prefix.range.key, ...bytes));

it('gives each key that is not UTF-8 its own name, which addresses no other key', () => {
  const names = [nameOf(0x61, 0xfe), nameOf(0x61, 0xff), nameOf(...Buffer.from('a\ufffd'))];
  expect(names).toEqual(['a\udcfe', 'a\udcff', 'a\ufffd']);
  expect(() => prefix.keyOf(nameOf(0xff))).toThrow('surrogate');
});
