/** The client of `@synod/transport-ws`, and what it hands to a page, in Vue's reactive state. */
import { createWebSocketServer, createWebSocketTransport, typedCalls } from '@synod/transport-ws';
import { createWebSocketClient, type IncomingCall } from '@synod/transport-ws/client';
import { expect, it, onTestFinished } from 'vitest';
import { reactive } from 'vue';

it('a client, its streams, its views and its incoming calls work there', async () => {
  const server = createWebSocketServer({
    listen: 0,
    authenticate: () => ({ id: 'ada' }),
    limits: { connectionsPerIdMax: 1 },
  });
  const methods = {
    async *view(state: unknown) {
      yield { type: 'snapshot' as const, state };
    },
  };
  const pageMethods = {
    isAborted: (_: undefined, call: IncomingCall) => reactive({ call }).call.signal.aborted,
  };
  const callPage = typedCalls<typeof pageMethods>(server, methods);
  await server.start();
  onTestFinished(() => server.close());

  const state = reactive({
    client: createWebSocketClient({ url: server.address?.url ?? '' }),
    input: new Set([new Date(5)]),
  });
  const call = typedCalls<typeof methods>(state.client, pageMethods);
  await state.client.start();
  const open = reactive({ stream: call.stream('view', state.input), view: call.follow('view', state.input) });
  for (const updates of [open.stream, open.view]) {
    expect((await updates.next()).value).toEqual({ type: 'snapshot', state: new Set([new Date(5)]) });
    await updates.return?.();
  }
  expect(await callPage('ada', 'isAborted')).toBe(false);
  await state.client.close();
});

it('a server and a transport work there too', async () => {
  const { server, transport } = reactive({
    server: createWebSocketServer({ listen: 0, authenticate: () => ({ id: 'ada' }) }),
    transport: createWebSocketTransport({ cluster: 'test', id: 'a', listen: { port: 0 }, peers: {} }),
  });
  await Promise.all([server.start(), transport.start()]);
  expect([server.connected(), transport.local]).toEqual([[], 'a']);
  await Promise.all([server.close(), transport.close()]);
});
