/** Inputs whose objects have small integer keys, so that each copy takes a thousand times the size of its JSON. */
import { deferred } from '@synod/core/toolkit';
import { expect, it, onTestFinished, vi } from 'vitest';
import { machine } from '../src/index.js';
import { openCluster } from '../src/testing.js';

type Validate = (value: unknown) => { value: object } | Promise<never>;

const rows = (count: number, row = '{"1000":0}'): unknown[] => JSON.parse(`[${Array(count).fill(row)}]`);
const refusal = {
  code: 'TOO_LARGE',
  effect: 'none',
  message: expect.stringMatching(/use a Map.* smaller calls/),
};
const cyclic = new Set<unknown>();
cyclic.add(cyclic);

async function commandsWith(validate: Validate = () => ({ value: {} })) {
  const accept = (_state: object, _input: object) => 'accepted';
  const schemas = { checked: { '~standard': { version: 1 as const, vendor: 'test', validate } } };
  const commands = { plain: accept, checked: accept };
  const cluster = await openCluster(machine({ initial: {}, schemas, commands }), { size: 1 });
  onTestFinished(() => cluster.close());
  return cluster.node('n1').commands;
}

it('a costly input is refused before its copy is complete, also if a schema has made it', async () => {
  const get = vi.fn();
  const input = Object.defineProperty({ rows: rows(3000) }, 'last', { get, enumerable: true });
  const { plain, checked } = await commandsWith(() => ({ value: input }));
  await expect(plain(input)).rejects.toMatchObject(refusal);
  await expect(checked({})).rejects.toMatchObject(refusal);
  expect(get).not.toHaveBeenCalled();
});

it.each<[string, object]>([
  ['with several gaps', rows(1100, '{"1000":0,"2500":0}')],
  ['with keys that are not indexes', rows(3000, '{"4294967295":0,"1e9":0,"":0,"1000":0}')],
  ['with a large key that a schema may drop', rows(3000, '{"1000":0,"99999":0}')],
  ['after a forbidden key', [JSON.parse('{"__proto__":0}'), rows(3000)]],
  ['after a cycle', [cyclic, new Map([[1, rows(3000)]])]],
  ['in an instance of a class', Object.assign(new (class Body {})(), { rows: rows(3000) })],
])('costly objects %s are refused before the schema runs', async (_, input) => {
  const validate = vi.fn(() => ({ value: {} }));
  const { checked } = await commandsWith(validate);
  await expect(checked(input)).rejects.toMatchObject(refusal);
  expect(validate).not.toHaveBeenCalled();
});

it('integer keys that cost little are accepted', async () => {
  const { plain } = await commandsWith();
  const byId = Object.fromEntries(Array.from({ length: 10_000 }, (_, id) => [500 * id, 0]));
  const input = [rows(100), byId, rows(3000, '{"1":0,"2026":0}'), Array(3000).fill(new Map([[1000, 0]]))];
  expect(await plain(input)).toBe('accepted');
});

it('gaps and other data have one limit', async () => {
  const { plain } = await commandsWith();
  await expect(plain([rows(2550), 'x'.repeat(1_500_000)])).rejects.toMatchObject(refusal);
});

it.each(['plain', 'checked'] as const)(
  'gaps count against the limit of pending calls of %s',
  async (name) => {
    const validate = vi.fn(() => deferred<never>().promise);
    const command = (await commandsWith(validate))[name];
    const stop = new AbortController();
    const calls = Array.from({ length: 5 }, () =>
      command(rows(2300), { signal: stop.signal }).catch(({ code }) => code),
    );
    stop.abort();
    expect(await Promise.all(calls)).toEqual([...Array(4).fill('ABORTED'), 'OVERLOADED']);
    expect(validate).toHaveBeenCalledTimes(name === 'plain' ? 0 : 4);
  },
);
