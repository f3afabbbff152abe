/** A graceful close waits for open calls, so their handlers can still make the calls that they need. */
import { deferred } from '@synod/core/toolkit';
import { afterEach, describe, expect, it } from 'vitest';
import { type ClientCall, type IncomingCall, typedCalls } from '../src/index.js';
import { closeNodes, failureOf, startNode, startPair, untilUp, urlOf } from './test-node.js';
import { serve, startClient, startServer } from './test-server.js';

afterEach(closeNodes);

const patient = { drainMs: 600_000 };
const files = {
  async *file(name: string) {
    yield name;
  },
};

/** Returns a handler's body, which reads two files once the test lets it go on. */
function createUpload() {
  const [began, mayGoOn] = [deferred(), deferred()];
  const run = async (read: (name: string) => AsyncIterable<string>) => {
    began.resolve();
    await mayGoOn.promise;
    return [...(await Array.fromAsync(read('one'))), ...(await Array.fromAsync(read('two')))];
  };
  return { run, began: began.promise, goOn: mayGoOn.resolve };
}

describe.each(['server', 'client'] as const)('while the %s closes', (side) => {
  async function connect() {
    const hub = await startServer();
    const tab = await startClient(hub.url);
    /** Resolves once the other end knows of the close. */
    const close = async () => {
      const closed = (side === 'server' ? hub.server : tab.client).close(patient);
      await (side === 'server'
        ? expect.poll(() => tab.client.id).toBeUndefined()
        : hub.call('ada', 'echo', 1).catch(() => {}));
      return { closed };
    };
    return { hub, tab, close };
  }

  it.each([0, 1])('a second close with a drainMs of %d ends the wait for an open call', async (drainMs) => {
    const { hub, tab, close } = await connect();
    const failure = failureOf(tab.call('hang', undefined, { timeoutMs: 300_000 }));
    await expect.poll(() => hub.counts.running).toBe(1);
    const { closed } = await close();
    await (side === 'server' ? hub.server : tab.client).close({ drainMs });
    await closed;
    expect(await failure).toMatchObject({ effect: 'unknown' });
  });

  it('a handler of the server reads an upload from its caller', async () => {
    const { hub, tab, close } = await connect();
    const upload = createUpload();
    const callTab = typedCalls<typeof files>(hub.server);
    typedCalls(tab.client, files);
    const call = serve(hub, {
      upload: (_: undefined, { connection }: ClientCall) =>
        upload.run((name) => callTab.stream(connection, 'file', name)),
    })(tab);
    const result = call('upload');
    await upload.began;
    const { closed } = await close();
    upload.goOn();
    expect(await result).toEqual(['one', 'two']);
    await closed;
  });

  it('a handler of the client reads a download from the server', async () => {
    const { hub, tab, close } = await connect();
    const download = createUpload();
    const call = serve(hub, files)(tab);
    const methods = { download: () => download.run((name) => call.stream('file', name)) };
    typedCalls(tab.client, methods);
    const result = typedCalls<typeof methods>(hub.server)('ada', 'download');
    await download.began;
    const { closed } = await close();
    download.goOn();
    expect(await result).toEqual(['one', 'two']);
    await closed;
  });

  it('busy ends do not keep each other from closing, and no call has an unknown effect', async () => {
    const hub = await startServer();
    const { client, call } = await startClient(hub.url, { reconnect: false });
    const callUntilFailure = async (at: number) => {
      for (;;) await (at % 2 === 0 ? call('echo', 1) : hub.call('ada', 'echo', 1));
    };
    const effects = Array.from({ length: 20 }, (_, at) => callUntilFailure(at).catch(({ effect }) => effect));
    await call('echo', 1);
    await (side === 'server' ? hub.server : client).close(patient);
    expect(new Set(await Promise.all(effects))).toEqual(new Set(['none']));
  });
});

describe('in the mesh', () => {
  it.each(['a', 'b', 'ab'])(
    'a handler of b reads an upload from a while closing %s, and other calls are refused',
    async (ids) => {
      const { a, b } = await startPair();
      const upload = createUpload();
      const callA = typedCalls<typeof files>(b.transport);
      const methods = {
        upload: (_: undefined, { from }: IncomingCall) =>
          upload.run((name) => callA.stream(from, 'file', name)),
      };
      typedCalls(a.transport, files);
      typedCalls(b.transport, methods);
      const result = typedCalls<typeof methods>(a.transport)('b', 'upload');
      await upload.began;
      const closing = [a, b].filter(({ transport }) => ids.includes(transport.local));
      const closed = Promise.all(closing.map(({ transport }) => transport.close(patient)));
      await expect
        .poll(() => failureOf(callA.stream('a', 'file', 'unrelated').next()))
        .toMatchObject({ code: ids === 'a' ? 'DRAINING' : 'CLOSED', effect: 'none' });
      upload.goOn();
      expect(await result).toEqual(['one', 'two']);
      for (const report of await closed) expect(report.unconfirmed).toEqual([]);
    },
  );

  it('a handler of a closing node calls a third node, but not once its own call has ended', async () => {
    const { a, b } = await startPair();
    const c = await startNode('c', { peers: { b: urlOf(b) } });
    b.transport.updatePeers({ a: urlOf(a), c: urlOf(c) });
    await untilUp(b, 'c');
    typedCalls(c.transport, files);
    const callC = typedCalls<typeof files>(b.transport);
    const [upload, afterwards] = [createUpload(), createUpload()];
    let late: Promise<unknown> | undefined;
    const methods = {
      upload: () => upload.run((name) => callC.stream('c', 'file', name)),
      leaveWork() {
        late = failureOf(afterwards.run((name) => callC.stream('c', 'file', name)));
      },
    };
    typedCalls(b.transport, methods);
    const call = typedCalls<typeof methods>(a.transport);
    await call('b', 'leaveWork');
    const result = call('b', 'upload');
    await upload.began;
    const closed = b.transport.close(patient);
    await expect.poll(() => failureOf(a.transport.call('b', 'missing'))).toMatchObject({ code: 'DRAINING' });
    afterwards.goOn();
    expect(await late).toMatchObject({ code: 'CLOSED' });
    upload.goOn();
    expect(await result).toEqual(['one', 'two']);
    await closed;
  });
});
