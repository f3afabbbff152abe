/** The scheduler of the process, and the pacing of HTTP/1.1 and WebSocket input with it. */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { scheduler as eventLoop } from 'node:timers/promises';
import { Scheduler } from '../scheduler.js';
import { systemClock } from './system-clock.js';

/**
 * The scheduler of all real platforms and sockets, because they share one thread.
 *
 * One lost callback would stop it for the rest of the process, and fake timers drop their callbacks when a test removes
 * them. They replace `setImmediate` in `node:timers` too, possibly before this file is loaded. `yield` waits in the same
 * queue of the event loop, and they do not replace it.
 */
export const systemScheduler: Scheduler = new Scheduler(
  systemClock,
  (callback) => void eventLoop.yield().then(callback),
);

/** Time between two turns of {@link anonymousScheduler}, in milliseconds. */
const pauseMs = 40;
let nextTurn: Promise<void> | undefined;

/**
 * The scheduler for clients that have not authenticated. Its turns are rare, so it gets at most a quarter of the time.
 * In between, the event loop turns quickly, which matters because Node.js accepts one connection in each turn.
 */
export const anonymousScheduler: Scheduler = new Scheduler(systemClock, (callback) => {
  nextTurn ??= eventLoop.wait(pauseMs).then(() => (nextTurn = undefined));
  void nextTurn.then(() => eventLoop.yield()).then(callback);
});

/** For each anonymous TCP socket, the bytes that it may still send at the pace of other clients, to authenticate. */
const credits = new WeakMap<Socket, number>();
const creditBytes = 4096;
/** Continues the input of a TCP socket, if it waits. */
const resumers = new WeakMap<Socket, () => void>();

/** Sets whether the client of a socket has yet to authenticate. Default `false`. */
export function setAnonymous(socket: Socket, isAnonymous: boolean): void {
  const tcp = tcpOf(socket);
  if (isAnonymous) credits.set(tcp, creditBytes);
  else if (credits.delete(tcp)) resumers.get(tcp)?.();
}

/** Returns the scheduler for the input of a socket. */
export function schedulerOf(socket: Socket): Scheduler {
  return credits.get(tcpOf(socket)) === 0 ? anonymousScheduler : systemScheduler;
}

/** Counts work for a socket, if it is anonymous. */
export function spendCredit(socket: Socket, bytes: number): void {
  const credit = credits.get(tcpOf(socket));
  if (credit) credits.set(tcpOf(socket), Math.max(0, credit - bytes));
}

/** Returns the socket below a TLS socket, and any other socket itself. Node.js has no public property for it. */
export function tcpOf(socket: Socket): Socket {
  return (socket as { readonly _parent?: Socket | null })._parent ?? socket;
}

/** Bytes that an HTTP/1.1 parser gets at once. They hold at most about 100 pipelined requests. */
const sliceBytes = 2048;
const pipelinedMax = 256;

/** Number of pipelined requests that wait, by connection. */
const pipelined = new WeakMap<Socket, number>();

/**
 * Runs the handler of an HTTP/1.1 request once the earlier responses on its connection are complete (RFC 9112 §9.3.2),
 * and never if the connection closes first. Before that, Node.js would not report a disconnect to the handler. A
 * connection with more than 256 waiting requests is closed.
 */
export function runInOrder(response: ServerResponse, handle: () => void): void {
  if (response.socket !== null) return handle();
  const { socket } = response.req;
  const count = (change: number): number => {
    const total = (pipelined.get(socket) ?? 0) + change;
    pipelined.set(socket, total);
    return total;
  };
  spendCredit(socket, creditBytes);
  if (count(1) > pipelinedMax) socket.destroy();
  response.once('socket', () => {
    count(-1);
    schedulerOf(socket).later(() => socket.destroyed || handle());
  });
}

/**
 * Makes a socket emit its data in small slices, and only while the turn has time. This bounds the work of parsers that
 * cannot be interrupted, such as those of HTTP/1.1 and WebSocket. Call it after the HTTP server has got the socket.
 */
export function paceInput(socket: Socket): void {
  // Bun parses HTTP and WebSocket without these events.
  if ('bun' in process.versions) return;
  const emit = socket.emit;
  let isWaiting = false;
  const resume = (): void => {
    if (isWaiting) socket.resume();
    isWaiting = false;
  };
  resumers.set(tcpOf(socket), resume);
  socket.emit = (event: string, ...args: unknown[]): boolean => {
    const [chunk] = args;
    const isAnonymous = credits.has(tcpOf(socket));
    if (event === 'close' && pipelined.get(socket) && !isAnonymous) {
      // Node.js aborts every waiting request with an error of its own, and many connections can close at once.
      systemScheduler.later(() => Reflect.apply(emit, socket, [event, ...args]));
      return true;
    }
    if (event !== 'data' || !Buffer.isBuffer(chunk)) return Reflect.apply(emit, socket, [event, ...args]);
    // An anonymous client cannot pile up requests.
    isWaiting ||= (isAnonymous && Boolean(pipelined.get(socket))) || !schedulerOf(socket).hasTime();
    if (isWaiting) {
      socket.pause().unshift(chunk);
      schedulerOf(socket).later(resume);
      return true;
    }
    // It gets one request at a time, and its credit suffices for two.
    const headEnd = isAnonymous ? chunk.subarray(0, sliceBytes).indexOf('\r\n\r\n') : -1;
    const length = headEnd < 0 ? Math.min(chunk.length, sliceBytes) : headEnd + 4;
    spendCredit(socket, headEnd < 0 ? length : sliceBytes);
    if (chunk.length > length) {
      // The rest goes back first, because a listener may pause the socket or put back a part of its slice.
      socket.pause().unshift(chunk.subarray(length));
      socket.resume();
    }
    return Reflect.apply(emit, socket, [event, firstSlice(chunk, length)]);
  };
  // Node's HTTP parser bypasses the socket's events unless they have another listener.
  socket.on('data', ignore);
}

/** Copies a slice of a larger buffer, because a parser that keeps one byte of it would keep the whole buffer. */
function firstSlice(chunk: Buffer, length: number): Buffer {
  if (chunk.length === length && chunk.buffer.byteLength <= sliceBytes) return chunk;
  const slice = Buffer.allocUnsafeSlow(length);
  chunk.copy(slice);
  return slice;
}

/** Reverts {@link paceInput}. */
export function endPacing(socket: Socket): void {
  Reflect.deleteProperty(socket.off('data', ignore), 'emit');
}

function ignore(): void {}
