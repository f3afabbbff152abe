/** Transactions, encoding and snapshots of plain data. */

import { Random } from '@synod/core';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkExtensions } from '../src/clients/check-extensions.js';
import { decode, encode } from '../src/state/codec.js';
import type { Container } from '../src/state/container.js';
import { copyPlain, plainSize } from '../src/state/plain-data.js';
import { StateTree } from '../src/state/state-tree.js';
import { Transaction } from '../src/state/transaction.js';
import { changeRandomly, describeData, newState } from './support/random-changes.js';

type State = ReturnType<typeof newState>;

/** Runs a handler in a transaction and returns what it returns. */
function change<Value>(tree: StateTree, state: Container, handler: (state: State) => Value): Value {
  const transaction = new Transaction();
  const value = handler(transaction.view(state) as State);
  for (const edit of transaction.settle()) edit.applyTo(tree);
  transaction.close();
  return value;
}

const seeds = fc.nat({ max: 1_000_000 });

describe('a transaction', () => {
  it('has the effects and results of the same changes on native data', () => {
    fc.assert(
      fc.property(seeds, fc.integer({ min: 1, max: 12 }), (seed, steps) => {
        const tree = new StateTree();
        let native = newState();
        const state = newState();
        for (let round = 0; round < 5; round++) {
          const expected = changeRandomly(native, new Random(seed + round), steps);
          const seen = change(tree, state, (view) => changeRandomly(view, new Random(seed + round), steps));
          expect(seen).toEqual(expected);
          expect(describeData(state)).toBe(describeData(native));
          // In native data, an object that was put into two places remains one object.
          native = copyPlain(native, 'the state') as State;
        }
      }),
    );
  });

  it('leaves no trace when it is dropped', () => {
    fc.assert(
      fc.property(seeds, (seed) => {
        const state = newState();
        const before = describeData(state);
        const transaction = new Transaction();
        changeRandomly(transaction.view(state) as State, new Random(seed), 20);
        transaction.settle();
        expect(describeData(state)).toBe(before);
      }),
    );
  });
});

describe('a snapshot', () => {
  it('contains the state of the moment when it was begun, whatever changes while it is written', () => {
    fc.assert(
      fc.property(seeds, fc.integer({ min: 1, max: 400 }), (seed, size) => {
        const random = new Random(seed);
        const tree = new StateTree();
        const state = { ...newState(), many: new Map<unknown, unknown>() };
        for (let number = 0; number < size; number++)
          state.many.set(number, { text: 'x'.repeat(500), parts: [number, { number }] });
        const expected = describeData(state);
        const bytes = Buffer.concat([...tree.snapshot({ state })]);
        const pieces: Uint8Array[] = [];
        for (const piece of tree.snapshot({ state })) {
          pieces.push(piece.slice());
          change(tree, state, (view) => {
            changeRandomly(view, random, 5);
            view.many = new Map([['replaced', 1]]);
          });
        }
        expect(Buffer.concat(pieces).equals(bytes)).toBe(true);
        expect(describeData(restored(pieces, random))).toBe(expected);
      }),
    );
  });
});

/** Reads pieces that are cut at other places than they were written. */
function restored(pieces: readonly Uint8Array[], random: Random): unknown {
  const bytes = Buffer.concat(pieces);
  let state: unknown;
  const restore = new StateTree().restore((root) => {
    state = Reflect.get(root, 'state');
  });
  for (let start = 0; start < bytes.length; ) {
    const end = start + random.integer(1, 100_000);
    restore.write(new Uint8Array(bytes.subarray(start, end)));
    start = end;
  }
  restore.finish();
  return state;
}

const scalar = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.double(),
  fc.integer(),
  fc.bigInt(),
  fc.boolean(),
  fc.constantFrom(null, undefined, '\uD800', '\uFEFF', '_\uFEFF', -0, 2 ** 53, -(2 ** 31), 2 ** 32),
);
const names = fc.string().filter((name) => name !== '__proto__');
const { value: plainData } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    scalar,
    fc.date({ noInvalidDate: true }),
    fc.uint8Array(),
    fc.array(tie('value')),
    fc.dictionary(names, tie('value'), { noNullPrototype: true }),
    fc.array(fc.tuple(scalar, tie('value'))).map((entries) => new Map(entries)),
    fc.array(scalar).map((elements) => new Set(elements)),
  ),
}));

describe('plain data', () => {
  it('is the same after a copy, its encoding and its decoding', () => {
    fc.assert(
      fc.property(plainData, (value) => {
        const copy = copyPlain(value, 'the value');
        const decoded = copyPlain(decode(encode(copy)), 'the value');
        expect(describeData(decoded)).toBe(describeData(copy));
      }),
    );
  });

  it('is accepted from a client, and hides no forbidden extension after it', () => {
    fc.assert(
      fc.property(plainData, (value) => {
        const copy = copyPlain(value, 'the value');
        checkExtensions(Buffer.from(encode(copy)));
        expect(() => checkExtensions(Buffer.from(encode([copy, /a/])))).toThrow(/extension 120/);
        expect(encode(copy).length).toBeLessThanOrEqual(3 * plainSize(copy));
      }),
    );
  });

  it.each([
    [{ a: { run: () => 1 } }, /the value\["a"\]\["run"\] is a function: use plain objects/],
    [[new (class Lock {})()], /the value\[0\] is an instance of Lock/],
    [new Map([[{}, 1]]), /a key of a Map or an element of a Set is an instance of Object/],
    [JSON.parse('{"__proto__": 1}'), /"__proto__" cannot be a key/],
  ])('refuses what would be lost in a snapshot: %s', (value, message) => {
    expect(() => copyPlain(value, 'the value')).toThrow(message);
  });

  it('refuses objects that contain themselves', () => {
    const list: unknown[] = [];
    list.push(list);
    expect(() => copyPlain(list, 'the value')).toThrow(/contains itself/);
  });
});
