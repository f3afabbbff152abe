import { SynodError } from '@synod/core';
import { afterEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { z } from 'zod';
import {
  CallRefusedError,
  type IncomingCall,
  type Method,
  type Schema,
  typedCalls,
  withSchema,
} from '../src/index.js';
import { bytesOf, closeNodes, startPair } from './test-node.js';

afterEach(closeNodes);

const invalid = { code: 'INVALID_ARGUMENT', effect: 'none' };
const cyclic: unknown[] = [];
cyclic.push(cyclic);
const unsendable = [
  new (class User {})(),
  Symbol('odd'),
  () => 1,
  cyclic,
  { [Symbol('gt')]: 90 },
  new Map([[1, { [Symbol('gt')]: 90 }]]),
];

describe('a typed call', () => {
  it('has the types of its method, also on a node that only calls', async () => {
    const { a, b } = await startPair();
    const methods = {
      add: ({ x, y }: { x: number; y: number }) => x + y,
      caller: async (_: undefined, { from }: IncomingCall) => ({ from }),
      nothing() {},
    };
    typedCalls(b.transport, methods);
    const call = typedCalls<typeof methods>(a.transport);
    const results = [
      await call('b', 'add', { x: 2, y: 3 }),
      await call('b', 'caller'),
      await call('b', 'nothing'),
    ] as const;
    expect(results).toEqual([5, { from: 'a' }, undefined]);
    expectTypeOf(results[0]).toEqualTypeOf<number>();
    expectTypeOf(results[1]).toEqualTypeOf<{ from: string }>();
    // @ts-expect-error The input is missing.
    await expect(call('b', 'add')).rejects.toMatchObject({ code: 'HANDLER_FAILED' });
    // @ts-expect-error Without a schema, only the compiler checks the input.
    expect(await call('b', 'add', { x: '2', y: 3 })).toBe('23');
    // @ts-expect-error The method is only inherited.
    await expect(call('b', 'toString')).rejects.toMatchObject({ code: 'NO_SUCH_METHOD' });
  });

  it('needs no input if its method gives that no type', async () => {
    const { a, b } = await startPair();
    const call = typedCalls(a.transport, { who: (_, { from }) => from, twice: (x: number) => 2 * x });
    const methods = { who: async (_, { from }) => from } satisfies Record<string, Method>;
    const callBack = typedCalls(b.transport, methods);
    const results = [await call('b', 'who'), await callBack('a', 'who', undefined, {})] as const;
    expectTypeOf(results).toEqualTypeOf<readonly [string, string]>();
    expect(results).toEqual(['a', 'b']);
  });

  it('carries data unchanged, and refuses all other values in both directions', async () => {
    const { a, b } = await startPair();
    const methods = { echo: (value: unknown) => value, odd: (at: number) => ({ field: unsendable[at] }) };
    typedCalls(b.transport, methods);
    const call = typedCalls(a.transport, methods);
    const row = {
      at: new Date(),
      tags: new Map([[1n, new Set('a')]]),
      bytes: [Buffer.of(1), Uint8Array.of(2)],
    };
    for (const value of [row, undefined, null, '', 'ü\ud800', 0, false, [{ a: [1.5], b: undefined }]])
      expect(await call('b', 'echo', value)).toStrictEqual(value);
    for (const [at, value] of unsendable.entries()) {
      await expect(call('b', 'echo', value)).rejects.toMatchObject(invalid);
      await expect(call('b', 'odd', at)).rejects.toMatchObject({ code: 'HANDLER_FAILED', effect: 'unknown' });
    }
    await expect(call('b', 'echo', { at: [() => 1] })).rejects.toThrow('value.at[0]');
  });

  it('carries half of a surrogate pair in any position, and ignores named properties of an array', async () => {
    const { a, b } = await startPair();
    const methods = { echo: (value: unknown) => value };
    typedCalls(b.transport, methods);
    const call = typedCalls(a.transport, methods);
    const cut = { '\ud83d': ['\ud83d', new Map([['\ude00', new Set('\ud83d')]])] };
    expect(await call('b', 'echo', cut)).toStrictEqual(cut);
    expect(await call('b', 'echo', Object.assign([1], { count: 1, toJSON: () => 2 }))).toStrictEqual([1]);
    await expect(a.transport.call('b', 'echo\ud83d')).rejects.toThrow('the method name has half');
    await expect(startPair({ cluster: '\ud83d' })).rejects.toThrow('cluster has half');
    await expect(startPair({ token: 'x'.repeat(16).concat('\ud83d') })).rejects.toThrow('a token has half');
  });

  it.each([
    [new AggregateError([new Error('no such user')]), 'HANDLER_FAILED', 'unknown'],
    [Object.assign(new Error('no such user \ud83d'), { code: '\ud83d' }), 'HANDLER_FAILED', 'unknown'],
    [Object.assign(new Error('no such user'), { code: 'not-found' }), 'not-found', 'unknown'],
    [new SynodError({ code: 'NOT_FOUND', message: 'no such user' }), 'NOT_FOUND', 'unknown'],
    [new CallRefusedError({ code: 'NOT_FOUND', message: 'no such user' }), 'NOT_FOUND', 'none'],
    [Object.assign(new Error('no such user'), { code: 'no\ncode' }), 'HANDLER_FAILED', 'unknown'],
    [new Error('no such user'), 'HANDLER_FAILED', 'unknown'],
  ])("rejects with the code of the handler's error (%#)", async (error, code, effect) => {
    const { a, b } = await startPair();
    const methods = { find: () => Promise.reject(error) };
    typedCalls(b.transport, methods);
    const message = expect.stringContaining('no such user');
    await expect(typedCalls(a.transport, methods)('b', 'find')).rejects.toMatchObject({
      code,
      effect,
      message,
    });
  });

  it('does not report the effect none for an invalid call that its handler made', async () => {
    const { a, b } = await startPair();
    const inner = typedCalls<{ echo(value: unknown): unknown }>(b.transport);
    const methods = { badInput: () => inner('a', 'echo', cyclic), badPeer: () => inner('b', 'echo') };
    typedCalls(b.transport, methods);
    const call = typedCalls<typeof methods>(a.transport);
    for (const name of ['badInput', 'badPeer'] as const)
      await expect(call('b', name)).rejects.toMatchObject({ ...invalid, effect: 'unknown' });
  });

  it('does not take the refusal of an inner call for its own', async () => {
    const { a, b } = await startPair();
    const refusal = new CallRefusedError({ code: 'BUSY', message: 'later', retryable: true });
    const inner = { busy: () => Promise.reject(refusal), count: withSchema(z.int(), (count) => count) };
    typedCalls(a.transport, inner);
    const callInner = typedCalls(b.transport, inner);
    const methods = {
      remote: () => callInner('a', 'busy'),
      local: (_: undefined, call: IncomingCall) => inner.count(0.5, call),
    };
    typedCalls(b.transport, methods);
    const call = typedCalls<typeof methods>(a.transport);
    await expect(call('b', 'remote')).rejects.toMatchObject({
      code: 'BUSY',
      effect: 'unknown',
      retryable: false,
    });
    await expect(call('b', 'local')).rejects.toMatchObject({ ...invalid, effect: 'unknown' });
  });

  it("passes its options on, so that cancelling it aborts the handler's signal", async () => {
    const { a, b } = await startPair();
    const controller = new AbortController();
    const onAbort = vi.fn();
    const wait = (_: undefined, { signal }: IncomingCall) =>
      new Promise(() => {
        signal.addEventListener('abort', onAbort);
        controller.abort();
      });
    typedCalls(b.transport, { wait });
    const waiting = typedCalls(a.transport, { wait })('b', 'wait', undefined, { signal: controller.signal });
    await expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });
    await vi.waitFor(() => expect(onAbort).toHaveBeenCalled(), 10_000);
  });

  it('fails alone if the other end uses bytes that are not JSON', async () => {
    const { a, b } = await startPair();
    typedCalls(b.transport, { echo: (value: unknown) => value });
    for (const bytes of [bytesOf('{'), Uint8Array.of(0xff)])
      await expect(a.transport.call('b', 'echo', bytes)).rejects.toMatchObject(invalid);
    b.transport.handle('bytes', () => bytesOf('{'));
    const call = typedCalls<{ bytes(): unknown }>(a.transport);
    await expect(call('b', 'bytes')).rejects.toMatchObject({ code: 'HANDLER_FAILED', effect: 'unknown' });
    expect(a.recorder.all('peerDown')).toEqual([]);
  });
});

describe('a schema', () => {
  it('converts valid input, and refuses other input for its caller only', async () => {
    const { a, b } = await startPair();
    const seen: Date[] = [];
    const schema = z.object({ at: z.iso.date().transform((text) => new Date(text)) });
    const methods = { note: withSchema(schema, ({ at }) => seen.push(at)) };
    typedCalls(b.transport, methods);
    const call = typedCalls(a.transport, methods);
    // @ts-expect-error The caller passes the input type of the schema.
    const refused = call('b', 'note', { at: 7 });
    const accepted = call('b', 'note', { at: '2030-01-02' });
    const message = expect.stringContaining('the input of note is not valid: at: ');
    await expect(refused).rejects.toMatchObject({ ...invalid, message });
    expectTypeOf(accepted).toEqualTypeOf<Promise<number>>();
    expect(await accepted).toBe(1);
    expect(seen).toEqual([new Date('2030-01-02')]);
  });

  it('does not turn an error of its handler into a refusal', async () => {
    const { a, b } = await startPair();
    const methods = { parse: withSchema(z.string(), (text) => BigInt(text)) };
    typedCalls(b.transport, methods);
    const call = typedCalls(a.transport, methods);
    await expect(call('b', 'parse', 'x')).rejects.toMatchObject({ effect: 'unknown' });
  });

  it('may be asynchronous, and refuses the input if it throws', async () => {
    const { a, b } = await startPair();
    const schema: Schema<number, string> = {
      '~standard': { validate: async (text) => ({ value: Number(BigInt(String(text))) }) },
    };
    const methods = { double: withSchema(schema, (value) => 2 * value) };
    typedCalls(b.transport, methods);
    const call = typedCalls(a.transport, methods);
    await expect(call('b', 'double', 'x')).rejects.toMatchObject(invalid);
    expect(await call('b', 'double', '4')).toBe(8);
    expect(b.recorder.events('handlerFailed')).toMatchObject([{ error: { cause: expect.any(SyntaxError) } }]);
  });
});

it('mistakes in the declaration are refused at once', async () => {
  const { a } = await startPair();
  class Service {
    run(): void {}
  }
  expect(() => typedCalls(a.transport, new Service())).toThrow(/plain object of functions.*bind\(instance\)/);
  // @ts-expect-error A method must be a function.
  expect(() => typedCalls(a.transport, { run: 7 })).toThrow('methods.run');
  // @ts-expect-error A refusal needs a code.
  expect(() => new CallRefusedError('busy')).toThrow('code and message');
  // @ts-expect-error This is no schema.
  expect(() => withSchema({}, () => 1)).toThrow('Standard Schema');
});

it('concurrent calls get their own results', async () => {
  const { a, b } = await startPair();
  const methods = { double: (number: number) => 2 * number };
  typedCalls(b.transport, methods);
  const call = typedCalls<typeof methods>(a.transport);
  expect(await Promise.all([1, 2, 3].map((number) => call('b', 'double', number)))).toEqual([2, 4, 6]);
});
