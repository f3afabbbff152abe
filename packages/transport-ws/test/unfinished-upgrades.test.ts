/**
 * Upgrade requests with an unfinished body, on each kind of listener. Node.js wraps the socket of such a request, and
 * an error of that wrapper can end the process.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { ManualClock } from '@synod/core/memory';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createAuthority, issueCertificate } from '../src/certificates.js';
import type { WebSocketTransportOptions } from '../src/index.js';
import { upgradeRequest } from './raw-peer.js';
import { closeNodes, nextTurn, portOf, startNode, type TestNode } from './test-node.js';

const authority = createAuthority({ name: 'test', days: 1 });
const keys = issueCertificate(authority, { dnsNames: ['b'], days: 1 });
const token = 'a token of 16 bytes or more';
const path = '/peers';
const upgrade = upgradeRequest('Content-Length: 500\r\n', path);
const plainRequest = `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;
/** Node.js answers these requests itself, and pauses its parser because 64 KiB of answers wait. */
const backlog = 'GET / HTTP/1.1\r\nHost: x\r\nExpect: x\r\n\r\n'.repeat(440);
const invalidRecord = Buffer.from(`1703030020${'00'.repeat(32)}`, 'hex');

beforeEach(() => {
  const onUncaught = vi.fn();
  process.on('uncaughtExceptionMonitor', onUncaught);
  return async () => {
    await nextTurn();
    process.off('uncaughtExceptionMonitor', onUncaught);
    expect(onUncaught).not.toHaveBeenCalled();
  };
});
afterEach(closeNodes);

describe('an upgrade with an unfinished body does not end the process', () => {
  it.each([
    ['its own port', () => startNode('b', { token })],
    ['a shared HTTP server', () => startOn(createServer())],
  ])('on %s, if a reset follows', async (_, start) => {
    const b = await start();
    const socket = connect(portOf(b), '127.0.0.1');
    socket.once('data', () => socket.resetAndDestroy());
    socket.write(upgrade);
    await untilClosed(socket);
    expect(rejectionsOf(b)).toEqual(['MALFORMED_HTTP']);
  });

  describe.each([
    [
      'its own TLS port',
      () => startNode('b', { token, tls: { ...keys, ca: authority.cert, mutual: false } }),
    ],
    ['a shared HTTPS server', () => startOn(createSecureServer(keys))],
  ])('on %s', (_, start) => {
    it('if an invalid TLS record follows', async () => {
      const b = await start();
      await sendRecords(b, [upgrade], invalidRecord);
      expect(rejectionsOf(b)).toEqual(['MALFORMED_HTTP']);
    });

    it('if it is pipelined, and a part of the body follows', async () => {
      const b = await start();
      await sendRecords(b, [backlog + upgrade, 'x']);
      expect(rejectionsOf(b)).toEqual(['MALFORMED_HTTP']);
    });
  });

  it('as the second request to a shared server', async () => {
    const b = await startOn(createSecureServer(keys));
    await sendRecords(b, [plainRequest + upgrade], invalidRecord);
    expect(rejectionsOf(b)).toEqual(['NOT_WEBSOCKET']);
  });

  it('above the rate limit of a shared server', async () => {
    const limits = { handshakeBurstPerAddress: 1 };
    const b = await startOn(createSecureServer(keys), { limits, clock: new ManualClock() });
    await sendRecords(b, [plainRequest]);
    await sendRecords(b, [upgrade], invalidRecord);
    expect(rejectionsOf(b)).toEqual(['NOT_WEBSOCKET', 'RATE_LIMITED_ADDRESS']);
  });
});

async function startOn(server: Server, options: Partial<WebSocketTransportOptions> = {}): Promise<TestNode> {
  server.listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return await startNode('b', { token, listen: { server, path }, ...options });
}

/** Sends the texts as separate TLS records and then `unencrypted`, in one TCP write. Waits until the connection closes. */
async function sendRecords(node: TestNode, texts: string[], unencrypted = Buffer.alloc(0)): Promise<void> {
  const tcp = connect(portOf(node), '127.0.0.1');
  const wire = new Duplex({
    read() {},
    write(bytes, _encoding, done) {
      tcp.write(bytes);
      done();
    },
  });
  tcp.on('data', (bytes) => wire.push(bytes));
  const secure = connectTls({ socket: wire, ca: authority.cert, servername: 'b' });
  secure.on('error', () => {});
  await once(secure, 'session');
  tcp.cork();
  for (const text of texts) await new Promise((resolve) => secure.write(text, resolve));
  tcp.end(unencrypted);
  await untilClosed(tcp);
  secure.destroy();
}

function untilClosed(socket: Socket): Promise<unknown> {
  socket.on('error', () => {});
  return new Promise((resolve) => socket.on('close', resolve));
}

function rejectionsOf({ recorder }: TestNode): string[] {
  return recorder.events('connectionRejected').map(({ reason }) => reason);
}
