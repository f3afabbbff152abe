import { expect, it } from 'vitest';
import { resolveSizes } from './engine-limits.js';

it.each([null, false])('refuses %s as the limits of an engine', (limits) => {
  expect(() => resolveSizes({}, limits as never, 'appendBytesMax')).toThrow(`limits is ${limits}`);
});
