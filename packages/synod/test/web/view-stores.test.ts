/** The store of a view, with streams that the test controls. */
import { EventEmitter, on } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { SynodError } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { expect, it } from 'vitest';
import { toText } from '../../src/web/view-encoding.js';
import { ViewStores } from '../../src/web/view-stores.js';

function setUp() {
  const ending = new AbortController();
  const streams: EventEmitter[] = [];
  const stores = new ViewStores({
    ended: ending.signal,
    clock: new ManualClock(),
    // It ignores its signal, like a stream whose items have already arrived.
    async *follow() {
      const stream = new EventEmitter();
      streams.push(stream);
      for await (const [value] of on(stream, 'value'))
        yield { type: 'snapshot', state: new TextEncoder().encode(toText({ value })) };
    },
  });
  const send = async (stream: number, value: number) => {
    streams[stream]?.emit('value', value);
    await setImmediate();
  };
  return { store: stores.get('room', 'a'), ending, streams, send };
}

it('shows nothing of a stream that it has left', async () => {
  const { store, send } = setUp();
  const stop = store.subscribe(() => undefined);
  await setImmediate();
  stop();
  await setImmediate();
  store.subscribe(() => undefined);
  await setImmediate();
  await send(1, 2);
  await send(0, 1);
  expect(store.get()).toEqual({ status: 'live', value: 2 });
});

it('fails at once when its client ends, and shows nothing that arrives later', async () => {
  const { store, ending, send } = setUp();
  const seen: unknown[] = [];
  store.subscribe(({ status, value, error }) => seen.push(value ?? error?.code ?? status));
  await setImmediate();
  await send(0, 1);
  ending.abort(new SynodError({ code: 'USER_CHANGED', message: 'another user' }));
  await send(0, 2);
  expect(seen).toEqual(['loading', 1, 'USER_CHANGED']);
});

it('fails without a stream if its client has ended before', async () => {
  const { store, ending, streams } = setUp();
  ending.abort(new SynodError({ code: 'CLOSED', message: 'closed' }));
  store.subscribe(() => undefined);
  await setImmediate();
  expect([store.get().error?.code, streams]).toEqual(['CLOSED', []]);
});

it("opens no stream for a listener that leaves at once, as that of Svelte's get", async () => {
  const { store, streams } = setUp();
  store.subscribe(() => undefined)();
  await setImmediate();
  expect(streams).toEqual([]);
});
