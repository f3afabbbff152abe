import { once } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { paceInput, setAnonymous } from './paced-input.js';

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
