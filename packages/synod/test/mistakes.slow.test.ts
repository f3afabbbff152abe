/** Mistakes of callers and of user code, and limits. Each affects only its own call. */
import { SynodError } from '@synod/core';
import { expect, it } from 'vitest';
import { machine, open, type StandardSchema } from '../src/index.js';
import { openCluster, play, simulate } from '../src/testing.js';
import { locks } from './support/locks.js';

const foreign = new SynodError({ code: 'CLOSED', message: 'other', effect: 'unknown', retryable: true });
const fail = () => {
  throw foreign;
};
const commands = {
  length: (_: object, text: string) => text.length,
  text: (_: object, length: number) => 'x'.repeat(length),
  fail,
};
const texts = machine({ initial: {}, commands });
const validated = (validate: StandardSchema<string>['~standard']['validate']) =>
  machine({
    initial: {},
    commands,
    schemas: { length: { '~standard': { version: 1, vendor: 'test', validate } } },
  });

it.each([{ key: 17 }, { key: '' }, { key: Symbol('key') }, { signal: {} }, { timeout: 5 }])(
  'the options %o are refused',
  async (options) => {
    await using cluster = await openCluster(texts, { size: 1 });
    const { length } = cluster.node('n1').commands;
    const other = length('a');
    await expect(length('', options as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(await other).toBe(1);
  },
);

it('misspelled names are refused', async () => {
  await expect(open({ machine: texts, peer: {} } as never)).rejects.toThrow(/"peer" in options/);
  await expect(openCluster({ initial: {}, commands } as never)).rejects.toThrow(/result of machine/);
  await expect(openCluster(texts, { engine: 'Raft' as never })).rejects.toThrow(/engine is "Raft"/);
  await expect(simulate(texts, { commands: { size: () => '' } as never })).rejects.toThrow(
    /"size" in commands/,
  );
  expect(() => machine({ initial: {}, commands, schemas: { size: {} } as never })).toThrow(
    /"size" in schemas/,
  );
});

it('errors of handlers and queries are not taken for those of the node', async () => {
  await using cluster = await openCluster(texts, { size: 1 });
  const node = cluster.node('n1');
  await expect(node.commands.fail()).rejects.toMatchObject({
    code: 'COMMAND_FAILED',
    effect: 'none',
    retryable: false,
    cause: foreign,
  });
  await expect(node.read(fail)).rejects.toBe(foreign);
  await expect(node.watch(fail).next()).rejects.toBe(foreign);
  await expect(node.read<unknown>(async () => fail())).rejects.toThrow(/must be synchronous/);
});

it('a schema runs in tests too, and can throw or never answer', async () => {
  expect(play(validated(() => ({ value: 'abc' }))).commands.length('')).toBe(3);
  expect(() => play(validated(fail)).commands.length('')).toThrow(/is not valid: other/);
  const slow = validated((value) => new Promise((resolve) => value === 'a' && resolve({ value })));
  await using cluster = await openCluster(slow, { size: 1 });
  const { length } = cluster.node('n1').commands;
  expect(await length('a')).toBe(1);
  await expect(length('', { timeoutMs: 10 })).rejects.toMatchObject({ code: 'TIMED_OUT', effect: 'none' });
  await expect(length('', { signal: AbortSignal.timeout(10) })).rejects.toMatchObject({ code: 'ABORTED' });
});

it('an asynchronous schema gets the input as it was at the call', async () => {
  const late = validated(async (value) => ({ value: await Promise.resolve().then(() => String(value)) }));
  await using cluster = await openCluster(late, { size: 1 });
  const reused = ['a'];
  const length = cluster.node('n1').commands.length(reused as never);
  reused.push('b');
  expect(await length).toBe(1);
});

it('inputs and open calls are limited by bytes, on every node', async () => {
  await using cluster = await openCluster(texts);
  const largest = 'x'.repeat(1_999_990);
  for (const {
    commands: { length },
  } of cluster.nodes) {
    expect(await length(largest, { key: '€'.repeat(256) })).toBe(largest.length);
    await expect(length(largest.repeat(10))).rejects.toMatchObject({ code: 'TOO_LARGE', effect: 'none' });
  }
  const { length } = cluster.node('n1').commands;
  const aborts = Array.from({ length: 70 }, () => new AbortController());
  const calls = Promise.allSettled(aborts.map(({ signal }) => length(largest, { signal })));
  for (const abort of aborts) abort.abort();
  expect((await calls).at(-1)).toMatchObject({ reason: { code: 'OVERLOADED', effect: 'none' } });
  expect(await length(largest)).toBe(largest.length);
});

it('the results that a session keeps are limited by bytes', async () => {
  await using cluster = await openCluster(texts, { size: 1 });
  const { text } = cluster.node('n1').commands;
  const calls = await Promise.allSettled(Array.from({ length: 70 }, async () => (await text(1e6)).length));
  expect(calls.at(-1)).toMatchObject({ reason: { code: 'OVERLOADED', effect: 'none' } });
  expect(await text(1)).toBe('x');
});

it('a timer is moved whatever the order of the keys in its input, however often', () => {
  const game = play(
    machine({
      initial: { rings: [] as object[] },
      timers: { ring: (state, input: object) => void state.rings.push(input) },
      commands: { start: (_, input: object, { after }) => after(10, 'ring', input) },
    }),
  );
  for (const input of [{ c: 3 }, ...Array.from({ length: 200 }, () => ({ a: 1, b: 2 })), { b: 2, a: 1 }])
    game.commands.start(input);
  game.advance(10);
  expect(game.state.rings).toEqual([{ c: 3 }, { a: 1, b: 2 }]);
});

it.each<[RegExp, () => unknown]>([
  [/instance of RegExp/, () => /a/],
  [/Cannot read/, () => JSON.parse('null').name],
])('a simulation reports %s', async (message, run) => {
  const faulty = machine({ initial: {}, commands: { run: () => [run()] } });
  await expect(
    simulate(faulty, { commands: { run: () => undefined }, seeds: [1, 1], seconds: 1 }),
  ).rejects.toThrow(message);
});

it.each(['raft', 'paxos'] as const)('a simulation with %s accepts a correct machine', async (engine) => {
  const acquire = () => ({ name: 'db', owner: 'a', ttlMs: 100 });
  const { answered } = await simulate(locks, { engine, commands: { acquire }, seeds: [1, 1], seconds: 1 });
  expect(answered).toBeGreaterThan(0);
});
