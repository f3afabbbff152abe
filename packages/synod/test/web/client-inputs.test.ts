/** The inputs of commands and views: their turns for validation, and what a page learns of a schema. */
import { typedCalls } from '@synod/transport-ws/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { CallRefusedError } from '../../src/index.js';
import { expose } from '../../src/server.js';
import { openCluster } from '../../src/testing.js';
import { connectTo, shop, urlOf } from './shop.js';

type Attempt = (input: string) => Promise<unknown>;

/** Offers a command and a view with one schema. Returns functions that use them without the client's queue. */
async function serve(input: z.ZodType<string, string>) {
  const cluster = await openCluster(shop, { size: 1 });
  onTestFinished(() => cluster.close());
  const api = expose(cluster.node('n1'), { listen: 0, authenticate: () => ({ id: 'eve' }), onEvent() {} })
    .command('order', { input, args: (item, user) => ({ item, user: user.id }) })
    .view('orders', { input, allow: () => true, select: () => 0 });
  onTestFinished(() => api.close({ drainMs: 0 }));
  await api.start();
  const { socket } = connectTo(urlOf(api));
  const call = typedCalls<Record<string, (input: unknown) => unknown>>(socket);
  const { stream } = typedCalls<Record<string, (input: string) => AsyncIterable<unknown>>>(socket);
  const session = crypto.randomUUID();
  const command: Attempt = (input) => call('command/order', { session, number: 1, input });
  const view: Attempt = (input) => stream('view/orders', input)[Symbol.asyncIterator]().next();
  return { command, view };
}

it.each(['command', 'view'] as const)('other work runs between slow validations for a %s', async (kind) => {
  const order: string[] = [];
  const isValid = () => {
    order.push('schema');
    setImmediate(() => order.push('other work'));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 12);
    return false;
  };
  const attempts = await serve(z.string().refine(isValid));
  await Promise.allSettled(['a', 'b', 'c', 'd'].map(attempts[kind]));
  expect(order.filter((step) => step === 'schema')).toHaveLength(4);
  expect(order.join()).not.toContain('schema,schema');
});

it.each(['command', 'view'] as const)(
  "a %s passes on a schema's refusal, but no other error",
  async (kind) => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    onTestFinished(() => warnings.mockRestore());
    const fail = (input: string): string => {
      throw input === 'refuse'
        ? new CallRefusedError({ code: 'BANNED', message: 'no' })
        : new Error('secret');
    };
    const attempt = (await serve(z.string().transform(fail)))[kind];
    await expect(attempt('refuse')).rejects.toMatchObject({ code: 'BANNED', effect: 'none' });
    await expect(attempt('crash')).rejects.toMatchObject({
      code: 'HANDLER_FAILED',
      message: expect.not.stringContaining('secret'),
    });
  },
);
