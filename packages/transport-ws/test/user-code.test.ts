/**
 * User callbacks that throw, reject or return invalid values. The list of callbacks is derived from the public types,
 * so a new callback is a compile error here until it has a case.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { inspect } from 'node:util';
import type { TransportHandler } from '@synod/core';
import { eventually } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { CallRefusedError, type WebSocketTransportOptions } from '../src/index.js';
import { ThrottledCounts } from '../src/sockets/events.js';
import { bytesOf, CallRecorder, closeNodes, failureOf, startNode, startPair, urlOf } from './test-node.js';

afterEach(closeNodes);

type AnyFunction = (...args: never[]) => unknown;

/** Paths of all functions in an object and its nested objects, such as `pacing.paceInput`. */
type FunctionPath<Type, Prefix extends string = ''> = {
  [Name in keyof Type & string]-?: NonNullable<Type[Name]> extends AnyFunction
    ? `${Prefix}${Name}`
    : NonNullable<Type[Name]> extends string | number | boolean | readonly unknown[] | Uint8Array
      ? never
      : FunctionPath<NonNullable<Type[Name]>, `${Prefix}${Name}.`>;
}[keyof Type & string];

/** Whether a transport calls the function. The clock and the random source are trusted. */
const optionCallbacks: Readonly<
  Record<FunctionPath<Omit<WebSocketTransportOptions, 'clock' | 'random'>>, boolean>
> = {
  onEvent: true,
  // Only for HTTP requests, which the scenario does not make.
  onRequest: false,
  // Only for incoming connections, which have their own test below.
  'pacing.paceInput': false,
  'pacing.endPacing': false,
  'pacing.runInOrder': false,
  // Only with TLS: see tls.test.ts.
  'tls.acceptsCertificate': false,
};
const handlerCallbacks: Readonly<Record<Exclude<keyof TransportHandler, 'helloDetails'>, true>> = {
  admit: true,
  onPeerUp: true,
  onPeerDown: true,
  onRefused: true,
  onPayload: true,
};

const faults: Readonly<Record<string, () => unknown>> = {
  throws: () => {
    throw new Error('a mistake of the user');
  },
  'throws something that has no text': () => {
    throw Object.create(null);
  },
  rejects: () => Promise.reject(new Error('a mistake of the user')),
  'returns NaN': () => Number.NaN,
  'returns a symbol': () => Symbol('odd'),
  'returns an object whose then throws': () =>
    new Proxy(
      {},
      {
        has: () => true,
        get() {
          throw new Error('a mistake of the user');
        },
      },
    ),
};

/** Number of calls that fail before a function works. */
const failingCalls = 2;

/** Makes the first calls of a method fail. */
function injectFault<Owner extends object>(owner: Owner, name: string, fault: () => unknown): () => number {
  const original: unknown = Reflect.get(owner, name);
  let calls = 0;
  Object.defineProperty(owner, name, {
    value: (...args: unknown[]) => {
      if (calls++ < failingCalls) return fault();
      return typeof original === 'function' ? Reflect.apply(original, owner, args) : undefined;
    },
  });
  return () => calls;
}

function handlerOf(recorder: CallRecorder): TransportHandler {
  return {
    admit: (hello) => recorder.admit(hello),
    onPeerUp: (peer) => recorder.onPeerUp(peer),
    onPeerDown: (peer, reason) => recorder.onPeerDown(peer, reason),
    onRefused: (peer, refusal) => recorder.onRefused(peer, refusal),
    onPayload: (from, payload) => recorder.onPayload(from, payload),
  };
}

const polling = { timeout: 10_000, interval: 5 };

/** Connects, is refused, exchanges payloads in both directions, loses the connection and reconnects. */
async function runScenario(options: Partial<WebSocketTransportOptions>, handler: TransportHandler) {
  const peers = { a: 'ws://127.0.0.1:1' };
  const b = await startNode('b', { peers });
  let refusals = 0;
  b.recorder.decision = async () =>
    refusals++ <= failingCalls ? { code: 'UNKNOWN_NODE', reason: 'not yet' } : undefined;
  b.transport.handle('echo', ({ payload }) => payload);
  const toB = { b: urlOf(b) };
  const a = await startNode('a', { peers: toB, ...options }, handler);
  for (let round = 0; round < failingCalls + 1; round++) {
    const ups = b.recorder.all('peerUp').length;
    await b.recorder.until(() => b.transport.connected().includes('a'));
    await vi.waitFor(() => expect(a.transport.connected()).toEqual(['b']), polling);
    expect(await a.transport.call('b', 'echo', bytesOf('hello'))).toEqual(bytesOf('hello'));
    const received = a.transport.stats().payloadsReceived;
    for (let sent = 0; sent < failingCalls; sent++) b.transport.send('a', bytesOf('payload'));
    await vi.waitFor(
      () => expect(a.transport.stats().payloadsReceived).toBe(received + failingCalls),
      polling,
    );
    a.transport.updatePeers({});
    await b.recorder.until(() => !b.transport.connected().includes('a'));
    a.transport.updatePeers(toB);
    expect(ups).toBeLessThan(failingCalls + 2);
  }
  return a.transport.stats();
}

const calledOptions = Object.entries(optionCallbacks).flatMap(([path, isCalled]) => (isCalled ? [path] : []));

/** Returns the object that a function belongs to, and its name there. */
function memberAt(options: object, path: string): [owner: object, name: string] {
  const names = path.split('.');
  const name = names.pop() ?? '';
  const owner = names.reduce<object>((inner, each) => Object(Reflect.get(inner, each)), options);
  return [owner, name];
}

/** Makes all failures count as simultaneous. Otherwise, one that comes a second after the first is reported too. */
function freezeThrottleTime(): void {
  const { add } = ThrottledCounts.prototype;
  vi.spyOn(ThrottledCounts.prototype, 'add').mockImplementation(function (this: unknown, kind) {
    return add.call(this, kind, 0);
  });
}

describe('a transport keeps working and reports the failure when', () => {
  it.each(Object.keys(handlerCallbacks))('%s of its handler fails', async (name) => {
    freezeThrottleTime();
    const trials = Object.entries(faults).map(async ([how, fault]) => {
      const handler = handlerOf(new CallRecorder());
      const calls = injectFault(handler, name, fault);
      const failed: string[] = [];
      const stats = await runScenario(
        { onEvent: (event) => event.type === 'callbackFailed' && failed.push(event.callback) },
        handler,
      );
      expect(calls()).toBeGreaterThan(failingCalls);
      // The return values of the others are not used.
      const isHarmless = name !== 'admit' && (how === 'returns NaN' || how === 'returns a symbol');
      expect([how, failed, stats.callbackFailures]).toEqual(
        isHarmless ? [how, [], 0] : [how, [name], failingCalls],
      );
    });
    await Promise.all(trials);
  });

  it.each(calledOptions)('%s fails', async (path) => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue(undefined);
    const trials = Object.entries(faults).map(async ([how, fault]) => {
      const options = { onEvent: () => {} };
      const calls = injectFault(...memberAt(options, path), fault);
      const stats = await runScenario(options, handlerOf(new CallRecorder()));
      expect(calls()).toBeGreaterThan(0);
      if (!how.startsWith('returns')) expect(stats.callbackFailures).toBeGreaterThan(0);
    });
    await Promise.all(trials);
    // If the listener itself fails, there is a process warning.
    if (path === 'onEvent') expect(warn).toHaveBeenCalled();
  });
});

describe('a handler of calls', () => {
  it('that returns nothing sends an empty answer', async () => {
    const { a, b } = await startPair();
    b.transport.handle('notify', () => {});
    b.transport.handle('notify later', async () => {});
    expect(await a.transport.call('b', 'notify', bytesOf('x'))).toEqual(new Uint8Array(0));
    expect(await a.transport.call('b', 'notify later', bytesOf('x'))).toEqual(new Uint8Array(0));
  });

  function faultyStep(): never {
    throw new Error('a mistake', { cause: new Error('its private cause') });
  }

  it('that throws reports each error to its own process, and no stack or cause to the caller', async () => {
    const { a, b } = await startPair();
    b.transport.handle('order', faultyStep);
    const failures = await Promise.all([1, 2].map(() => failureOf(a.transport.call('b', 'order'))));
    expect(inspect(failures)).not.toMatch(/faultyStep|private cause/);
    const error = { stack: expect.stringContaining('faultyStep'), cause: expect.any(Error) };
    const event = { peer: 'a', method: 'order', error };
    expect(b.recorder.events('handlerFailed')).toMatchObject([event, event]);
    expect(b.transport.stats().callbackFailures).toBe(2);
  });

  it('that throws causes a warning with stack and cause if there is no listener', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue(undefined);
    const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' }, onEvent: undefined });
    const a = await startNode('a', { peers: { b: urlOf(b) } });
    b.transport.handle('order', faultyStep);
    await a.transport.waitForPeer('b');
    await failureOf(a.transport.call('b', 'order'));
    const detail = expect.stringMatching(/faultyStep.*private cause/s);
    expect(warn).toHaveBeenCalledWith(
      expect.stringContaining('"order"'),
      expect.objectContaining({ detail }),
    );
  });

  it('that refuses, or stops because of its signal, has not failed', async () => {
    const { a, b } = await startPair();
    const controller = new AbortController();
    b.transport.handle('wait', async ({ signal }) => {
      controller.abort();
      await setTimeout(60_000, undefined, { signal });
    });
    b.transport.handle('refuse', () => Promise.reject(new CallRefusedError({ code: 'NO', message: 'no' })));
    await failureOf(a.transport.call('b', 'wait', undefined, { signal: controller.signal }));
    await failureOf(a.transport.call('b', 'refuse'));
    expect(b.recorder.events('handlerFailed')).toEqual([]);
  });

  it('cannot be called by its own node', async () => {
    const { a } = await startPair();
    await expect(a.transport.call('a', 'echo')).rejects.toThrow('a is this node');
    await expect(a.transport.waitForPeer('a')).rejects.toThrow('a is this node');
  });

  it('that returns or throws an invalid value fails only its own call', async () => {
    const { a, b } = await startPair();
    const odd: readonly unknown[] = ['text', 7, null, [1], {}, new ArrayBuffer(2), Symbol('odd'), () => 1];
    let answer: () => unknown = () => undefined;
    // As a caller without TypeScript can do.
    Reflect.apply(b.transport.handle, b.transport, ['odd', () => answer()]);
    for (const value of odd) {
      answer = () => value;
      expect(await failureOf(a.transport.call('b', 'odd', bytesOf('x')))).toMatchObject({
        code: 'HANDLER_FAILED',
        effect: 'unknown',
        message: expect.stringContaining('must return a Uint8Array'),
      });
    }
    const thrown = [...odd, undefined, Object.create(null), Object.assign(new Error(), { message: 7 })];
    const fake = { [Symbol.for('synod.error')]: true, code: 7, message: {}, effect: 'x', retryable: 'x' };
    for (const value of [...thrown, fake]) {
      answer = () => {
        throw value;
      };
      const failure = await failureOf(a.transport.call('b', 'odd', bytesOf('x')));
      expect(failure).toMatchObject({ code: 'HANDLER_FAILED', effect: 'unknown' });
    }
    expect(a.transport.connected()).toEqual(['b']);
  });

  it('can add abort listeners that throw without further effects', async () => {
    const { a, b } = await startPair();
    const called: string[] = [];
    const removed = (): void => void called.push('removed');
    b.transport.handle('wait', async ({ signal }) => {
      signal.onabort = () => {
        called.push('onabort');
        throw new Error('a mistake in onabort');
      };
      signal.addEventListener('abort', function (this: unknown, { target }) {
        called.push(this === signal && target === signal ? 'function' : 'a function of another signal');
        throw new Error('a mistake in a listener');
      });
      const rejecting = {
        handleEvent: async () => {
          called.push('object');
          throw new Error('a mistake in an object');
        },
      };
      // As a caller without TypeScript can do.
      Reflect.apply(signal.addEventListener, signal, ['abort', rejecting]);
      signal.addEventListener('abort', removed);
      signal.removeEventListener('abort', removed);
      signal.addEventListener('abort', () => called.push('last'), { once: true });
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      return new Uint8Array(0);
    });
    expect(await failureOf(a.transport.call('b', 'wait', bytesOf('x'), { timeoutMs: 50 }))).toMatchObject({
      code: 'TIMED_OUT',
    });
    await b.recorder.until(() => b.recorder.events('callbackFailed').length > 0);
    await eventually(() => expect(b.transport.stats().callbackFailures).toBe(3));
    expect(called).toEqual(['onabort', 'function', 'object', 'last']);
    expect(a.transport.connected()).toEqual(['b']);
  });
});

it('paces incoming connections until their upgrade, and accepts them although the pacing throws', async () => {
  const fail = () => vi.fn(() => expect.fail('a mistake of the user'));
  const pacing = {
    paceInput: fail(),
    endPacing: fail(),
    runInOrder: vi.fn((_, handle: () => void) => handle()),
  };
  const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' }, pacing });
  await startNode('a', { peers: { b: urlOf(b) } });
  await b.recorder.until(() => b.transport.connected().includes('a'));
  expect((await fetch(urlOf(b).replace('ws', 'http'))).status).toBe(426);
  expect(pacing.paceInput.mock.calls.length).toBeGreaterThan(pacing.endPacing.mock.calls.length);
  expect(pacing.endPacing).toHaveBeenCalled();
  expect(pacing.runInOrder).toHaveBeenCalledOnce();
});

it('without pacing, closes a connection that pipelines requests before it runs their handlers', async () => {
  const onRequest = vi.fn();
  const { port } = new URL(urlOf(await startNode('b', { onRequest })));
  const socket = connect(Number(port), '127.0.0.1').resume();
  socket.write('GET / HTTP/1.1\r\nHost: b\r\n\r\n'.repeat(1000));
  await once(socket, 'close').catch(() => undefined);
  expect(onRequest).toHaveBeenCalledOnce();
});
