import { relative } from 'node:path';
import { expect, it } from 'vitest';
import { parseTokens } from './token-option.js';

it('refuses the path of a file as a token', () => {
  const path = relative('.', import.meta.filename);
  expect(() => parseTokens(path, 'serve.token')).toThrow(/^serve.token is the path of a file/);
});
