/**
 * Input that is cheap to send never holds the event loop for long. The clock is virtual: it advances by a fixed cost for
 * each call or message that the server handles, so the tests count work and do not depend on the machine.
 */
import { connect } from 'node:net';
import { status } from '@synod/etcd-client/internal/wire';
import { eventually } from '@synod/testing/internal/processes';
import { expect, onTestFinished, test, vi } from 'vitest';
import { encodeHeaders } from '../../src/wire/hpack.js';
import { flags, frameTypes } from '../../src/wire/http2-frames.js';
import { recordKeys } from '../support/hashed-keys.js';
import { frame, framed, preface, rawClient, serve } from './stub-server.js';

const units = 1200;
const unitMs = 0.5;

function open(id: number, method: string, frameFlags = 0): Buffer {
  const headers = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': `/etcdserverpb.${method}`,
    'content-type': 'application/grpc',
  };
  return frame(frameTypes.headers, flags.endHeaders | frameFlags, id, encodeHeaders(headers));
}

function streams(count: number, framesOf: (id: number) => Buffer[]): Buffer {
  return Buffer.concat([preface, ...Array.from({ length: count }, (_, at) => framesOf(2 * at + 1)).flat()]);
}

/** Starts a server, and records the largest number of units that it handles in one turn of the event loop. */
async function measuredServer() {
  const work = { total: 0, inTurn: 0, inTurnMax: 0 };
  const startMs = performance.now();
  const realNow = performance.now;
  performance.now = () => startMs + work.total * unitMs;
  onTestFinished(() => {
    performance.now = realNow;
  });
  const count = (): void => {
    work.total += 1;
    if (work.inTurn++ === 0) setImmediate(() => Object.assign(work, { inTurn: 0 }));
    work.inTurnMax = Math.max(work.inTurnMax, work.inTurn);
  };
  const authorize = vi.fn();
  const served = await serve(
    { Watch: { Watch: () => ({ onMessage: count }) } },
    { onCall: count, authorize },
  );
  served.server.on('request', ({ method }) => method === 'GET' && count());
  const send = (bytes: Buffer | string) => {
    const socket = connect(served.port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.resume().write(bytes);
    return socket;
  };
  const expectShortTurns = async (): Promise<void> => {
    await eventually(() => expect(work.total).toBeGreaterThanOrEqual(units));
    expect(work.inTurnMax * unitMs).toBeLessThan(100);
  };
  return { url: served.url, work, authorize, send, expectShortTurns };
}

const emptyRequests = (count: number) => streams(count, (id) => [open(id, 'KV/Put', flags.endStream)]);

test.each([
  ['empty requests', emptyRequests(units)],
  [
    'rapid resets',
    streams(units, (id) => [open(id, 'KV/Put'), frame(frameTypes.reset, 0, id, [0, 0, 0, 8])]),
  ],
  [
    'resets by the server',
    streams(units, (id) => [open(id, 'KV/Put'), frame(frameTypes.windowUpdate, 0, id, [127, 255, 255, 255])]),
  ],
  [
    'messages in one frame',
    streams(1, (id) => [open(id, 'Watch/Watch'), frame(frameTypes.data, 0, id, Buffer.alloc(5 * units))]),
  ],
  ['pipelined requests of HTTP/1.1', 'GET / HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(units)],
  [
    'messages of a JSON stream',
    `POST /v3/watch HTTP/1.1\r\nhost: a\r\ncontent-length: ${2 * units}\r\n\r\n${'{}'.repeat(units)}`,
  ],
])('a flood of %s is handled in short turns', async (_, bytes) => {
  const { send, expectShortTurns } = await measuredServer();
  send(bytes);
  await expectShortTurns();
});

test('connections share the time of a turn', async () => {
  const { send, authorize, expectShortTurns } = await measuredServer();
  const sockets = Array.from({ length: 60 }, () => send(streams(1, (id) => [open(id, 'KV/Put')])));
  await eventually(() => expect(authorize).toHaveBeenCalledTimes(60));
  const flood = emptyRequests(1 + units / 60).subarray(emptyRequests(1).length);
  for (const socket of sockets) socket.write(flood);
  await expectShortTurns();
});

test('the streams of a closed connection end in short turns', async () => {
  const { send, authorize, expectShortTurns } = await measuredServer();
  const socket = send(streams(units, (id) => [open(id, 'Watch/Watch')]));
  await eventually(() => expect(authorize).toHaveBeenCalledTimes(units));
  socket.destroy();
  await expectShortTurns();
});

test('a flood does not make other connections wait for its end', async () => {
  const { send, url, work } = await measuredServer();
  send(emptyRequests(3 * units));
  expect(await rawClient(url).call('KV/Put', framed())).toBe(status.ok);
  expect(work.total).toBeLessThan(units);
});

test('the id of a stream is not used as a key, which V8 would hash without a seed', async () => {
  const { send, authorize } = await measuredServer();
  const keys = recordKeys();
  send(Buffer.concat([preface, open(1_234_567_891, 'Watch/Watch')]));
  await eventually(() => expect(authorize).toHaveBeenCalled());
  expect(keys).not.toContain(1_234_567_891);
});
