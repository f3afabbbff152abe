/**
 * Limits the time that the input of clients gets in one turn of the event loop. Node.js reads up to 2 MiB from every
 * socket before it runs a timer, so without this limit a client could delay the heartbeats of a leader for seconds.
 * The state is global, because all servers of a process share one thread.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers';

const turnMs = 10;
/** The least time that a waiting task gets. */
const shareMsMin = 0.1;
/** Bytes that an HTTP/1.1 parser gets at once. They hold at most about 100 pipelined requests. */
const sliceBytes = 2048;
const pipelinedMax = 256;

/** Number of pipelined requests that wait, by connection. */
const pipelined = new WeakMap<Socket, number>();

/** Tasks that wait for time, oldest first. */
const waiting = new Set<() => void>();
/** Number of scheduled calls of `runOldest`. Each task has its own call, so that its promise callbacks count. */
let runners = 0;
let turnEndMs: number | undefined;
let shareEndMs = 0;

/** Returns whether the caller may go on working. If not, it passes the rest of its work to {@link runLater}. */
export function turnHasTime(): boolean {
  const nowMs = performance.now();
  startTurn(nowMs);
  return nowMs < shareEndMs;
}

/**
 * Runs a task when the event loop has time for it. Waiting tasks run in order and get equal shares of a turn. A task
 * that is already waiting is not added again.
 */
export function runLater(task: () => void): void {
  startTurn(performance.now());
  waiting.add(task);
  if (runners >= Math.min(waiting.size, turnMs / shareMsMin)) return;
  runners += 1;
  setImmediate(runOldest);
}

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
  if (count(1) > pipelinedMax) socket.destroy();
  response.once('socket', () => {
    count(-1);
    runLater(() => socket.destroyed || handle());
  });
}

/**
 * Makes a socket emit its data in small slices, and only while {@link turnHasTime}. This bounds the work of parsers that
 * cannot be interrupted, such as those of HTTP/1.1 and WebSocket. Call it after the HTTP server has got the socket.
 */
export function paceInput(socket: Socket): void {
  // Bun parses HTTP and WebSocket without these events.
  if ('bun' in process.versions) return;
  const emit = socket.emit;
  let isWaiting = false;
  const resume = (): void => {
    isWaiting = false;
    socket.resume();
  };
  socket.emit = (event: string, ...args: unknown[]): boolean => {
    const [chunk] = args;
    if (event === 'close' && pipelined.get(socket)) {
      // Node.js aborts every waiting request with an error of its own, and many connections can close at once.
      runLater(() => Reflect.apply(emit, socket, [event, ...args]));
      return true;
    }
    if (event !== 'data' || !Buffer.isBuffer(chunk)) return Reflect.apply(emit, socket, [event, ...args]);
    isWaiting ||= !turnHasTime();
    if (isWaiting) {
      socket.pause().unshift(chunk);
      runLater(resume);
      return true;
    }
    if (chunk.length > sliceBytes) {
      // The rest goes back first, because a listener may pause the socket or put back a part of its slice.
      socket.pause().unshift(chunk.subarray(sliceBytes));
      socket.resume();
    }
    return Reflect.apply(emit, socket, [event, chunk.subarray(0, sliceBytes)]);
  };
  // Node's HTTP parser bypasses the socket's events unless they have another listener.
  socket.on('data', () => {});
}

/** Reverts {@link paceInput}. */
export function endPacing(socket: Socket): void {
  Reflect.deleteProperty(socket, 'emit');
}

function startTurn(nowMs: number): void {
  if (turnEndMs !== undefined) return;
  turnEndMs = nowMs + turnMs;
  shareEndMs = turnEndMs;
  setImmediate(() => {
    turnEndMs = undefined;
  });
}

function runOldest(): void {
  const nowMs = performance.now();
  startTurn(nowMs);
  const [task] = waiting;
  try {
    if (task === undefined || nowMs >= (turnEndMs ?? 0)) return;
    shareEndMs = Math.min(turnEndMs ?? 0, nowMs + Math.max(shareMsMin, turnMs / waiting.size));
    waiting.delete(task);
    task();
  } finally {
    if (waiting.size >= runners) setImmediate(runOldest);
    else runners -= 1;
  }
}
