/** The server's budgets of heap and of buffers. What does not fit waits or fails, and no connection ends for it. */
import { once } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { deferred } from '@synod/core/toolkit';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { CallFailedError, type ClientCall, type ServerLimits, typedCalls, withSchema } from '../src/index.js';
import { callItem, messageOf, openRaw, serve, startClient, startServer } from './test-server.js';

/** Returns a value for which the server charges about that many bytes. */
const rowsOf = (bytes: number): object[] => Array(Math.floor(bytes / 217)).fill({});

/** Starts a server with 3 MB of heap for large values and streams. Its `save` runs until `finish` is called. */
async function start(limits: Partial<ServerLimits> = { heapBytesMax: 4e6 }) {
  const hub = await startServer({ limits });
  const state = { saving: 0, finished: deferred() };
  const callOf = serve(hub, {
    async save(rows: object[]) {
      state.saving++;
      await state.finished.promise;
      return rows.length;
    },
    async *row(_: object[] | undefined, { signal }: ClientCall) {
      yield 'row';
      if (!signal.aborted) await once(signal, 'abort');
    },
    async *stuck() {
      yield 'row';
      await new Promise(() => {});
    },
  });
  const join = async (credentials = 'ada') => {
    const tab = await startClient(hub.url, { credentials });
    return { ...tab, added: callOf(tab) };
  };
  const shortages = () => hub.events.filter((event) => event.type === 'limitReached');
  return { hub, state, join, shortages };
}

/** Opens streams, and returns how many the server accepts. */
async function countAccepted(count: number, open: () => AsyncIterator<unknown>): Promise<number> {
  const outcomes = await Promise.allSettled(Array.from({ length: count }, () => open().next()));
  const refused = outcomes.filter((outcome) => outcome.status === 'rejected');
  for (const { reason } of refused)
    expect(reason).toMatchObject({ code: 'TOO_MANY_CALLS', effect: 'none', retryable: true });
  return count - refused.length;
}

describe("a schema's copies of objects with integer keys", () => {
  const rows = z.array(z.record(z.string(), z.number()));

  it('are refused for good if they could never fit, although the input passes without a schema', async () => {
    const { hub, join, shortages } = await start();
    const tab = await join();
    const call = serve(hub, { checked: withSchema(rows, () => 1) })(tab);
    const input = Array(200).fill({ 1000: 0 });
    await expect(call('checked', input)).rejects.toMatchObject({ code: 'TOO_LARGE', effect: 'none' });
    expect(shortages()[0]).toMatchObject({ limit: 'heapBytesMax', action: 'refused', method: 'checked' });
    expect(await tab.call('echo', input)).toEqual(input);
  });

  it('are charged until the handler ends', async () => {
    const { hub, state, join } = await start();
    const call = serve(hub, { checked: withSchema(rows, () => state.finished.promise) })(await join());
    const input = Array(100).fill({ 1000: 0 });
    const first = call('checked', input);
    await expect(call('checked', input)).rejects.toMatchObject({
      code: 'TOO_MANY_CALLS',
      effect: 'none',
      retryable: true,
    });
    state.finished.resolve();
    await first;
    await call('checked', input);
  });

  it('do not add up in a handler that validates one item after the other', async () => {
    const { hub, join, shortages } = await start();
    const checked = withSchema(rows.element, () => 1);
    const callOf = serve(hub, {
      async each(items: Record<string, number>[], call: ClientCall) {
        for (const item of items) await checked(item, call);
      },
    });
    await callOf(await join())('each', Array(500).fill({ 200: 5, 404: 1 }));
    expect(shortages()).toEqual([]);
  });
});

describe('the heap', () => {
  it("lets a call that does not fit wait with its connection's later calls, while others are served", async () => {
    const { state, join, shortages } = await start();
    const [ada, bob] = [await join(), await join('bob')];
    const rows = rowsOf(1.1e6);
    const calls = [ada.added('save', rows), ada.added('save', rows), ada.added('save', [])];
    await expect
      .poll(shortages)
      .toMatchObject([{ limit: 'heapBytesMax', action: 'delayed', id: 'ada', method: 'save', times: 1 }]);
    expect([await bob.call('echo', rows), state.saving]).toEqual([rows, 1]);
    state.finished.resolve();
    expect(await Promise.all(calls)).toEqual([rows.length, rows.length, 0]);
  });

  it('serves the small calls of a client whose large value fills it', async () => {
    const { state, join } = await start();
    const { call, added } = await join();
    added('save', rowsOf(2.3e6)).catch(() => {});
    expect([await call('echo', 1), state.saving]).toEqual([1, 1]);
  });

  it('has room for the streams and values of others while a client holds the largest input that it accepts', async () => {
    const { join } = await start();
    const [eve, bob] = [await join('eve'), await join('bob')];
    let bytes = 3e6;
    while ('reason' in (await Promise.allSettled([eve.added.stream('row', rowsOf(bytes)).next()]))[0])
      bytes -= 1e5;
    expect(await countAccepted(30, () => bob.added.stream('row'))).toBe(30);
    expect(await bob.call('echo', rowsOf(1e5))).toEqual(rowsOf(1e5));
  });

  it('does not start a call that was given up while it waited', async () => {
    const { state, join } = await start();
    const { call, added } = await join();
    added('save', rowsOf(2e6)).catch(() => {});
    await expect(added('save', rowsOf(2e6), { timeoutMs: 50 })).rejects.toMatchObject({ code: 'TIMED_OUT' });
    expect([await call('echo', 1), state.saving]).toEqual([1, 1]);
  });

  it('refuses an input, a result, an item and the data of an error that could never fit', async () => {
    const { hub, join, shortages } = await start();
    const { client, call } = await join();
    const rows = rowsOf(2.5e6);
    const methods = {
      result: () => rows,
      error: () => Promise.reject(new CallFailedError({ code: 'ROWS', message: 'see the data', data: rows })),
      async *items() {
        yield rows;
      },
    };
    typedCalls(client, methods);
    const callTab = typedCalls<typeof methods>(hub.server);
    await expect(call('echo', rows)).rejects.toMatchObject({
      code: 'TOO_LARGE',
      effect: 'none',
      retryable: false,
    });
    for (const ask of [
      () => callTab('ada', 'result'),
      () => callTab('ada', 'error'),
      () => callTab.stream('ada', 'items').next(),
    ])
      await expect(ask()).rejects.toMatchObject({ code: 'TOO_LARGE', effect: 'unknown' });
    expect([shortages()[0]?.action, hub.downs()]).toEqual(['refused', []]);
  });

  it('does not charge for the punctuation in a text, or in bytes', async () => {
    const { call } = await (await start()).join();
    const text = '\\",[{:'.repeat(50_000);
    expect(await call('echo', [text, Buffer.from(text)])).toHaveLength(2);
  });

  it('gives the streams of one id about half, and keeps room for calls', async () => {
    const { join } = await start();
    const accepted: number[] = [];
    for (const id of ['ada', 'bob']) {
      const { call, added } = await join(id);
      accepted.push(await countAccepted(300, () => added.stream('row')));
      expect(await call('echo', 1)).toBe(1);
    }
    expect(accepted).toEqual([244, 122]);
  });

  it('charges a handler that outlives its connection', async () => {
    const { hub, state, join, shortages } = await start();
    const { call, added } = await join();
    const lost = added('save', rowsOf(2e6));
    await call('echo', 1);
    hub.server.disconnect('ada');
    await expect(lost).rejects.toMatchObject({ code: 'PEER_LOST' });
    const next = added('save', rowsOf(2e6));
    await expect.poll(shortages).toHaveLength(1);
    expect(state.saving).toBe(1);
    state.finished.resolve();
    await next;
  });

  it('is free again once generators that can never end have become garbage', async () => {
    setFlagsFromString('--expose-gc');
    const { join } = await start();
    const first = await join();
    expect(await countAccepted(300, () => first.added.stream('stuck'))).toBe(244);
    await first.client.close({ drainMs: 0 });
    const { added } = await join();
    const collectAndOpen = () => {
      runInNewContext('gc()');
      return countAccepted(1, () => added.stream('row'));
    };
    await expect.poll(collectAndOpen).toBe(1);
  });

  it('lets the items of an upload wait, in order, and frees the last one when the loop is left', async () => {
    const { hub, state, join, shortages } = await start();
    const { client, call, added } = await join();
    const methods = {
      async *items() {
        for (const bytes of [2e6, 217, 2e6]) yield rowsOf(bytes);
      },
    };
    typedCalls(client, methods);
    const saved = added('save', rowsOf(2e6));
    await call('echo', 1);
    const open = () => typedCalls<typeof methods>(hub.server).stream('ada', 'items');
    const [left, read] = [open(), open()];
    const [abandoned, ...steps] = [left.next(), read.next(), read.next(), read.next()];
    await expect.poll(shortages).toMatchObject([{ action: 'delayed', method: 'items' }]);
    await left.return?.();
    expect(await abandoned).toMatchObject({ done: true });
    state.finished.resolve();
    await saved;
    expect((await Promise.all(steps)).map(({ value }) => value.length)).toEqual([9216, 1, 9216]);
    await read.return?.();
    expect(await added('save', rowsOf(2.3e6))).toBeGreaterThan(0);
  });
});

describe("the results of a handler's calls to a client", () => {
  /** The server's `ask` calls its caller once for each size, and keeps the results until `finish` is called. */
  async function startAsking() {
    const started = await start();
    const { hub, state, join } = started;
    const tab = await join();
    const methods = {
      rows: rowsOf,
      fail: (bytes: number) =>
        Promise.reject(new CallFailedError({ code: 'ROWS', message: 'see the data', data: rowsOf(bytes) })),
    };
    typedCalls(tab.client, methods);
    const callTab = typedCalls<typeof methods>(hub.server);
    type Asked = { sizes: number[]; method?: keyof typeof methods; timeoutMs?: number; padding?: object[] };
    const asking = serve(hub, {
      async ask({ sizes, method = 'rows', timeoutMs }: Asked, { connection }: ClientCall) {
        const kept = [];
        for (const bytes of sizes)
          kept.push(await callTab(connection, method, bytes, { timeoutMs }).catch(({ code }) => code));
        state.saving++;
        await state.finished.promise;
        return kept.map((rows) => (Array.isArray(rows) ? 'rows' : rows));
      },
      async *poll(bytes: number, { connection }: ClientCall) {
        for (let more = 0; more < 20; more++)
          yield (await callTab(connection, 'rows', bytes + 1000 * more)).length;
      },
    })(tab);
    return { ...started, ...tab, callTab, asking };
  }

  it.each([
    ['rows', 'rows'],
    ['fail', 'ROWS'],
  ] as const)('wait until earlier handlers have ended (%s)', async (method, outcome) => {
    const { asking, call, state, shortages } = await startAsking();
    const calls = [1, 2, 3].map(() => asking('ask', { sizes: [2e6, 0], method }));
    await expect.poll(shortages).toMatchObject([{ action: 'delayed', id: 'ada', method }]);
    await expect.poll(() => state.saving).toBe(1);
    expect([await call('echo', 1), state.saving]).toEqual([1, 1]);
    state.finished.resolve();
    expect(await Promise.all(calls)).toEqual(Array(3).fill([outcome, outcome]));
  });

  it('wait no longer than their calls, and then take nothing', async () => {
    const { asking, state } = await startAsking();
    const first = asking('ask', { sizes: [2e6] });
    await expect.poll(() => state.saving).toBe(1);
    const second = asking('ask', { sizes: [2e6], timeoutMs: 100 });
    await expect.poll(() => state.saving).toBe(2);
    state.finished.resolve();
    expect([await first, await second]).toEqual([['rows'], ['TIMED_OUT']]);
    expect(await asking('ask', { sizes: [2.3e6] })).toEqual(['rows']);
  });

  it('fit although the inputs of the handlers fill the share of their client', async () => {
    const { asking, state } = await startAsking();
    state.finished.resolve();
    const ask = () => asking('ask', { sizes: [4e5, 4.1e5], padding: rowsOf(3e5) });
    expect(await Promise.all(Array.from({ length: 12 }, ask))).toEqual(Array(12).fill(['rows', 'rows']));
  });

  it('do not add up in a handler that asks for ever, nor outside of handlers', async () => {
    const { asking, added, callTab, shortages } = await startAsking();
    expect(await countAccepted(50, () => added.stream('row'))).toBe(50);
    expect(await Array.fromAsync(asking.stream('poll', 1.8e6))).toHaveLength(20);
    for (let calls = 0; calls < 20; calls++) await callTab('ada', 'rows', 1.8e6);
    expect(shortages()).toEqual([]);
  });
});

describe('the buffers', () => {
  it('refuse the calls of a broadcast that do not fit, and cut no client', async () => {
    const { hub, join, shortages } = await start({ bufferedBytesMax: 500_000 });
    const ids = Array.from({ length: 12 }, (_, at) => `user ${at}`);
    for (const id of ids) await join(id);
    const outcomes = await Promise.allSettled(
      ids.map((id) => hub.call(id, 'hang', new Uint8Array(60_000), { timeoutMs: 100 })),
    );
    const codes = outcomes.map((outcome) => outcome.status === 'rejected' && outcome.reason.code);
    expect(new Set(codes)).toEqual(new Set(['TIMED_OUT', 'LANE_FULL']));
    expect(shortages()).toMatchObject([{ limit: 'bufferedBytesMax', action: 'refused', method: 'hang' }]);
    expect(hub.downs()).toEqual([]);
  });

  it('refuse large results while another client does not read, and one that could never fit for good', async () => {
    const { hub, join } = await start({ bufferedBytesMax: 20e6 });
    const { call } = await join();
    await expect(call('bytes', 15.1e6)).rejects.toMatchObject({ code: 'TOO_LARGE', retryable: false });
    const { socket } = await openRaw(hub.url, 'eve');
    socket.pause();
    socket.send(messageOf(callItem(1, 'bytes', 14.9e6)));
    await expect.poll(() => hub.counts.made).toBe(2);
    await expect(call('bytes', 1e6)).rejects.toMatchObject({
      code: 'LANE_FULL',
      effect: 'unknown',
      retryable: true,
    });
    expect([await call('echo', 1), hub.downs()]).toEqual([1, []]);
    socket.resume();
    await expect.poll(() => call('bytes', 1e6).then(({ length }) => length)).toBe(1e6);
  });
});
