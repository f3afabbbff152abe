/** What the replicated state keeps for remote clients: each call runs once, and no client can fill the memory of others. */
import { expect, it } from 'vitest';
import type { Outcome } from '../src/machine/outcome.js';
import { ReplicatedMachine } from '../src/machine/replicated-machine.js';
import { outcomeOf, Sessions } from '../src/machine/sessions.js';

const large = 'x'.repeat(2 ** 20);
const done = (result: unknown) => (): Outcome => ({ result });
const seen = (outcome: Outcome) => ('result' in outcome ? String(outcome.result)[0] : outcome.code);

it('a call is never executed twice or after a later one, even if its result is too much to keep', () => {
  const { root } = new ReplicatedMachine();
  let sessions = new Sessions(root);
  const call = (token: string, number: number, result: string, lowest = 1) =>
    seen(
      outcomeOf(
        root,
        sessions.executeOnce(
          root,
          { name: 'fetch', input: 0, key: undefined, client: { token, number, lowest } },
          done(result),
        ),
      ),
    );
  for (let number = 1; number <= 200; number++) expect(call('greedy', number, large)).toBe('x');
  sessions = new Sessions(root);
  expect([call('greedy', 1, 'again'), call('greedy', 200, 'again')]).toEqual(['x', 'RESULT_LOST']);
  expect([call('other', 2, large), call('other', 2, 'again'), call('other', 1, 'late')]).toEqual([
    'x',
    'x',
    'RESULT_LOST',
  ]);
  // Acknowledged results make room.
  expect([call('greedy', 201, large, 201), call('greedy', 201, 'again', 201)]).toEqual(['x', 'x']);
  sessions.expire(root, 0, 599_999);
  expect(call('other', 2, 'again')).toBe('x');
  sessions.expire(root, 599_999, 630_000);
  expect(root.clients.size).toBe(0);
});

it.each([
  ['a client', 'greedy'],
  ['the nodes', undefined],
])('the keys of %s are limited by bytes, without blocking others, until they expire', (_, greedy) => {
  const { root } = new ReplicatedMachine();
  let calls = 0;
  let kept = new Sessions(root);
  const call = (token: string | undefined, key: string) => {
    const client = token === undefined ? undefined : { token, number: ++calls, lowest: calls };
    return seen(
      outcomeOf(root, kept.executeOnce(root, { name: 'fetch', input: 0, key, client }, done(large))),
    );
  };
  for (let number = 0; number < 130; number++) call(greedy, `${number}`);
  kept = new Sessions(root);
  kept.expire(root, 0, 599_999);
  expect([call(greedy, 'new'), call(greedy, '0'), call('other', 'a')]).toEqual(['OVERLOADED', 'x', 'x']);
  if (greedy !== undefined) expect(call(undefined, 'a')).toBe('x');
  kept.expire(root, 599_999, 600_000);
  expect(root.keys.size).toBe(0);
  expect(call(greedy, 'new')).toBe('x');
});
