/**
 * One end of a stream: a writer that waits for credit and a reader that grants it. Both directions work the same way.
 * The stream is over when both directions have ended and all data was read, or immediately when one side cancels it.
 */
import { DecodeError, describeThrown, InvalidArgumentError, type NodeId, parseBytes } from '@synod/core';
import { ExchangeError, indefiniteFailure } from './exchange-error.js';
import type { ExchangeItem, Failure } from './exchange-items.js';
import { ReceiveWindow, SendCredit } from './stream-credit.js';

/** A bidirectional, ordered byte stream between two nodes, with back-pressure. */
export interface NodeStream extends AsyncIterable<Uint8Array> {
  /** The peer. */
  readonly peer: NodeId;
  /** Name under which it was opened. */
  readonly name: string;
  /** The header that the opener sent. */
  readonly header: Uint8Array;
  /**
   * Sends bytes. Resolves once the connection has accepted all of them. The connection accepts bytes only while the
   * reader grants credit. Await the promise, so that a slow reader slows down the writer.
   *
   * @param bytes - The bytes, of any length; they are sent in chunks. Do not change them before the promise settles.
   * @throws ExchangeError (as a rejection) when the stream failed.
   * @throws InvalidArgumentError (as a rejection) when `bytes` is not a `Uint8Array`, an earlier write is still
   * pending, or after `finish`. Nothing is sent then.
   */
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Ends this direction: the reader sees the end after the last byte. Resolves once the connection has accepted the end
   * marker.
   */
  finish(): Promise<void>;
  /**
   * Returns the next chunk, of any length, or `undefined` after the last one. `for await` does the same, and cancels
   * the stream if the loop is left early. Only one read may be pending at a time.
   *
   * @throws ExchangeError (as a rejection) when the stream failed.
   */
  read(): Promise<Uint8Array | undefined>;
  /**
   * Cancels both directions: queued data is discarded, and reads and writes of both sides fail with `CANCELLED`.
   *
   * @param reason - Why, for the logs of the other side.
   */
  cancel(reason?: string): void;
  /**
   * Resolves when both directions have ended and all data was read. Rejects with an ExchangeError when the stream
   * failed.
   */
  readonly closed: Promise<void>;
}

/** The interface between a stream and its connection. */
export interface StreamOwner {
  /** The stream has data to send. */
  onSendable(stream: StreamEnd): void;
  /** Sends an item to the other end, ahead of queued stream data. */
  sendItem(item: ExchangeItem): void;
  /** The stream is over. */
  onClosed(stream: StreamEnd): void;
}

interface PendingWrite {
  readonly bytes: Uint8Array;
  /** Length of `bytes` when `write` was called. Used to detect that the buffer was resized or detached afterwards. */
  readonly length: number;
  sent: number;
  resolve(): void;
  reject(error: ExchangeError): void;
}

interface Settler {
  resolve(): void;
  reject(error: ExchangeError): void;
}

interface WaitingReader {
  resolve(chunk: Uint8Array | undefined): void;
  reject(error: ExchangeError): void;
}

/** One end of a stream. */
export class StreamEnd implements NodeStream {
  readonly id: number;
  readonly peer: NodeId;
  readonly name: string;
  readonly header: Uint8Array;
  readonly closed: Promise<void>;
  /** Whether the stream is in its connection's queue of streams that can send. */
  isQueued = false;
  readonly #owner: StreamOwner;
  readonly #credit = new SendCredit();
  readonly #window: ReceiveWindow;
  readonly #chunks: Uint8Array[] = [];
  #write: PendingWrite | undefined;
  #finish: Settler | undefined;
  #finished: Promise<void> | undefined;
  #endSent = false;
  #endReceived = false;
  #reader: WaitingReader | undefined;
  #failure: ExchangeError | undefined;
  #readFailure: ExchangeError | undefined;
  #settleClosed: Settler | undefined;

  /**
   * @param id - Its id on the connection.
   * @param subject - The peer, the name and the header of the stream.
   * @param windowBytes - Bytes that the other end may send ahead of the reader.
   * @param owner - The connection's stream table.
   */
  constructor(
    id: number,
    subject: { readonly peer: NodeId; readonly name: string; readonly header: Uint8Array },
    windowBytes: number,
    owner: StreamOwner,
  ) {
    this.id = id;
    this.peer = subject.peer;
    this.name = subject.name;
    this.header = subject.header;
    this.#window = new ReceiveWindow(windowBytes);
    this.#owner = owner;
    this.closed = new Promise<void>((resolve, reject) => {
      this.#settleClosed = { resolve, reject };
    });
    // Prevents an unhandled rejection when the user does not use `closed`. Reads and writes report the failure, too.
    this.closed.catch(() => {});
  }

  /** Number of payload bytes that can be sent now. */
  get sendableBytes(): number {
    const write = this.#write;
    return write === undefined ? 0 : Math.min(write.length - write.sent, this.#credit.chunkBytesMax);
  }

  /** Whether the stream has data to send and enough credit to send it. */
  get sendable(): boolean {
    if (this.#failure !== undefined || this.#endSent) return false;
    return this.#write === undefined ? this.#finish !== undefined : this.#credit.chunkBytesMax > 0;
  }

  async write(bytes: Uint8Array): Promise<void> {
    parseBytes(bytes, 'bytes');
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#finished !== undefined)
      throw new InvalidArgumentError('write() was called after finish(): write all data first');
    if (this.#write !== undefined)
      throw new InvalidArgumentError('another write is in progress: wait for it first');
    if (bytes.length === 0) return;
    await new Promise<void>((resolve, reject) => {
      this.#write = { bytes, length: bytes.length, sent: 0, resolve, reject };
      this.#notifySendable();
    });
  }

  finish(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#finished ??= new Promise((resolve, reject) => {
      this.#finish = { resolve, reject };
      this.#notifySendable();
    });
    return this.#finished;
  }

  read(): Promise<Uint8Array | undefined> {
    if (this.#readFailure !== undefined) return Promise.reject(this.#readFailure);
    if (this.#reader !== undefined)
      return Promise.reject(new InvalidArgumentError('another read is in progress: wait for it first'));
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) {
      this.#release(chunk);
      this.#closeIfDone();
      return Promise.resolve(chunk);
    }
    if (this.#endReceived) return Promise.resolve(undefined);
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject };
    });
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    let ended = false;
    try {
      for (;;) {
        const chunk = await this.read();
        if (chunk === undefined) {
          ended = true;
          return;
        }
        yield chunk;
      }
    } finally {
      if (!ended) this.cancel('the reader stopped before the end');
    }
  }

  cancel(reason = 'no reason was given'): void {
    this.abort(indefiniteFailure('CANCELLED', `the stream was cancelled: ${describeThrown(reason)}`));
  }

  /** Fails the stream from this side and notifies the other one. */
  abort(failure: Failure): void {
    if (this.#isClosed) return;
    this.#owner.sendItem({ type: 'reset', id: this.id, failure });
    this.fail(failure);
  }

  /** Fails the stream on this side. */
  fail(failure: Failure): void {
    this.#fail(new ExchangeError(this.peer, this.name, failure), false);
  }

  /**
   * Handles the failure or cancellation of the stream by the other side.
   *
   * @param failure - Why.
   * @param opened - Whether this side opened the stream. If it did and all data has arrived, the data stays readable.
   * Otherwise the received data is discarded, because a peer must not be able to occupy memory with streams that are no
   * longer open.
   */
  failRemotely(failure: Failure, opened: boolean): void {
    this.#fail(
      new ExchangeError(this.peer, this.name, failure, { remote: true }),
      opened && this.#endReceived,
    );
  }

  /** Adds credit that the other end granted. */
  grant(bytes: number): void {
    this.#credit.grant(bytes);
    this.#notifySendable();
  }

  /** Handles a received chunk. It is kept until it is read. */
  receiveChunk(chunk: Uint8Array): void {
    if (this.#endReceived) throw new DecodeError('received a chunk after the end of its stream');
    this.#window.receive(chunk.length);
    // A view of a small chunk would keep the whole received message in memory, so the chunk is copied.
    const kept = chunk.buffer.byteLength > chunk.length * 2 ? new Uint8Array(chunk) : chunk;
    const reader = this.#reader;
    if (reader === undefined) {
      this.#chunks.push(kept);
      return;
    }
    this.#reader = undefined;
    this.#release(kept);
    reader.resolve(kept);
  }

  /** Handles the end marker of the other side. Returns `false` if it was already received. */
  receiveEnd(): boolean {
    if (this.#endReceived) return false;
    this.#endReceived = true;
    this.#reader?.resolve(undefined);
    this.#reader = undefined;
    this.#closeIfDone();
    return true;
  }

  /** Whether the end marker of the other side was received. */
  get endReceived(): boolean {
    return this.#endReceived;
  }

  /**
   * Returns the next item to send, or `undefined` when there is no item or not enough credit.
   *
   * @param chunkBytesMax - Maximum size of a chunk, in bytes.
   */
  nextItem(chunkBytesMax: number): ExchangeItem | undefined {
    const write = this.#write;
    if (write === undefined) {
      if (this.#finish === undefined || this.#endSent) return undefined;
      this.#endSent = true;
      this.#finish.resolve();
      this.#closeIfDone();
      return { type: 'end', id: this.id };
    }
    if (write.bytes.length !== write.length) {
      const reason = 'the buffer was transferred or resized during the write';
      this.abort(indefiniteFailure('CANCELLED', `the stream was cancelled: ${reason}`));
      return undefined;
    }
    const chunkBytes = Math.min(this.sendableBytes, chunkBytesMax);
    if (chunkBytes === 0) return undefined;
    this.#credit.spend(chunkBytes);
    const payload = write.bytes.subarray(write.sent, write.sent + chunkBytes);
    write.sent += chunkBytes;
    if (write.sent === write.length) {
      this.#write = undefined;
      write.resolve();
    }
    return { type: 'chunk', id: this.id, payload };
  }

  #fail(error: ExchangeError, canStillRead: boolean): void {
    if (this.#isClosed) return;
    this.#failure = error;
    this.#write?.reject(error);
    this.#finish?.reject(error);
    this.#finished?.catch(() => {});
    this.#write = undefined;
    this.#settleClosed?.reject(error);
    this.#owner.onClosed(this);
    if (canStillRead) return;
    this.#readFailure = error;
    this.#chunks.length = 0;
    this.#reader?.reject(error);
    this.#reader = undefined;
  }

  get #isClosed(): boolean {
    return this.#failure !== undefined || this.#settleClosed === undefined;
  }

  #release(chunk: Uint8Array): void {
    const bytes = this.#window.release(chunk.length);
    if (bytes > 0 && !this.#endReceived && this.#failure === undefined)
      this.#owner.sendItem({ type: 'credit', id: this.id, bytes });
  }

  #notifySendable(): void {
    if (this.sendable) this.#owner.onSendable(this);
  }

  #closeIfDone(): void {
    if (!this.#endSent || !this.#endReceived || this.#chunks.length > 0) return;
    this.#settleClosed?.resolve();
    this.#settleClosed = undefined;
    this.#owner.onClosed(this);
  }
}
