import { DecodeError } from '@synod/core';
import { expect, it } from 'vitest';
import { decode, encode } from '../src/state/codec.js';
import { decodeMessage, encodeMessage } from '../src/state/message-codec.js';
import { retainedBytes } from './support/garbage.js';

const ids = Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(36, 'x'));

it('sends many short strings as JSON', () => {
  expect(new TextDecoder().decode(encodeMessage(ids))).toBe(JSON.stringify(ids));
});

it.each<[string, unknown]>([
  ['texts', ['', '\uFEFFa', '_\uFEFFa', '"\\\n\0', 'é😀\u2028']],
  ['half of a surrogate pair', '\ud83d'],
  ['the second half of a surrogate pair', '\ude00'],
  ['half of a surrogate pair as a key', { '\ud83d': 1 }],
  ['numbers', [0.1, 1e21, 5e-324, 2 ** 53, -(2 ** 40)]],
  ['records', { b: null, a: [true, {}], constructor: 1 }],
  ['integer keys', { 1000: 0, a: 1 }],
  ['the key toJSON', { toJSON: 1 }],
  ['undefined', undefined],
  ['an undefined field', { a: undefined }],
  ['NaN', Number.NaN],
  ['infinity', Number.POSITIVE_INFINITY],
  ['a bigint', 1n],
  ['a date', new Date(5)],
  ['bytes', Uint8Array.of(1)],
  ['a map', new Map([[1, 2]])],
  ['a set', new Set([1])],
])('a value arrives the same with and without many strings beside it: %s', (_, value) => {
  const [arrived] = decodeMessage(encodeMessage([value, ids])) as unknown[];
  expect([arrived]).toEqual(decode(encode([value])));
});

it('escapes do not make a large message larger', () => {
  const texts = Array.from({ length: 20_000 }, () => '\0'.repeat(30));
  expect(encodeMessage(texts).length).toBeLessThan(700_000);
});

it('a decoded text does not keep the other texts of its message in memory', () => {
  const bytes = encodeMessage(ids);
  const before = retainedBytes();
  const kept = Array.from({ length: 2000 }, () => (decodeMessage(bytes) as unknown[])[0]);
  expect((retainedBytes() - before) / kept.length).toBeLessThan(1000);
});

it('refuses a truncated message', () => {
  expect(() => decodeMessage(encodeMessage(ids).subarray(0, 50))).toThrow(DecodeError);
});
