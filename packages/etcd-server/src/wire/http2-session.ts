/**
 * The server side of an HTTP/2 connection (RFC 9113), without push and priorities.
 *
 * `node:http2` cannot be used: etcd's Go client sends a whole URL as `:authority` in its maintenance calls, and Node
 * resets such requests. It has no option to accept them.
 */

import { randomInt } from 'node:crypto';
import type { Socket } from 'node:net';
import { DecodeError } from '@synod/core';
import { ownCopy } from '@synod/core/toolkit';
import { ByteQueue } from '@synod/etcd-client/internal/wire';
import { runWhileOpen, schedulerOf, spendCredit, systemScheduler } from '@synod/node/internal';
import { PendingMap } from '@synod/node/internal/tasks';
import { HeaderDecoder, type HeaderList, headerBytesMax } from './hpack.js';
import {
  defaultWindowBytes,
  errorCodes,
  FrameWriter,
  flags,
  frameHeaderBytes,
  frameTypes,
  payloadBytesMax,
} from './http2-frames.js';
import { Http2Stream, type StreamOwner } from './http2-stream.js';

/** A header block that is continued in further frames. */
interface OpenBlock {
  readonly id: number;
  readonly endsStream: boolean;
  readonly parts: Buffer[];
  bytes: number;
}

/** Serves a new stream. If it returns a promise, no further frame is handled until that has resolved. */
type StreamHandler = (stream: Http2Stream) => Promise<void> | undefined;

/** A violation of the protocol that ends the connection (§5.4.1). */
class ConnectionError extends Error {
  readonly code: number;

  constructor(code: number) {
    super(`HTTP/2 error ${code}`);
    this.code = code;
  }
}

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const settingIds = { enablePush: 2, streamsMax: 3, initialWindow: 4, frameBytesMax: 5, headerBytesMax: 6 };
const settingBytes = 6;
/**
 * Received data is consumed immediately, so this window limits only the bytes in flight. Each call enforces its own
 * memory limit.
 */
const receiveWindowBytes = 4 * 1024 * 1024;
const int31Max = 2 ** 31 - 1;
/** Maximum size of the frames of a header block. Huffman coding can make headers almost four times as long. */
const blockBytesMax = 4 * headerBytesMax;
/** An empty frame counts as this many bytes towards `blockBytesMax`, so that a client cannot send many of them. */
const emptyFrameBytes = blockBytesMax / 8;
/**
 * Amounts that a frame and a new stream deduct from the small credit of an unauthenticated client. Once the credit is
 * spent, the client's input gets a lower priority. With these amounts, that happens by the start of its second call.
 */
const creditBytes = { frame: 256, stream: 2048 };
const priorityBytes = 5;
/** Number of reset streams to remember, in order to ignore their frames that were still in flight (§5.1). */
const resetIdsMax = 1024;
/**
 * Stream ids are multiplied by this secret number to form the keys of `#streams`. Clients choose the ids, and V8 hashes
 * numbers without a seed, so a client could otherwise force hash collisions. An odd factor keeps the keys distinct.
 * This is cheaper than converting the ids to strings, which V8 hashes with a seed.
 */
const idFactor = 2 * randomInt(2 ** 30) + 1;
/** Time for the client to send its preface, and to close a connection that the server has ended. */
const waitMs = 10_000;
/**
 * Rate limit for frames that are cheap to send but expensive to handle: resets (CVE-2023-44487) and changes of the
 * initial window. The burst is large because etcd's clients end every watch with a reset.
 */
const workLimit = { burst: 200_000, perMs: 10 };

/** One connection. */
export class Http2Session implements StreamOwner {
  readonly writer: FrameWriter;
  readonly blocked = new Set<Http2Stream>();
  initialWindow = defaultWindowBytes;
  readonly #socket: Socket;
  readonly #streamsMax: number;
  readonly #onStream: StreamHandler;
  readonly #streams = new PendingMap<Http2Stream>();
  readonly #input = new ByteQueue();
  readonly #decoder = new HeaderDecoder();
  readonly #resetIds = new Set<number>();
  #timer: NodeJS.Timeout;
  #block: OpenBlock | undefined;
  #hasPreface = false;
  #hasSettings = false;
  /** Whether frame handling waits for a later turn of the event loop, or for a new stream's handler (`#opening`). */
  #isWaiting = false;
  #opening: Promise<void> | undefined;
  #lastId = 0;
  /** The last stream id that GOAWAY has named, once the connection is draining. */
  #finalId: number | undefined;
  #consumedBytes = 0;
  /** Time at which the token bucket of {@link workLimit} will be full again. */
  #workRestoredMs = 0;

  constructor(socket: Socket, streamsMax: number, onStream: StreamHandler) {
    this.#socket = socket;
    this.#streamsMax = streamsMax;
    this.#onStream = onStream;
    this.writer = new FrameWriter(socket, () => {
      this.#regulateInput();
      this.#resumeBlocked();
    });
    const settings = [
      encodeSetting(settingIds.streamsMax, streamsMax),
      encodeSetting(settingIds.initialWindow, receiveWindowBytes),
      encodeSetting(settingIds.headerBytesMax, headerBytesMax),
    ];
    this.writer.write(frameTypes.settings, 0, 0, Buffer.concat(settings));
    this.writer.writeNumbers(frameTypes.windowUpdate, 0, receiveWindowBytes - defaultWindowBytes);
    const destroy = () => socket.destroy();
    this.#timer = setTimeout(destroy, waitMs);
    socket.on('close', () => {
      clearTimeout(this.#timer);
      this.#closeStreams();
    });
    socket
      .on('error', destroy)
      .on('end', destroy)
      .on('data', (chunk: Buffer) => {
        this.#input.append(chunk);
        if (!this.#isWaiting) this.#receive();
      })
      .resume();
  }

  /** Refuses new streams, and ends the connection when the open ones are complete (§6.8). */
  drain(code: number = errorCodes.none): void {
    if (this.#finalId !== undefined && code === errorCodes.none) return;
    this.#finalId ??= this.#lastId;
    this.writer.writeNumbers(frameTypes.goAway, 0, this.#finalId, code);
    this.#endIfDrained();
  }

  /** Ends the connection. The client gets some time to close its side, so that it sees no connection reset. */
  end(lingerMs: number): void {
    if (this.#socket.destroyed) return;
    this.writer.flush();
    this.#socket.end();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#socket.destroy(), lingerMs);
  }

  sendReset(id: number, code: number): void {
    this.writer.writeNumbers(frameTypes.reset, id, code);
    if (this.#resetIds.add(id).size <= resetIdsMax) return;
    const [oldest = id] = this.#resetIds;
    this.#resetIds.delete(oldest);
  }

  remove(stream: Http2Stream): void {
    this.#streams.delete(Math.imul(stream.id, idFactor));
    this.blocked.delete(stream);
    this.#endIfDrained();
  }

  /** Handles received frames until the scheduler's time budget for this turn of the event loop is used up. */
  #receive(): void {
    this.#opening = undefined;
    this.#isWaiting = !schedulerOf(this.#socket).hasTime();
    try {
      if (!this.#socket.writable) this.#input.take();
      else if (!this.#isWaiting && this.#readPreface()) this.#input.take(this.#readFrames(this.#input.bytes));
    } catch (error) {
      if (error instanceof ConnectionError) this.drain(error.code);
      else this.drain(error instanceof DecodeError ? errorCodes.compression : errorCodes.internal);
      this.end(waitMs);
      this.#closeStreams();
    }
    if (this.#isWaiting) this.#receiveLater();
    else this.#input.retain();
    this.#regulateInput();
  }

  #receiveLater(): void {
    const receive = () => this.#receive();
    if (this.#opening !== undefined) void this.#opening.then(receive);
    else if (!this.#socket.destroyed) runWhileOpen(schedulerOf(this.#socket), this.#socket, receive);
  }

  #regulateInput(): void {
    if (this.#isWaiting || this.writer.isCongested) this.#socket.pause();
    else this.#socket.resume();
  }

  /** Returns whether the preface has arrived. */
  #readPreface(): boolean {
    if (this.#hasPreface || this.#input.bytes.length < preface.length) return this.#hasPreface;
    check(this.#input.take(preface.length).equals(preface));
    this.#hasPreface = true;
    return true;
  }

  /** Handles complete frames until the session has to wait (`#isWaiting`). Returns the number of bytes consumed. */
  #readFrames(bytes: Buffer): number {
    let at = 0;
    while (at + frameHeaderBytes <= bytes.length && !this.#isWaiting) {
      const length = bytes.readUIntBE(at, 3);
      check(length <= payloadBytesMax, errorCodes.frameSize);
      const end = at + frameHeaderBytes + length;
      if (end > bytes.length) break;
      const id = bytes.readUInt32BE(at + 5) & int31Max;
      this.#handleFrame(bytes[at + 3] ?? 0, bytes[at + 4] ?? 0, id, bytes.subarray(end - length, end));
      at = end;
      spendCredit(this.#socket, creditBytes.frame);
      this.#isWaiting =
        this.#opening !== undefined || (at < bytes.length && !schedulerOf(this.#socket).hasTime());
    }
    return at;
  }

  #handleFrame(type: number, frameFlags: number, id: number, payload: Buffer): void {
    check(this.#hasSettings || (type === frameTypes.settings && !(frameFlags & flags.ack)));
    check(type === frameTypes.continuation ? this.#block?.id === id : this.#block === undefined);
    switch (type) {
      case frameTypes.headers:
      case frameTypes.continuation:
        return this.#handleBlockPart(frameFlags, id, payload);
      case frameTypes.data:
        return this.#handleData(frameFlags, id, payload);
      case frameTypes.windowUpdate:
        return this.#handleWindowUpdate(id, readNumber(payload) & int31Max);
      case frameTypes.reset:
        readNumber(payload);
        this.#countWork(1);
        return this.#streamOf(id)?.close();
      case frameTypes.settings:
        check(id === 0);
        if (frameFlags & flags.ack) return check(payload.length === 0, errorCodes.frameSize);
        return this.#handleSettings(payload);
      case frameTypes.ping:
        check(id === 0);
        check(payload.length === 8, errorCodes.frameSize);
        return frameFlags & flags.ack ? undefined : this.writer.acknowledgePing(payload);
      case frameTypes.priority:
        return checkPriority(id, payload);
      case frameTypes.goAway:
        check(id === 0);
        return check(payload.length >= 8, errorCodes.frameSize);
      default:
        // Unknown frames must be ignored (§5.5).
        check(type !== frameTypes.pushPromise);
    }
  }

  #handleBlockPart(frameFlags: number, id: number, payload: Buffer): void {
    let part = payload;
    if (this.#block === undefined) {
      check(id % 2 === 1);
      const hasPriority = (frameFlags & flags.priority) !== 0;
      part = contentOf(frameFlags, payload, hasPriority ? priorityBytes : 0);
      if (hasPriority) checkPriority(id, contentOf(frameFlags, payload, 0).subarray(0, priorityBytes));
      this.#block = { id, endsStream: (frameFlags & flags.endStream) !== 0, parts: [], bytes: 0 };
    }
    const { parts, endsStream } = this.#block;
    this.#block.bytes += part.length === 0 ? emptyFrameBytes : frameHeaderBytes + part.length;
    check(this.#block.bytes <= blockBytesMax, errorCodes.excessiveLoad);
    // A copy, so that small parts do not keep the socket's read buffers alive.
    if (!(frameFlags & flags.endHeaders)) return void parts.push(ownCopy(part));
    this.#block = undefined;
    // Every block is decoded, even that of a refused stream, because any block can change the header table.
    const list = this.#decoder.decode(parts.length === 0 ? part : Buffer.concat([...parts, part]));
    if (id > this.#lastId) this.#openStream(id, list);
    // Stream ids are not reused, so a block with an old id must be trailers (§5.1.1, §8.1). Trailers must have no
    // pseudo-headers. Checking the first field is enough, because pseudo-headers precede all other fields.
    else check(endsStream && !list.isMalformed && list.fields[0]?.kind !== 'pseudo');
    if (endsStream) this.#handleData(flags.endStream, id, Buffer.alloc(0));
  }

  #openStream(id: number, list: HeaderList): void {
    this.#lastId = id;
    spendCredit(this.#socket, creditBytes.stream);
    if (list.bytes > headerBytesMax) return this.sendReset(id, errorCodes.excessiveLoad);
    if (!isRequest(list)) return this.sendReset(id, errorCodes.protocol);
    if (this.#finalId !== undefined || this.#streams.size >= this.#streamsMax)
      return this.sendReset(id, errorCodes.refusedStream);
    const stream = new Http2Stream(this, id, list);
    this.#streams.set(Math.imul(id, idFactor), stream);
    this.#opening = this.#onStream(stream);
  }

  #handleData(frameFlags: number, id: number, payload: Buffer): void {
    const stream = this.#streamOf(id);
    const data = contentOf(frameFlags, payload, 0);
    this.#consumedBytes = this.#updateWindow(0, this.#consumedBytes + payload.length);
    if (stream === undefined) {
      if (!this.#resetIds.has(id)) this.sendReset(id, errorCodes.streamClosed);
      return;
    }
    if (stream.isRequestComplete) return stream.reset(errorCodes.streamClosed);
    stream.consumedBytes = this.#updateWindow(id, stream.consumedBytes + payload.length);
    stream.isRequestComplete = (frameFlags & flags.endStream) !== 0;
    if (stream.missingBytes !== undefined) {
      stream.missingBytes -= data.length;
      if (stream.missingBytes < 0 || (stream.isRequestComplete && stream.missingBytes > 0))
        return stream.reset(errorCodes.protocol);
    }
    if (data.length > 0) stream.listeners.data(data);
    if (stream.isRequestComplete) stream.listeners.end();
  }

  /** Sends a window update when half of a window is used. Returns the number of bytes that remain unreported. */
  #updateWindow(id: number, consumedBytes: number): number {
    if (consumedBytes < receiveWindowBytes / 2) return consumedBytes;
    this.writer.writeNumbers(frameTypes.windowUpdate, id, consumedBytes);
    return 0;
  }

  #handleWindowUpdate(id: number, increment: number): void {
    check(increment > 0);
    if (id === 0) {
      this.writer.window += increment;
      check(this.writer.window <= int31Max, errorCodes.flowControl);
      return this.#resumeBlocked();
    }
    const stream = this.#streamOf(id);
    if (stream === undefined) return;
    stream.credit += increment;
    if (this.initialWindow + stream.credit > int31Max) stream.reset(errorCodes.flowControl);
    else stream.resume();
  }

  #handleSettings(payload: Buffer): void {
    check(payload.length % settingBytes === 0, errorCodes.frameSize);
    const before = this.initialWindow;
    for (let at = 0; at < payload.length; at += settingBytes) {
      const setting = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      if (setting === settingIds.enablePush) check(value <= 1);
      if (setting === settingIds.frameBytesMax) check(value >= payloadBytesMax && value < 2 ** 24);
      if (setting === settingIds.initialWindow) this.initialWindow = value;
      check(this.initialWindow <= int31Max, errorCodes.flowControl);
    }
    if (!this.#hasSettings) clearTimeout(this.#timer);
    this.#hasSettings = true;
    this.writer.write(frameTypes.settings, flags.ack, 0, Buffer.alloc(0));
    if (this.initialWindow <= before) return;
    this.#countWork(this.#streams.size / 100);
    for (const stream of this.#streams.values()) {
      check(this.initialWindow + stream.credit <= int31Max, errorCodes.flowControl);
      stream.resume();
    }
  }

  /** Returns an open stream, or undefined for a closed stream. A frame for an idle stream is an error (§5.1). */
  #streamOf(id: number): Http2Stream | undefined {
    check(id % 2 === 1 && id <= this.#lastId);
    return this.#streams.get(Math.imul(id, idFactor));
  }

  #resumeBlocked(): void {
    for (const stream of this.blocked) {
      if (this.writer.dataBytesMax <= 0) return;
      this.blocked.delete(stream);
      stream.resume();
    }
  }

  #closeStreams(): void {
    for (const stream of this.#streams.values()) {
      if (!systemScheduler.hasTime()) return systemScheduler.later(() => this.#closeStreams());
      stream.close();
    }
  }

  #countWork(units: number): void {
    const nowMs = performance.now();
    this.#workRestoredMs = Math.max(this.#workRestoredMs, nowMs) + units / workLimit.perMs;
    check((this.#workRestoredMs - nowMs) * workLimit.perMs <= workLimit.burst, errorCodes.excessiveLoad);
  }

  #endIfDrained(): void {
    if (this.#finalId !== undefined && this.#streams.size === 0 && this.#socket.writable) this.end(waitMs);
  }
}

function check(condition: boolean, code: number = errorCodes.protocol): void {
  if (!condition) throw new ConnectionError(code);
}

/** Returns whether the headers are those of a well-formed request (§8.3.1). */
function isRequest(headers: HeaderList): boolean {
  const hasPath = /^\/|^\*$/.test(headers.get(':path') ?? '');
  return (
    !headers.isMalformed && hasPath && Boolean(headers.get(':method')) && Boolean(headers.get(':scheme'))
  );
}

/** Priorities are ignored, but a stream must not depend on itself (RFC 7540 §5.3.1). */
function checkPriority(id: number, priority: Buffer): void {
  check(id !== 0);
  check(priority.length === priorityBytes, errorCodes.frameSize);
  check((priority.readUInt32BE(0) & int31Max) !== id);
}

function readNumber(payload: Buffer): number {
  check(payload.length === 4, errorCodes.frameSize);
  return payload.readUInt32BE(0);
}

/** Returns a payload without its padding and without `skippedBytes` at its start. */
function contentOf(frameFlags: number, payload: Buffer, skippedBytes: number): Buffer {
  const isPadded = (frameFlags & flags.padded) !== 0;
  const start = skippedBytes + Number(isPadded);
  check(start <= payload.length, errorCodes.frameSize);
  const end = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
  check(start <= end);
  return start === 0 ? payload : payload.subarray(start, end);
}

function encodeSetting(id: number, value: number): Buffer {
  const setting = Buffer.alloc(settingBytes);
  setting.writeUInt16BE(id);
  setting.writeUInt32BE(value, 2);
  return setting;
}
