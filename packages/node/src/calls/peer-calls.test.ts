import { ByteReader, CallRefusedError, Random, SynodError, type Transport } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { expect, it, vi } from 'vitest';
import { ReplicaFailedError } from '../contracts/errors.js';
import type { Platform } from '../contracts/platform.js';
import { PeerCalls } from './peer-calls.js';

/** Nodes whose payloads the test delivers by hand. */
function network() {
  const clock = new ManualClock();
  const nodes = new Map<string, PeerCalls>();
  /** Functions that deliver the payloads, in the order in which they were sent. */
  const sent: ((from?: string) => void)[] = [];
  const queue = { isFull: false };
  let starts = 0;
  const start = (local: string, cluster = 'aaaaaaaa') => {
    const transport: Partial<Transport> = {
      local,
      connected: () => [...nodes.keys()],
      send: (to, payload) => {
        if (queue.isFull) return false;
        const copy = payload.slice();
        return sent.push((from = local) => nodes.get(to)?.receive(from, new ByteReader(copy))) > 0;
      },
    };
    const calls = new PeerCalls(
      { clock, transport, random: new Random(++starts) } as unknown as Platform,
      cluster,
    );
    nodes.set(local, calls);
    return calls;
  };
  const deliver = async (...positions: readonly number[]) => {
    for (const position of positions) {
      sent[position]?.();
      await new Promise(setImmediate);
    }
  };
  return { clock, nodes, queue, sent, start, deliver };
}

const call = (from: PeerCalls, byte = 0) =>
  from.call('b', 'echo', Uint8Array.of(byte), 100).catch((error: unknown) => error);

it('runs a handler at most once for a call, and never after a later call', async () => {
  const { clock, start, deliver } = network();
  const a = start('a');
  const b = start('b');
  const seen: number[] = [];
  b.handle('echo', (request) => Uint8Array.of(seen.push(...request)));
  const calls = [call(a, 1), call(a, 2)];
  await deliver(1, 1, 0, 2);
  clock.advance(150);
  expect(seen).toEqual([2]);
  expect(await Promise.all(calls)).toMatchObject([
    { code: 'NO_ANSWER', effect: 'unknown' },
    Uint8Array.of(1),
  ]);
});

it('refuses a method with half of a surrogate pair, and delivers an error with one', async () => {
  const { start, deliver } = network();
  const a = start('a');
  start('b').handle('echo', () => {
    throw new SynodError({ code: 'CUT', message: 'cut \ud83d' });
  });
  await expect(a.call('b', '\ud83d', Uint8Array.of(1), 100)).rejects.toThrow('method has half');
  const failed = call(a);
  await deliver(0, 1);
  expect(await failed).toMatchObject({ code: 'CUT', message: expect.stringContaining('cut \ufffd') });
});

it('ignores an answer to a call from before a restart', async () => {
  const { start, deliver } = network();
  start('b').handle('echo', (request) => request.slice());
  void call(start('a'), 1);
  await deliver(0);
  const later = call(start('a'), 2);
  await deliver(1, 2, 3);
  expect(await later).toEqual(Uint8Array.of(2));
});

it('ignores an answer from a node that it has not called', async () => {
  const { clock, sent, start, deliver } = network();
  start('b').handle('echo', (request) => request.slice());
  const open = call(start('a'));
  await deliver(0);
  sent[1]?.('c');
  clock.advance(150);
  expect(await open).toMatchObject({ code: 'NO_ANSWER' });
});

it('ends a call with an unknown outcome when its connection is lost', async () => {
  const { nodes, start } = network();
  const open = call(start('a'));
  nodes.get('a')?.peerDown('b', 'reset');
  expect(await open).toMatchObject({ code: 'NO_ANSWER', effect: 'unknown' });
});

it.each([
  ['a node that has stopped', 'aaaaaaaa', 'PEER_STOPPED'],
  ['a node with other founders', 'bbbbbbbb', 'IDENTITY_MISMATCH'],
])('lets the caller try again after a refusal by %s', async (_, cluster, code) => {
  const { start, deliver } = network();
  start('b', cluster).handleOwn('echo', () =>
    Promise.reject(new SynodError({ code: 'CLOSED', message: 'closed' })),
  );
  const refused = call(start('a'));
  await deliver(0, 1);
  expect(await refused).toMatchObject({ code, effect: 'none', retryable: true });
});

it('names the node that has stopped, so that the caller does not take the error for its own', async () => {
  const { start, deliver } = network();
  start('b').handleOwn('echo', () => Promise.reject(ReplicaFailedError.of('its disk has failed')));
  const refused = call(start('a'));
  await deliver(0, 1);
  expect(await refused).toMatchObject({
    message: expect.stringMatching(/^b answered: .*its disk has failed/),
  });
});

it("reports the effect none for a user's handler only if that refuses the call itself", async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue(undefined);
  const { start, deliver } = network();
  const [a, b] = [start('a'), start('b')];
  const refuse = () =>
    Promise.reject(new CallRefusedError({ code: 'BUSY', message: 'busy', retryable: true }));
  b.handle('inner', refuse);
  b.handle('echo', (request) => (request[0] === 0 ? refuse() : b.call('b', 'inner', request)));
  const errors = Promise.all([call(a, 0), call(a, 1)]);
  await deliver(0, 1, 2, 3);
  expect(await errors).toMatchObject([
    { code: 'BUSY', effect: 'none', retryable: true },
    { code: 'BUSY', effect: 'unknown', retryable: false },
  ]);
  expect(warn.mock.calls).toMatchObject([
    [expect.stringContaining('echo'), { detail: expect.stringContaining('busy') }],
  ]);
});

it('takes an answer that is read just after a late timer', async () => {
  const { clock, start, deliver } = network();
  const a = start('a');
  start('b').handle('echo', (request) => request.slice());
  const answer = call(a, 7);
  await deliver(0);
  // The event loop is blocked for a second.
  const now = clock.now.bind(clock);
  clock.now = () => now() + 1000;
  clock.advance(100);
  await deliver(1);
  expect(await answer).toEqual(Uint8Array.of(7));
});

it('reports an unknown outcome if a handler throws an ordinary error', async () => {
  const { start, deliver } = network();
  start('b').handleOwn('echo', () => Promise.reject(new Error('failed halfway')));
  const failed = call(start('a'));
  await deliver(0, 1);
  expect(await failed).toMatchObject({ effect: 'unknown' });
});

it('sends delayed calls with their own bytes, and then no longer counts them as unsent', async () => {
  const { clock, queue, start, deliver } = network();
  const a = start('a');
  const seen: number[] = [];
  start('b').handle('echo', (request) => Uint8Array.of(seen.push(...request)));
  void call(a, 1);
  queue.isFull = true;
  const delayed = [call(a, 2), call(a, 3)];
  queue.isFull = false;
  clock.advance(75);
  await deliver(0, 1, 2);
  expect(seen).toEqual([1, 2, 3]);
  a.peerDown('b', 'reset');
  expect(await Promise.all(delayed)).toMatchObject([{ effect: 'unknown' }, { effect: 'unknown' }]);
});
