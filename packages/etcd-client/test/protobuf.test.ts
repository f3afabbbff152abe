/** The decoder with unusual and malformed input. `@synod/etcd-server` compares all messages with another implementation. */
import { expect, test } from 'vitest';
import { decode, encode } from '../src/wire/index.js';

const revisionIn = (hex: string) => decode('CompactionRequest', Buffer.from(hex, 'hex')).revision;

test('unknown fields of every wire type are skipped', () => {
  const unknown = ['78ff01', '790102030405060708', '7a020805', '7b08057b7c7c', '7d01020304'];
  expect(revisionIn(`0807${unknown.join('')}`)).toBe(7);
});

test.each([
  ['a varint that is cut off', '0880'],
  ['a varint of eleven bytes', `08${'80'.repeat(10)}01`],
  ['the field number 0', '0001'],
  ['a tag of more than 32 bits', '888080801001'],
  ['a length beyond the end', '7a0501'],
  ['a length of more than 32 bits', '7a8080808010'],
  ['a fixed value that is cut off', '7d0102'],
  ['a group without an end', '7b'.repeat(100_000)],
  ['the end of no group', '7c'],
  ['an unknown wire type', '7e'],
])('%s is refused', (_, hex) => {
  expect(() => revisionIn(hex)).toThrow(/^(proto: |unexpected EOF)/);
});

test('messages of any size keep their content when later ones are encoded', () => {
  const values = [0, 127, 128, 5000, 3_000_000, 16_384].map((size) => Buffer.alloc(size, `${size}`));
  const encodings = values.map((value) => encode('RangeResponse', { kvs: [{ value }, { value }], count: 2 }));
  for (const [at, encoding] of encodings.entries()) {
    const { kvs, count } = decode('RangeResponse', encoding);
    expect([count, ...kvs.map(({ value }) => values[at]?.equals(value))]).toEqual([2, true, true]);
  }
});
