import { expect, it, vi } from 'vitest';
import { checkTokenIsNoPath } from './token-path.js';

const file = import.meta.filename;

it('refuses a single token that names a file, without repeating it', () => {
  const refusal = { code: 'INVALID_ARGUMENT', message: expect.not.stringContaining('token-path') };
  expect(() => checkTokenIsNoPath(file, 'token', vi.fn())).toThrow(expect.objectContaining(refusal));
});

it('warns once of such a token in a list', () => {
  const warning = vi.fn();
  for (const _ of [1, 2]) checkTokenIsNoPath(['a secret of enough bytes', file], 'listed', warning);
  expect(warning.mock.calls.map(([message]) => message)).toEqual([
    'listed lists the path of a file, which others can guess: replace it with a random secret',
  ]);
});

it.each([
  ['a directory', import.meta.dirname],
  ['no file', 'a secret of enough bytes'],
  ['more than a path can hold', 'x'.repeat(1024)],
  ['an invalid path', 'a secret\0with a zero'],
])('accepts a token that names %s', (_, token) => {
  expect(() => checkTokenIsNoPath(token, 'token', vi.fn())).not.toThrow();
});
