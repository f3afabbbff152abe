/** The caller of a command gets a copy of what its handler threw, with the causes. */
import { expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { errorOf, failureOf } from '../src/machine/outcome.js';
import { plainSize } from '../src/state/plain-data.js';
import { openCluster } from '../src/testing.js';

const copyOf = (thrown: unknown) => errorOf('book', failureOf(thrown)).cause as Error;
const taken = Object.assign(new Error('the seat is taken'), { code: 'TAKEN' });

it('brings every kind of cause to the caller on another node', async () => {
  const book = (): undefined => {
    const all = new AggregateError([taken, 'sold out', new TypeError('no seats')], 'no train');
    throw new SuppressedError(
      new Error('no cleanup', { cause: { step: 2 } }),
      new Error('no trip', { cause: all }),
    );
  };
  await using cluster = await openCluster(machine({ initial: {}, commands: { book } }));
  const follower = cluster.node(cluster.leader === 'n1' ? 'n2' : 'n1');
  const { cause } = await follower.commands.book().catch((error) => error);
  expect(cause.error.cause).toEqual({ step: 2 });
  expect(cause.suppressed.cause.name).toBe('AggregateError');
  const [first, second, third] = cause.suppressed.cause.errors;
  expect([first.message, first.code, second]).toEqual(['the seat is taken', 'TAKEN', 'sold out']);
  expect(third).toBeInstanceOf(TypeError);
  expect(JSON.stringify(cause)).not.toContain('no trip');
});

it('keeps an error in any enumerable property', () => {
  const copy = copyOf(Object.assign(new Error('no trip'), { original: taken }));
  expect(Reflect.get(copy, 'original').code).toBe('TAKEN');
});

it('keeps a cause that is an object with an error in it', () => {
  const copy = copyOf(new Error('no trip', { cause: { step: 2, error: taken } }));
  expect({ ...Object(copy.cause) }).toMatchObject({ step: 2, error: { code: 'TAKEN' } });
});

it('keeps errors at any depth of arrays and plain objects', () => {
  const failures = [{ seat: 1, errors: [taken] }];
  const expected = [{ seat: 1, errors: [{ code: 'TAKEN' }] }];
  expect(copyOf(new Error('no trip', { cause: failures })).cause).toMatchObject(expected);
  expect(Reflect.get(copyOf(Object.assign(new Error('no trip'), { failures })), 'failures')).toMatchObject(
    expected,
  );
  expect(copyOf({ code: 'NO_TRIP', failures })).toMatchObject({ code: 'NO_TRIP', failures: expected });
});

it('keeps the causes that follow a cycle of plain objects', () => {
  const cycle: unknown[] = [];
  cycle.push({ cycle }, cycle);
  expect(copyOf(new AggregateError([cycle, taken]))).toHaveProperty('errors.1.code', 'TAKEN');
});

it('gives up on causes that are too large, and leaves no empty error at the end', () => {
  let reads = 0;
  const get = () => `${reads++}`.padEnd(70_000);
  const large = Object.defineProperty(new Error('large'), 'body', { enumerable: true, get });
  copyOf(new AggregateError(Array(2000).fill(large)));
  expect(reads).toBeLessThan(100);
  const { errors } = copyOf(new AggregateError(Array(3000).fill(new Error('x')))) as AggregateError;
  expect(errors.at(-1)).toMatchObject({ name: 'Error', message: 'x' });
});

it.each([
  ['objects', (row: object) => ({ row })],
  ['arrays', (row: object) => [row]],
])('reads no more of a list of %s that is too large if it is longer', (_, wrap) => {
  let reads = 0;
  const row = Object.defineProperty([], 0, { enumerable: true, get: () => reads++ });
  const readsFor = (length: number) => {
    const rows = Array(length).fill(wrap(row));
    reads = 0;
    expect(copyOf(Object.assign(new Error('large'), { rows }))).not.toHaveProperty('rows');
    return reads;
  };
  expect(readsFor(10_000)).toBe(readsFor(5000));
});

it('keeps a list that just fits', () => {
  const rows = Array(8000).fill(0);
  expect(copyOf(Object.assign(new Error('large'), { rows }))).toHaveProperty('rows.length', 8000);
});

it('ends a cycle of causes, and skips one that cannot be inspected', () => {
  const first = new Error('first');
  first.cause = new Error('second', { cause: first });
  expect(copyOf(first).cause).toMatchObject({ message: 'second' });
  expect(copyOf(first).cause).not.toHaveProperty('cause');
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  expect(copyOf(new Error('first', { cause: proxy })).message).toBe('first');
});

it('keeps the nearest causes that fit in 64 KiB', () => {
  const errors = Array.from({ length: 5000 }, (_, at) => new Error(`error ${at}`));
  for (const [at, error] of errors.entries()) error.cause = errors[at + 1];
  for (const thrown of [errors[0], new AggregateError(errors)])
    expect(plainSize(failureOf(thrown))).toBeLessThan(65 * 1024);
  expect(copyOf(errors[0])).toHaveProperty('cause.cause.message', 'error 2');
  const large = Object.assign(new Error('large', { cause: taken }), { body: 'x'.repeat(70_000) });
  expect(copyOf(new Error('first', { cause: large }))).toHaveProperty('cause.cause.code', 'TAKEN');
});

it('reads a stored outcome that has no list of causes', () => {
  const thrown = { error: { name: 'Error', message: 'no', cause: 'a text' } };
  const { cause } = errorOf('book', { code: 'COMMAND_FAILED', message: 'no', thrown });
  expect({ ...Object(cause) }).toEqual(thrown.error);
});
