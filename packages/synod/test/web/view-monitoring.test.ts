/** The diagnosis names a view that keeps failing, whatever part of it fails. */
import { typedCalls } from '@synod/transport-ws/client';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { createClient } from '../../src/client.js';
import { expose } from '../../src/server.js';
import { openCluster } from '../../src/testing.js';
import { rooms, secretOf } from './rooms.js';

it('names each view that fails at every attempt, and none that also has values', async () => {
  const real = performance.now.bind(performance);
  let skippedMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => real() + skippedMs);
  await using cluster = await openCluster(rooms, { size: 1 });
  const node = cluster.node('n1');
  const working = { input: z.string(), allow: () => true, select: secretOf };
  const crash = (): never => {
    throw new Error('no such room');
  };
  const failing = {
    schema: { ...working, input: z.string().min(2) },
    args: { ...working, args: crash },
    allow: { ...working, allow: () => false },
    select: { ...working, select: crash },
    size: { ...working, select: () => 'x'.repeat(20_000) },
  };
  await using api = expose(node, {
    listen: 0,
    authenticate: () => ({ id: 'ada' }),
    heartbeatMs: 60_000,
    onEvent() {},
  });
  api.view('mixed', { ...working, allow: (_, id) => id === 'a' });
  for (const [name, definition] of Object.entries(failing)) api.view(name, definition as typeof working);
  await api.start();
  const url = `ws://127.0.0.1:${api.server.address?.port}/`;
  await using client = createClient({ url, limits: { messageBytesMax: 16_384 } });
  const { stream } = typedCalls<Record<string, (input: string) => AsyncIterable<unknown>>>(client.socket);
  const attempt = async (name: string, input: string) => {
    for await (const _ of stream(`view/${name}`, input)) return;
  };

  for (let round = 0; round < 12; round++) {
    skippedMs += 1400;
    const attempts = [...Object.keys(failing), 'mixed'].map((name) => attempt(name, 'a'));
    await Promise.allSettled([...attempts, attempt('mixed', 'b')]);
    await node.explain();
  }
  const text = JSON.stringify((await node.explain()).findings.filter(({ code }) => code === 'REQUESTS_FAIL'));
  const named = Array.from(text.matchAll(/the view (\w+) has failed at every call/g), ([, name]) => name);
  expect(new Set(named)).toEqual(new Set(Object.keys(failing)));
  expect(text).toContain('no such room');
});
