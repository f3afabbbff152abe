// Checks what the page says about each kind of damage.
import { encodeUtf8 } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { applyDamage, check, countMisses, damages } from './damage.js';

const sent = encodeUtf8('Pay 1900 € to account 4711, and keep the change');

describe.each([7, 251, 65_521])('modulo %i', (prime) => {
  it('each checksum misses the damage that its text names', () => {
    const amount = (missed: number, tried: number) =>
      missed === 0 ? 'none' : missed < tried ? 'some' : 'all';
    const rows = damages.map((damage) => {
      const { sum, crc, tried } = countMisses(sent, damage, prime);
      expect(tried).toBeGreaterThan(40);
      return [damage.title, `${amount(sum, tried)}, ${amount(crc, tried)}`];
    });
    expect(Object.fromEntries(rows)).toEqual({
      'Swap two bytes': 'all, none',
      'Flip one bit': 'none, none',
      'Flip two bits': 'some, none',
      'Add 1, subtract 1': 'all, none',
      'Insert a zero byte': 'all, none',
      'Burst of 32 bits': expect.stringMatching(/^(none|some), none$/),
      'Forge the CRC': expect.stringMatching(/^(none|some), all$/),
    });
  });
});

it('damage that changes nothing does not count as missed', () => {
  const [swap] = damages;
  for (const text of ['', 'a', 'aa']) {
    const bytes = encodeUtf8(text);
    expect(check(bytes, applyDamage(bytes, swap, 1), 251).sum.verdict).toBe('intact');
    expect(countMisses(bytes, swap, 251)).toEqual({ tried: 0, sum: 0, crc: 0 });
  }
});

it('the same position gives the same damage, and damage at the end stays within the message', () => {
  for (const damage of damages)
    expect(applyDamage(sent, damage, 999)).toEqual(applyDamage(sent, damage, sent.length - damage.width));
});
