/**
 * The streams of one connection. Streams that can send are queued and send one chunk each in turn. Stream data is not
 * queued here: frames are built from the pending writes when the socket has room.
 */
import { ByteWriter, type Clock, DecodeError, timerDelayMs } from '@synod/core';
import { beginFrame, endFrame, frameOverheadBytes } from '@synod/integrity';
import { definiteFailure, ExchangeError, failureOf, indefiniteFailure } from './exchange-error.js';
import {
  type ExchangeItem,
  exchangeFrameKind,
  type Failure,
  itemTag,
  methodNameBytesMax,
  writeItemHead,
} from './exchange-items.js';
import type { ExchangeLink } from './exchange-link.js';
import { type NodeStream, StreamEnd, type StreamOwner } from './node-stream.js';

/**
 * Handles the streams that peers open under one name. The stream ends when the handler's promise settles. The handler's
 * side then finishes writing. If the opener is still sending, the stream is cancelled. If the handler throws, the
 * opener receives the error.
 */
export type StreamHandler = (stream: NodeStream) => void | Promise<void>;

/** Options for opening a stream. */
export interface StreamOptions {
  /** Data that the handler receives when the stream is opened, at most 4096 bytes. Default: empty. */
  readonly header?: Uint8Array;
  /** Milliseconds in which the peer must accept the stream. 1 to 2^31 - 1. Default: `limits.callTimeoutMs`. */
  readonly timeoutMs?: number;
  /** Cancels the stream when aborted, at any time. */
  readonly signal?: AbortSignal;
}

/** Limits on the streams of a connection. */
export interface StreamLimits {
  /** Maximum size of a frame, in bytes. */
  readonly frameBytesMax: number;
  /** Maximum number of open streams that each side may have initiated. */
  readonly streamsOpenMax: number;
  /** Bytes that the other end may send ahead of the reader. */
  readonly streamWindowBytes: number;
  /** Maximum size of a chunk, in bytes. */
  readonly streamChunkBytes: number;
}

interface Opening {
  resolve(stream: StreamEnd): void;
  reject(error: ExchangeError): void;
  stopTimer(): void;
}

/** Maximum framing overhead for one chunk, in bytes. */
const frameRoomBytes = frameOverheadBytes + 32;

/** Maximum framing overhead for a new stream's header, in bytes. Includes the stream's name. */
const openRoomBytes = frameRoomBytes + methodNameBytesMax;
/** Maximum size of a stream's header, in bytes. */
const streamHeaderBytesMax = 4096;

/** Streams over one connection. */
export class StreamTable implements StreamOwner {
  readonly #link: ExchangeLink;
  readonly #clock: Clock;
  readonly #limits: StreamLimits;
  readonly #handlers: ReadonlyMap<string, StreamHandler>;
  readonly #streams = new Map<number, StreamEnd>();
  readonly #openings = new Map<number, Opening>();
  readonly #stopWatching = new Map<StreamEnd, () => void>();
  #sendQueue: StreamEnd[] = [];
  readonly #head = new ByteWriter(64);
  #nextId: number;
  #highestForeignId: number;
  #ownOpen = 0;
  /** Whether new streams are refused because this side is about to close. */
  draining = false;
  /** Called when a stream is no longer open. */
  onEnded: () => void = () => {};

  /**
   * @param link - The connection.
   * @param clock - Clock for the deadlines.
   * @param limits - The limits.
   * @param handlers - Handlers by name.
   * @param dialer - Whether this side opened the connection: then its streams have odd ids.
   */
  constructor(
    link: ExchangeLink,
    clock: Clock,
    limits: StreamLimits,
    handlers: ReadonlyMap<string, StreamHandler>,
    dialer: boolean,
  ) {
    this.#link = link;
    this.#clock = clock;
    this.#limits = limits;
    this.#handlers = handlers;
    this.#nextId = dialer ? 1 : 2;
    this.#highestForeignId = dialer ? 0 : -1;
  }

  /** Number of open streams. */
  get size(): number {
    return this.#streams.size;
  }

  /** Whether any stream can send. */
  get sendable(): boolean {
    return this.#sendQueue.length > 0;
  }

  /**
   * Opens a stream. Resolves when the peer has accepted it.
   *
   * @param name - Name of the handler.
   * @param options - Header and abort signal.
   * @param deadlineMs - Deadline for the peer to accept the stream, on the transport's clock.
   */
  open(name: string, options: StreamOptions, deadlineMs: number): Promise<NodeStream> {
    const { peer } = this.#link;
    const header = new Uint8Array(options.header ?? []);
    const refusal = this.#immediateFailure(name, header, options.signal);
    if (refusal !== undefined) return Promise.reject(new ExchangeError(peer, name, refusal));
    const id = this.#nextId;
    this.#nextId += 2;
    this.#ownOpen++;
    const stream = new StreamEnd(id, { peer, name, header }, this.#limits.streamWindowBytes, this);
    this.#streams.set(id, stream);
    this.#watch(stream, options.signal);
    return new Promise((resolve, reject) => {
      const stopTimer = this.#clock.after(timerDelayMs(deadlineMs - this.#clock.now()), () =>
        stream.abort(
          indefiniteFailure('DEADLINE_EXCEEDED', `${peer} did not accept the stream ${name} in time`),
        ),
      );
      this.#openings.set(id, { resolve, reject, stopTimer });
      stream.closed.catch((error: ExchangeError) => {
        this.#openings.delete(id);
        stopTimer();
        reject(error);
      });
      const window = this.#limits.streamWindowBytes;
      const result = this.#link.push({ type: 'open', id, name, window, payload: header }, 'bounded');
      if (result !== 'queued') stream.fail(laneFull);
    });
  }

  /**
   * Handles a received stream item.
   *
   * @param item - The item.
   * @throws DecodeError when the item is not allowed in the current state.
   */
  receive(
    item: Extract<ExchangeItem, { type: 'open' | 'accept' | 'chunk' | 'end' | 'credit' | 'reset' }>,
  ): void {
    if (item.type === 'open') {
      this.#accept(item);
      return;
    }
    const stream = this.#streams.get(item.id);
    if (stream === undefined) {
      if (!this.#wasOpen(item.id)) throw new DecodeError(`stream ${item.id} was never opened`);
      return;
    }
    switch (item.type) {
      case 'accept':
        this.#onAccepted(stream, item.window);
        return;
      case 'chunk':
        stream.receiveChunk(item.payload);
        return;
      case 'end':
        if (!stream.receiveEnd()) throw new DecodeError(`received two end markers on stream ${item.id}`);
        return;
      case 'credit':
        stream.grant(item.bytes);
        return;
      case 'reset':
        stream.failRemotely(item.failure, this.#isOwn(item.id));
        return;
    }
  }

  /** Returns the next frame, with a chunk of each stream in turn; `undefined` when no stream can send. */
  takeFrame(): Uint8Array | undefined {
    const { frameBytesMax, streamChunkBytes } = this.#limits;
    const goal = Math.min(frameBytesMax, streamChunkBytes + frameRoomBytes);
    let writer: ByteWriter | undefined;
    while (this.#sendQueue.length > 0 && (writer?.length ?? 0) + frameRoomBytes < goal) {
      const stream = this.#sendQueue.shift();
      if (stream === undefined) break;
      stream.isQueued = false;
      const room = goal - (writer?.length ?? frameOverheadBytes + 1) - (frameRoomBytes - frameOverheadBytes);
      const chunkBytes = Math.min(room, streamChunkBytes);
      writer ??= this.#beginFrame(Math.min(stream.sendableBytes, chunkBytes));
      const item = stream.nextItem(chunkBytes);
      if (item !== undefined) this.#append(writer, item);
      if (stream.sendable) this.onSendable(stream);
    }
    if (writer === undefined || writer.length === frameOverheadBytes + 1) return undefined;
    endFrame(writer, 0);
    return writer.take();
  }

  onSendable(stream: StreamEnd): void {
    if (stream.isQueued) return;
    stream.isQueued = true;
    this.#sendQueue.push(stream);
    this.#link.wakeStreams();
  }

  sendItem(item: ExchangeItem): void {
    this.#link.push(item, 'forced');
  }

  onClosed(stream: StreamEnd): void {
    if (!this.#streams.delete(stream.id)) return;
    if (this.#isOwn(stream.id)) this.#ownOpen--;
    this.#stopWatching.get(stream)?.();
    this.#stopWatching.delete(stream);
    if (stream.isQueued) this.#sendQueue = this.#sendQueue.filter((each) => each !== stream);
    stream.isQueued = false;
    this.onEnded();
  }

  /**
   * Fails all streams, because the connection ended.
   *
   * @param failure - Why.
   */
  end(failure: Failure): void {
    for (const stream of [...this.#streams.values()]) stream.fail(failure);
  }

  #immediateFailure(name: string, header: Uint8Array, signal: AbortSignal | undefined): Failure | undefined {
    if (signal?.aborted)
      return definiteFailure('CANCELLED', 'the signal was aborted before the stream was opened');
    if (this.#ownOpen >= this.#limits.streamsOpenMax)
      return definiteFailure('TOO_MANY_STREAMS', 'too many streams to this peer are open: retry later');
    if (header.length > this.#headerBytesMax)
      return definiteFailure(
        'TOO_LARGE',
        `a header of ${header.length} bytes is too long for stream ${name}: send at most ${this.#headerBytesMax} in the header and write the rest`,
      );
    return undefined;
  }

  /** Headers stay in memory while their streams are open, so their limit is lower than that of frames. */
  get #headerBytesMax(): number {
    return Math.min(streamHeaderBytesMax, this.#limits.frameBytesMax - openRoomBytes);
  }

  #watch(stream: StreamEnd, signal: AbortSignal | undefined): void {
    if (signal === undefined) return;
    const onAbort = (): void =>
      stream.cancel('the stream was aborted by the signal of the node that opened it');
    signal.addEventListener('abort', onAbort);
    this.#stopWatching.set(stream, () => signal.removeEventListener('abort', onAbort));
  }

  #accept(item: Extract<ExchangeItem, { type: 'open' }>): void {
    const { id, name, window, payload } = item;
    if (payload.length > streamHeaderBytesMax)
      throw new DecodeError(`stream ${id} has a header of more than ${streamHeaderBytesMax} bytes`);
    if (this.#isOwn(id) || id <= this.#highestForeignId)
      throw new DecodeError(`the peer opened stream ${id}, which is not the next id`);
    this.#highestForeignId = id;
    const handler = this.#handlers.get(name);
    const refusal = this.#refusalOf(handler);
    if (handler === undefined || refusal !== undefined) {
      this.sendItem({ type: 'reset', id, failure: refusal ?? noSuchStream });
      return;
    }
    const subject = { peer: this.#link.peer, name, header: new Uint8Array(payload) };
    const stream = new StreamEnd(id, subject, this.#limits.streamWindowBytes, this);
    this.#streams.set(id, stream);
    this.sendItem({ type: 'accept', id, window: this.#limits.streamWindowBytes });
    stream.grant(window);
    void serve(stream, handler);
  }

  #refusalOf(handler: StreamHandler | undefined): Failure | undefined {
    if (this.draining) return definiteFailure('DRAINING', 'this node is shutting down: use another node');
    if (handler === undefined) return noSuchStream;
    if (this.#streams.size - this.#ownOpen < this.#limits.streamsOpenMax) return undefined;
    return definiteFailure('TOO_MANY_STREAMS', 'too many streams from this peer are open: retry later');
  }

  #onAccepted(stream: StreamEnd, window: number): void {
    const opening = this.#openings.get(stream.id);
    if (opening === undefined)
      throw new DecodeError(`stream ${stream.id} was accepted, but not opened by this node`);
    this.#openings.delete(stream.id);
    opening.stopTimer();
    stream.grant(window);
    opening.resolve(stream);
  }

  #isOwn(id: number): boolean {
    return id % 2 === this.#nextId % 2;
  }

  #wasOpen(id: number): boolean {
    return this.#isOwn(id) ? id > 0 && id < this.#nextId : id <= this.#highestForeignId;
  }

  #beginFrame(payloadBytes: number): ByteWriter {
    const writer = new ByteWriter(payloadBytes + frameRoomBytes + 128);
    beginFrame(writer);
    writer.u8(exchangeFrameKind);
    return writer;
  }

  #append(writer: ByteWriter, item: ExchangeItem): void {
    this.#head.clear();
    const payload = writeItemHead(this.#head, item);
    const head = this.#head.view();
    writer.varint(itemTag[item.type]);
    writer.varint(head.length + payload.length);
    writer.raw(head);
    writer.raw(payload);
  }
}

const laneFull = definiteFailure('LANE_FULL', 'too many bytes are queued for the peer: retry later');
const noSuchStream = definiteFailure('NO_SUCH_STREAM', 'this node has no handler for streams of this name');

async function serve(stream: StreamEnd, handler: StreamHandler): Promise<void> {
  try {
    await handler(stream);
    await stream.finish();
    if (!stream.endReceived) stream.cancel('the handler returned before the other side finished the stream');
  } catch (error) {
    stream.abort(failureOf(error));
  }
}
