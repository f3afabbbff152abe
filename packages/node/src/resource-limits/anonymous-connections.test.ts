import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { AnonymousConnections } from './anonymous-connections.js';
import { anonymousScheduler, schedulerOf, spendCredit, systemScheduler } from './paced-input.js';

let anonymous: AnonymousConnections;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  anonymous = new AnonymousConnections({ headerBytesMax: 16_384, deadlineMs: 1000, bytesMax: 200_000 });
});
afterEach(() => void vi.useRealTimers());

function accept(remoteAddress = 'attacker'): Socket {
  const socket = Object.assign(new PassThrough(), { remoteAddress, bytesRead: 0 }) as unknown as Socket;
  anonymous.add(socket);
  vi.advanceTimersByTime(1);
  return socket;
}

it('closes the oldest connections of the address that floods, and none that has authenticated', () => {
  const other = accept('other');
  const known = accept();
  anonymous.remove(known);
  const flood = Array.from({ length: 20 }, () => accept());
  expect([other.destroyed, known.destroyed]).toEqual([false, false]);
  expect(flood.map(({ destroyed }) => destroyed)).toEqual(flood.map((_, at) => at < 5));
});

it.each<[string, (socket: Socket) => unknown]>([
  ['requests', (socket) => anonymous.hold(socket, 190_000)],
  ['input', (socket) => Object.assign(socket, { bytesRead: 30_000 })],
  ['unread output', (socket) => socket.write(Buffer.alloc(190_000))],
])('counts the %s of a connection', (_, use) => {
  const modest = accept();
  const greedy = accept();
  vi.advanceTimersByTime(10);
  use(greedy);
  vi.advanceTimersByTime(100);
  expect([modest.destroyed, greedy.destroyed]).toEqual([false, true]);
});

it('closes a connection at its deadline, unless a request is open', () => {
  const idle = accept();
  const waiting = accept();
  anonymous.hold(waiting, 1);
  vi.advanceTimersByTime(1100);
  expect([idle.destroyed, waiting.destroyed]).toEqual([true, false]);
});

it('gives only the first kilobytes the time of authenticated clients', () => {
  const socket = accept();
  spendCredit(socket, 4000);
  expect(schedulerOf(socket)).toBe(systemScheduler);
  spendCredit(socket, 4000);
  expect(schedulerOf(socket)).toBe(anonymousScheduler);
  anonymous.remove(socket);
  expect(schedulerOf(socket)).toBe(systemScheduler);
});
