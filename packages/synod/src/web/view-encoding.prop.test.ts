import { getHeapStatistics } from 'node:v8';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { copyPlain } from '../state/plain-data.js';
import { fromText, toText } from './view-encoding.js';

const typeName = fc.constantFrom('Array', 'Map', 'undefined', 'Date', 'toJSON', 'constructor');
const scalar = fc.oneof(
  typeName,
  fc.string({ unit: 'binary' }),
  fc.double(),
  fc.bigInt(),
  fc.boolean(),
  fc.constantFrom(null, undefined),
);
const { plain } = fc.letrec((tie) => ({
  plain: fc.oneof(
    { maxDepth: 3 },
    scalar,
    fc.date(),
    fc.uint8Array(),
    fc.array(tie('plain')),
    fc.dictionary(typeName, tie('plain')),
    fc.array(scalar).map((members) => new Set(members)),
    fc.array(fc.tuple(scalar, tie('plain'))).map((entries) => new Map(entries)),
  ),
}));

it('decodes all plain data to an equal value, so that only equal arguments have the same text', async () => {
  await fc.assert(
    fc.property(plain, (given) => {
      const value = copyPlain(given, 'the value');
      expect(copyPlain(fromText(toText(value)), 'the decoded value')).toEqual(value);
    }),
  );
});

it('refuses what it could not tell apart', () => {
  for (const value of [new Float32Array(1), new URL('http://localhost'), () => 1])
    expect(() => toText([value])).toThrow(TypeError);
});

it('takes no 12 kB for each object with the key 1000', () => {
  const rows: object[] = JSON.parse(`[${Array(5000).fill('{"1000":[]}')}]`);
  const before = getHeapStatistics().used_heap_size;
  let grownBytes = Number.NaN;
  // It is read last, while the copies of all rows are in use.
  const last = {
    get heap() {
      grownBytes = getHeapStatistics().used_heap_size - before;
      return 0;
    },
  };
  toText([rows, last]);
  expect(grownBytes).toBeLessThan(4000 * rows.length);
});
