import { runInNewContext } from 'node:vm';
import { type Entry, type StateMachine, StateMachineError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { CheckedStateMachine } from './checked-state-machine.js';

const at = { index: 7, term: 2 };
const entry: Entry = { ...at, kind: 'command', data: Uint8Array.of(1, 2, 3) };

/** Creates a state machine as callers without TypeScript can. */
function machineWith(parts: Readonly<Record<string, unknown>>): StateMachine<unknown> {
  return Object.assign(
    {
      apply: (): unknown => undefined,
      snapshot: (): Iterable<Uint8Array> => [],
      restore: () => ({ write: () => undefined, finish: () => undefined }),
    },
    parts,
  );
}

function errorOf(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    return error;
  }
  throw new Error('it did not throw');
}

const bytesOf = (pieces: Iterable<Uint8Array>) => [...pieces].flatMap((piece) => [...piece]);

describe('apply', () => {
  it.each([
    [
      'throws',
      () => JSON.parse('{'),
      /apply\(\) threw on the command at index 7 \(term 2, 3 bytes\): .*JSON/,
    ],
    [
      'throws a value that cannot be converted to a string',
      () => {
        throw Object.create(null);
      },
      /: an object\. Every node/,
    ],
    ['is async', async () => 1, /apply\(\) returned a promise for the command at index 7/],
    ['is async and rejects its promise', () => Promise.reject(new Error('late')), /returned a promise/],
    ['returns a thenable', () => Object.fromEntries([['then', () => 1]]), /returned a promise/],
    [
      'is a generator',
      function* () {
        yield 1;
      },
      /returned an iterator/,
    ],
    ['returns a view of its state', () => new Map([[1, 2]]).values(), /returned an iterator/],
  ])('that %s causes an error that names the entry', (_, apply, message) => {
    const error = errorOf(() => new CheckedStateMachine(machineWith({ apply })).apply(entry));
    expect(error).toBeInstanceOf(StateMachineError);
    expect(error).toMatchObject({ code: 'STATE_MACHINE_FAILED', method: 'apply', at });
    expect(String(error)).toMatch(message);
  });

  it('may change the bytes of a command, because they are a copy, also of a Buffer', () => {
    const data = Buffer.from([1, 2, 3]);
    const apply = (_: number, command: Uint8Array) => command.fill(9);
    expect(new CheckedStateMachine(machineWith({ apply })).apply({ ...entry, data })).toEqual(
      Uint8Array.of(9, 9, 9),
    );
    expect([...data]).toEqual([1, 2, 3]);
  });

  it('gets the original bytes if the state machine sets readsCommandsInPlace', () => {
    const apply = (_: number, command: Uint8Array) => command;
    const machine = new CheckedStateMachine(machineWith({ apply, readsCommandsInPlace: true }));
    expect(machine.apply(entry)).toBe(entry.data);
  });
});

describe('snapshot', () => {
  const wrong: readonly (readonly [string, () => unknown, RegExp])[] = [
    ['text', () => 'state', /snapshot\(\) returned text/],
    ['nothing', () => undefined, /returned undefined/],
    ['null', () => null, /returned null/],
    ['a number', () => 5, /returned a number/],
    ['a promise', async () => [], /returned a promise/],
    ['bytes instead of an array of bytes', () => Uint8Array.of(1), /returned a value of type Uint8Array/],
    ['an ArrayBuffer', () => new ArrayBuffer(8), /returned a value of type ArrayBuffer/],
    [
      'an async generator',
      async function* () {
        yield Uint8Array.of(1);
      },
      /returned an async iterable/,
    ],
    ['an array of text', () => ['state'], /piece 0 of snapshot\(\) is text/],
    ['an array of numbers', () => [1, 2], /piece 0 of snapshot\(\) is a number/],
    ['pieces that are ArrayBuffers', () => [Uint8Array.of(1), new ArrayBuffer(1)], /piece 1 .* ArrayBuffer/],
    ['pieces of wider numbers', () => [Float64Array.of(1)], /piece 0 .* Float64Array/],
    ['pieces that are promises', () => [Promise.resolve(Uint8Array.of(1))], /piece 0 .* a promise/],
  ];

  it.each(wrong)('of %s is rejected when the state machine is opened', (_, snapshot, message) => {
    const error = errorOf(() => new CheckedStateMachine(machineWith({ snapshot })));
    expect(error).toMatchObject({ code: 'STATE_MACHINE_FAILED', method: 'snapshot', effect: 'none' });
    expect(String(error)).toMatch(message);
  });

  it.each(wrong)('of %s is rejected also in later calls', (_, snapshot, message) => {
    for (const hasLazySnapshots of [false, true]) {
      const parts = machineWith({ hasLazySnapshots });
      const machine = new CheckedStateMachine(parts);
      Object.assign(parts, { snapshot });
      const error = errorOf(() => bytesOf(machine.snapshot(at)));
      expect(error).toMatchObject({ method: 'snapshot', at });
      expect(String(error)).toMatch(message);
    }
  });

  it('that throws does not prevent opening the state machine; later calls throw an error that names the index', () => {
    const snapshot = () => {
      throw new Error('out of memory');
    };
    const machine = new CheckedStateMachine(machineWith({ snapshot }));
    expect(String(errorOf(() => machine.snapshot(at)))).toMatch(/threw out of memory \(state at index 7\)/);
  });

  it('accepts Buffers and bytes of another realm', () => {
    const foreign: unknown = runInNewContext('Uint8Array.of(3, 4)');
    const machine = new CheckedStateMachine(
      machineWith({ snapshot: () => new Set([Buffer.from([1, 2]), foreign]) }),
    );
    expect(bytesOf(machine.snapshot(at))).toEqual([1, 2, 3, 4]);
  });

  it('captures the state at the time of the call, also from a generator and from bytes that change later', () => {
    const state = new Uint8Array(100_000).fill(1);
    const small = Uint8Array.of(1);
    function* snapshot(): Generator<Uint8Array> {
      for (let count = 1; count <= 3; count++) {
        // Reuses one buffer for all pieces.
        small[0] = count;
        yield small;
      }
      yield state;
    }
    const pieces = new CheckedStateMachine(machineWith({ snapshot })).snapshot(at);
    state.fill(9);
    small.fill(9);
    expect(bytesOf(pieces)).toEqual([1, 2, 3, ...new Uint8Array(100_000).fill(1)]);
  });

  it('is read on demand only if the state machine sets hasLazySnapshots', () => {
    let value = 1;
    function* snapshot(): Generator<Uint8Array> {
      yield Uint8Array.of(value);
    }
    const lazy = (parts: object) =>
      new CheckedStateMachine(machineWith({ ...parts, hasLazySnapshots: true }));
    expect(() => lazy({ snapshot })).toThrow(/snapshot is a generator function/);
    const pieces = lazy({ snapshot: () => snapshot() }).snapshot(at);
    value = 2;
    expect(bytesOf(pieces)).toEqual([2]);
  });
});

describe('restore', () => {
  const restores: readonly (readonly [string, () => unknown, RegExp])[] = [
    ['returns nothing', () => undefined, /restore\(\) returned undefined/],
    ['is async', async () => ({}), /restore\(\) of the state machine returned a promise/],
    [
      'has no finish()',
      () => ({ write: () => undefined }),
      /It must return an object with the methods write and finish/,
    ],
    [
      'has an async write()',
      () => ({ write: async () => 1, finish: () => 1 }),
      /write\(\) .* returned a promise/,
    ],
    [
      'has an async finish()',
      () => ({ write: () => 1, finish: async () => 1 }),
      /finish\(\) .* returned a promise/,
    ],
    [
      'throws in finish()',
      () => ({ write: () => 1, finish: () => JSON.parse('') }),
      /finish\(\) .* threw .*JSON/,
    ],
  ];
  it.each(restores)('that %s causes an error that names the snapshot', (_, restore, message) => {
    const machine = new CheckedStateMachine(machineWith({ restore }));
    const error = errorOf(() => {
      const restoring = machine.restore(at);
      restoring.write(Uint8Array.of(1));
      restoring.finish();
    });
    expect(error).toMatchObject({ code: 'STATE_MACHINE_FAILED', method: 'restore', at });
    expect(String(error)).toMatch(message);
  });
});

it('a state machine with a missing method is rejected', () => {
  expect(() => new CheckedStateMachine(machineWith({ restore: undefined }))).toThrow(/has no method restore/);
});
