/** What the replicated state keeps for remote clients: each call runs once, and no client can fill the memory of others. */
import { expect, it } from 'vitest';
import type { Outcome } from '../src/machine/machine-state.js';
import { ClientSessions, KeptResults } from '../src/machine/sessions.js';
import { StateTree } from '../src/state/state-tree.js';

const large = 'x'.repeat(2 ** 20);
const done = (result: unknown) => (): Outcome => ({ type: 'done', result });
const seen = (outcome: Outcome) => (outcome.type === 'done' ? String(outcome.result)[0] : outcome.error.code);

it('a call is never executed twice or after a later one, even if its result is too much to keep', () => {
  const runtime = {};
  let sessions = new ClientSessions(new StateTree(), runtime);
  const call = (token: string, number: number, result: string, lowest = 1) =>
    seen(sessions.execute('fetch', { token, number, lowest }, 0, done(result)));
  for (let number = 1; number <= 200; number++) expect(call('greedy', number, large)).toBe('x');
  sessions = new ClientSessions(new StateTree(), runtime);
  expect([call('greedy', 1, 'again'), call('greedy', 200, 'again')]).toEqual(['x', 'RESULT_LOST']);
  expect([call('other', 2, large), call('other', 2, 'again'), call('other', 1, 'late')]).toEqual([
    'x',
    'x',
    'RESULT_LOST',
  ]);
  // Acknowledged results make room.
  expect([call('greedy', 201, large, 201), call('greedy', 201, 'again', 201)]).toEqual(['x', 'x']);
  sessions.expire(0, 599_999);
  expect(call('other', 2, 'again')).toBe('x');
  sessions.expire(599_999, 630_000);
  expect(runtime).toEqual({ clients: new Map() });
});

it.each([
  ['a client', 'greedy'],
  ['the nodes', undefined],
])('the keys of %s are limited by bytes, without blocking others, until they expire', (_, greedy) => {
  const runtime = {};
  let kept = new KeptResults(new StateTree(), runtime);
  const call = (token: string | undefined, key: string) => {
    const client = token === undefined ? undefined : { token, number: 1, lowest: 1 };
    return seen(kept.execute({ name: 'fetch', input: 0, key, client }, 0, done(large)));
  };
  for (let number = 0; number < 130; number++) call(greedy, `${number}`);
  kept = new KeptResults(new StateTree(), runtime);
  kept.expire(0, 599_999);
  expect([call(greedy, 'new'), call(greedy, '0'), call('other', 'a')]).toEqual(['OVERLOADED', 'x', 'x']);
  if (greedy !== undefined) expect(call(undefined, 'a')).toBe('x');
  kept.expire(599_999, 600_000);
  expect(runtime).toEqual({ keys: new Map() });
  expect(call(greedy, 'new')).toBe('x');
});
