/** A fault that the proxy does not inject would let other tests pass without testing anything. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { FaultProxy, type FaultProxyOptions } from './fault-proxy.js';
import { waitFor } from './processes.js';

/** Starts a proxy before a server that greets each client and closes. `read` returns what a new client receives. */
async function start(options?: FaultProxyOptions) {
  let served = 0;
  const server = createServer((socket) => socket.on('close', () => served++).end('hello'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const proxy = await FaultProxy.start(`tcp://127.0.0.1:${(server.address() as AddressInfo).port}`, options);
  onTestFinished(() => {
    proxy.close();
    server.close();
  });
  const read = () => text(connect(Number(new URL(proxy.url).port), '127.0.0.1'));
  return { proxy, read, untilServed: () => waitFor('the server to close', () => served > 0) };
}

it('delivers changed and delayed data before the end of the connection', async () => {
  const { read } = await start({
    onConnection({ fromServer }) {
      fromServer.delayMs = 300;
      fromServer.onChunk = (chunk) => chunk.write('j');
    },
  });
  const startMs = performance.now();
  expect(await read()).toBe('jello');
  expect(performance.now() - startMs).toBeGreaterThan(299);
});

it('holds back even the chunk that decides on the fault, and loses nothing', async () => {
  const { proxy, read, untilServed } = await start({
    onConnection({ fromServer }) {
      if (proxy.accepted === 1) fromServer.onChunk = () => fromServer.setHeld(true);
    },
  });
  const held = read();
  await untilServed();
  expect(await Promise.race([held, read().then(() => 'overtaken')])).toBe('overtaken');
  proxy.release();
  expect(await held).toBe('hello');
});

it('drops the data and the end of new connections until a reset', async () => {
  const { proxy, read, untilServed } = await start();
  proxy.dropUntilReset('fromServer');
  const dropped = read();
  await untilServed();
  proxy.reset();
  await expect(dropped).rejects.toMatchObject({ code: 'ECONNRESET' });
  expect(await read()).toBe('hello');
});
