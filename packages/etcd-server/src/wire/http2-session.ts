/**
 * The server side of an HTTP/2 connection (RFC 9113), without push and priorities.
 *
 * `node:http2` cannot be used: etcd's Go client sends a whole URL as `:authority` in its maintenance calls, and Node
 * resets such requests. It has no option to accept them.
 */
import type { Socket } from 'node:net';
import { DecodeError } from '@synod/core';
import { ByteQueue } from '@synod/etcd-client/wire';
import { HeaderDecoder } from './hpack.js';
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
}

/** A violation of the protocol that ends the connection (§5.4.1). */
class ConnectionError extends Error {
  readonly code: number;

  constructor(code: number) {
    super(`HTTP/2 error ${code}`);
    this.code = code;
  }
}

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const settingIds = { streamsMax: 3, initialWindow: 4, headerBytesMax: 6 };
const settingBytes = 6;
/**
 * Received data is consumed immediately, so this window limits only the bytes in flight. Each call enforces its own
 * memory limit.
 */
const receiveWindowBytes = 4 * 1024 * 1024;
const int31Max = 2 ** 31 - 1;
const headerBytesMax = 16 * 1024;
const blockFramesMax = 8;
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
  readonly #onStream: (stream: Http2Stream, headerBytes: number) => void;
  readonly #streams = new Map<number, Http2Stream>();
  readonly #input = new ByteQueue();
  readonly #decoder = new HeaderDecoder();
  #timer: NodeJS.Timeout;
  #block: OpenBlock | undefined;
  #hasPreface = false;
  #isDraining = false;
  #lastId = 0;
  #consumedBytes = 0;
  /** Time at which the token bucket of {@link workLimit} will be full again. */
  #workRestoredMs = 0;

  constructor(
    socket: Socket,
    streamsMax: number,
    onStream: (stream: Http2Stream, headerBytes: number) => void,
  ) {
    this.#socket = socket;
    this.#streamsMax = streamsMax;
    this.#onStream = onStream;
    this.writer = new FrameWriter(socket, () => this.#resumeBlocked());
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
      for (const stream of this.#streams.values()) stream.close();
    });
    socket
      .on('error', destroy)
      .on('end', destroy)
      .on('data', (chunk: Buffer) => this.#receive(chunk))
      .resume();
  }

  /** Refuses new streams, and ends the connection when the open ones are complete (§6.8). */
  drain(code: number = errorCodes.none): void {
    if (this.#isDraining) return;
    this.#isDraining = true;
    this.writer.writeNumbers(frameTypes.goAway, 0, this.#lastId, code);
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

  remove(stream: Http2Stream): void {
    this.#streams.delete(stream.id);
    this.blocked.delete(stream);
    this.#endIfDrained();
  }

  #receive(chunk: Buffer): void {
    if (!this.#socket.writable) return;
    this.#input.append(chunk);
    try {
      if (!this.#hasPreface) {
        if (this.#input.bytes.length < preface.length) return;
        check(this.#input.take(preface.length).equals(preface));
        this.#hasPreface = true;
        clearTimeout(this.#timer);
      }
      this.#input.take(this.#readFrames(this.#input.bytes));
    } catch (error) {
      if (error instanceof ConnectionError) this.drain(error.code);
      else this.drain(error instanceof DecodeError ? errorCodes.compression : errorCodes.internal);
      for (const stream of this.#streams.values()) stream.close();
    }
  }

  /** Handles the complete frames, and returns their length. */
  #readFrames(bytes: Buffer): number {
    let at = 0;
    while (at + frameHeaderBytes <= bytes.length) {
      const length = bytes.readUIntBE(at, 3);
      check(length <= payloadBytesMax, errorCodes.frameSize);
      const end = at + frameHeaderBytes + length;
      if (end > bytes.length) break;
      const id = bytes.readUInt32BE(at + 5) & int31Max;
      this.#handleFrame(bytes[at + 3] ?? 0, bytes[at + 4] ?? 0, id, bytes.subarray(end - length, end));
      at = end;
    }
    return at;
  }

  #handleFrame(type: number, frameFlags: number, id: number, payload: Buffer): void {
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
      case frameTypes.ping:
        check(id === 0);
        if (frameFlags & flags.ack) return;
        if (type === frameTypes.settings) return this.#handleSettings(payload);
        check(payload.length === 8, errorCodes.frameSize);
        return this.writer.acknowledgePing(payload);
      default:
        // Other frames need no reaction, and unknown ones must be ignored (§5.5).
        check(type !== frameTypes.pushPromise);
    }
  }

  #handleBlockPart(frameFlags: number, id: number, payload: Buffer): void {
    const priorityBytes = frameFlags & flags.priority ? 5 : 0;
    const part = this.#block === undefined ? contentOf(frameFlags, payload, priorityBytes) : payload;
    this.#block ??= { id, endsStream: (frameFlags & flags.endStream) !== 0, parts: [] };
    const { parts, endsStream } = this.#block;
    check(parts.push(part) <= blockFramesMax, errorCodes.excessiveLoad);
    if (!(frameFlags & flags.endHeaders)) return;
    this.#block = undefined;
    // Every block is decoded, even that of a refused stream, because any block can change the header table.
    const { headers, bytes } = this.#decoder.decode(parts.length === 1 ? part : Buffer.concat(parts));
    check(id % 2 === 1);
    if (id > this.#lastId) {
      this.#lastId = id;
      const stream = new Http2Stream(this, id, headers);
      if (this.#isDraining || this.#streams.size >= this.#streamsMax)
        return stream.reset(errorCodes.refusedStream);
      if (bytes > headerBytesMax) return stream.reset(errorCodes.excessiveLoad);
      this.#streams.set(id, stream);
      this.#onStream(stream, bytes);
    } else check(endsStream);
    if (endsStream) this.#handleData(flags.endStream, id, Buffer.alloc(0));
  }

  #handleData(frameFlags: number, id: number, payload: Buffer): void {
    const stream = this.#streamOf(id);
    const data = contentOf(frameFlags, payload, 0);
    this.#consumedBytes = this.#updateWindow(0, this.#consumedBytes + payload.length);
    if (stream === undefined) return;
    if (stream.isRequestComplete) return stream.reset(errorCodes.streamClosed);
    stream.consumedBytes = this.#updateWindow(id, stream.consumedBytes + payload.length);
    stream.isRequestComplete = (frameFlags & flags.endStream) !== 0;
    if (data.length > 0) stream.emit('data', data);
    if (stream.isRequestComplete) stream.emit('end');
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
    for (let at = 0; at < payload.length; at += settingBytes)
      if (payload.readUInt16BE(at) === settingIds.initialWindow)
        this.initialWindow = payload.readUInt32BE(at + 2);
    check(this.initialWindow <= int31Max, errorCodes.flowControl);
    this.writer.write(frameTypes.settings, flags.ack, 0, Buffer.alloc(0));
    if (this.initialWindow <= before) return;
    this.#countWork(this.#streams.size / 100);
    for (const stream of this.#streams.values()) stream.resume();
  }

  /**
   * Returns an open stream, or undefined for a closed stream. A frame for a closed stream is not an error, because it
   * may have been in flight when the stream closed.
   */
  #streamOf(id: number): Http2Stream | undefined {
    check(id % 2 === 1 && id <= this.#lastId);
    return this.#streams.get(id);
  }

  #resumeBlocked(): void {
    for (const stream of this.blocked) {
      if (this.writer.dataBytesMax <= 0) return;
      this.blocked.delete(stream);
      stream.resume();
    }
  }

  #countWork(units: number): void {
    const nowMs = performance.now();
    this.#workRestoredMs = Math.max(this.#workRestoredMs, nowMs) + units / workLimit.perMs;
    check((this.#workRestoredMs - nowMs) * workLimit.perMs <= workLimit.burst, errorCodes.excessiveLoad);
  }

  #endIfDrained(): void {
    if (this.#isDraining && this.#streams.size === 0 && this.#socket.writable) this.end(waitMs);
  }
}

function check(condition: boolean, code: number = errorCodes.protocol): void {
  if (!condition) throw new ConnectionError(code);
}

function readNumber(payload: Buffer): number {
  check(payload.length === 4, errorCodes.frameSize);
  return payload.readUInt32BE(0);
}

/** Returns a payload without its padding and without `skippedBytes` at its start. */
function contentOf(frameFlags: number, payload: Buffer, skippedBytes: number): Buffer {
  const isPadded = (frameFlags & flags.padded) !== 0;
  const start = skippedBytes + Number(isPadded);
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
