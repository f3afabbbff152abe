/** Compares the table of limits in the guide with the code. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { defaultClientLimits } from '../src/client.js';
import { defaultServerLimits, defaultTransportLimits } from '../src/index.js';
import { defaultHandshakeRateLimits } from '../src/sockets/listener/listener-limits.js';

it('the guide lists every limit with its default', () => {
  const guide = readFileSync(new URL('../../../docs/guide/transport.md', import.meta.url), 'utf8');
  const listed = [...guide.matchAll(/^\| `(\w+)` \| (\d+) \|/gm)].map(([, name, value]) => [
    name,
    Number(value),
  ]);
  expect(Object.fromEntries(listed)).toEqual(defaultTransportLimits);
});

it('the guide to clients lists the limits of server and client with their defaults', () => {
  const guide = readFileSync(new URL('../../../docs/guide/transport-server.md', import.meta.url), 'utf8');
  const rows = [...guide.matchAll(/^\| `(\w+)` \| (\d+) \| (\d*) ?\|/gm)].filter(
    ([, name]) => name !== 'heartbeatMs',
  );
  const column = (at: number) =>
    Object.fromEntries(rows.flatMap((row) => (row[at] ? [[row[1], Number(row[at])]] : [])));
  const { heapBytesMax } = defaultServerLimits;
  expect({ ...defaultHandshakeRateLimits, heapBytesMax, ...column(2) }).toEqual(defaultServerLimits);
  expect(column(3)).toEqual(defaultClientLimits);
});
