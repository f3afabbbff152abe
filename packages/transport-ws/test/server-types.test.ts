/** The types that the handlers of a server get without annotations. */
import { expect, expectTypeOf, it } from 'vitest';
import { createWebSocketServer, typedCalls } from '../src/index.js';

it('inline handlers know the identity that authenticate returns', () => {
  const server = createWebSocketServer({ listen: 0, authenticate: () => ({ id: 'a', level: 1 }) });
  const call = typedCalls(server, { level: (_, { identity }) => identity.level });
  expectTypeOf(() => call('a', 'level')).returns.resolves.toEqualTypeOf<number>();
  expect(() => typedCalls(server, { level: () => 1 })).toThrow('level');
});
