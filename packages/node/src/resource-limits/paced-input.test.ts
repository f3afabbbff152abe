import { EventEmitter, once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { scheduler as eventLoop } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { anonymousScheduler, paceInput, runInOrder, runWhileOpen, setAnonymous } from './paced-input.js';

it('passes all input on in slices that do not keep the buffer in which it arrived', async () => {
  const socket = new PassThrough();
  const slices: Buffer[] = [];
  paceInput(socket as unknown as Socket);
  socket.on('data', (slice: Buffer) => slices.push(slice));
  const input = Buffer.from(Array.from({ length: 61_001 }, (_, at) => at % 251));
  await once(socket.end(input), 'end');
  expect(Buffer.concat(slices).equals(input)).toBe(true);
  expect(Math.max(...slices.map(({ buffer }) => buffer.byteLength))).toBeLessThanOrEqual(2048);
});

it('passes the requests of an anonymous client on one at a time', async () => {
  const socket = new PassThrough();
  const slices: string[] = [];
  setAnonymous(socket as unknown as Socket, true);
  paceInput(socket as unknown as Socket);
  socket.on('data', (slice: Buffer) => slices.push(String(slice)));
  const requests = Array(5).fill('GET / HTTP/1.1\r\n\r\n');
  await once(socket.end(requests.join('')), 'end');
  expect(slices).toEqual(requests);
});

it('gives anonymous clients no turn while each turn of the event loop accepts a connection', async () => {
  await anonymousScheduler.wait();
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  onTestFinished(() => void vi.restoreAllMocks());
  let hasRun = false;
  const turn = anonymousScheduler.wait().then(() => (hasRun = true));
  const socket = new PassThrough() as unknown as Socket;
  for (const endMs = Date.now() + 100; Date.now() < endMs; await eventLoop.yield())
    setAnonymous(socket, true);
  expect(hasRun).toBe(false);
  await turn;
});

it('drops the waiting work of a connection that closes', async () => {
  const socket = new EventEmitter();
  const task = vi.fn();
  runWhileOpen(anonymousScheduler, socket, task);
  socket.emit('close');
  await anonymousScheduler.wait();
  expect(task).not.toHaveBeenCalled();
});

it('limits the memory of the pipelined requests of all connections, until these close', async () => {
  const rawHeaders = Array(8000).fill('ab');
  const pipeline = (count: number) => {
    const socket = new PassThrough();
    for (let at = 0; at < count; at++) {
      const response = Object.assign(new EventEmitter(), { socket: null, req: { socket, rawHeaders } });
      runInOrder(response as unknown as ServerResponse, () => {});
    }
    return socket;
  };
  const sockets = [100, 200, 200, 200, 1].map(pipeline);
  const closed = sockets.map(({ destroyed }) => destroyed);
  await Promise.all(sockets.map((socket) => once(socket.destroy(), 'close')));
  expect(closed).toMatchObject({ 0: false, 3: true, 4: false });
  const later = pipeline(100);
  expect(later.destroyed).toBe(false);
  later.destroy();
});
