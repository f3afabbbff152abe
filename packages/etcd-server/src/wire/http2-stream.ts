/** One HTTP/2 stream of a server: its response, under flow control (RFC 9113 §5). */
import { ownCopy } from '@synod/core/toolkit';
import type { HeaderList } from './hpack.js';
import { errorCodes, type FrameWriter, frameTypes } from './http2-frames.js';
import { borrowedBytesMin } from './large-messages.js';

/** The part of a session that its streams use. */
export interface StreamOwner {
  readonly writer: FrameWriter;
  /** The peer's initial window for each stream. */
  readonly initialWindow: number;
  /** Streams that are blocked by the connection's window or by a full socket. They are resumed in this order. */
  readonly blocked: Set<Http2Stream>;
  sendReset(id: number, code: number): void;
  remove(stream: Http2Stream): void;
}

/** `write` returns false once this many bytes are queued. */
const highWaterBytes = 16 * 1024;

/** The events of a stream, with the meaning that they have for streams of Node.js. */
interface StreamListeners {
  data(chunk: Buffer): void;
  end(): void;
  drain(): void;
  close(): void;
}

function ignore(): void {}

/** A stream. It allows only one listener per event, because creating an `EventEmitter` for each call is slow. */
export class Http2Stream {
  readonly listeners: StreamListeners = { data: ignore, end: ignore, drain: ignore, close: ignore };
  readonly id: number;
  readonly headers: HeaderList;
  headersSent = false;
  isRequestComplete = false;
  isClosed = false;
  /** Size of the queued messages. A partly sent message counts in full, because all of it stays in memory. */
  writableLength = 0;
  /**
   * The flow-control window minus the initial window. Only the difference is stored, because the peer can change the
   * initial window at any time.
   */
  credit = 0;
  /** Received bytes for which no window update has been sent yet. */
  consumedBytes = 0;
  /** Bytes that the request must still send, if it has the header `content-length`. */
  missingBytes: number | undefined;
  readonly #owner: StreamOwner;
  readonly #queue: {
    bytes: Uint8Array;
    readonly size: number;
    readonly onWritten: (() => void) | undefined;
  }[] = [];
  #trailers: Uint8Array | undefined;
  #needsDrain = false;

  constructor(owner: StreamOwner, id: number, headers: HeaderList) {
    this.#owner = owner;
    this.id = id;
    this.headers = headers;
    const length = headers.get('content-length');
    if (length !== undefined) this.missingBytes = Number(length);
  }

  /** Sets the listener of an event. */
  on<Event extends keyof StreamListeners>(event: Event, listener: StreamListeners[Event]): void {
    this.listeners[event] = listener;
  }

  /** Sends the encoded headers of the response. */
  respond(block: Uint8Array): void {
    this.headersSent = true;
    this.#owner.writer.writeHeaders(this.id, block, false);
  }

  /** Sends data. Returns false if the caller should wait for `drain`. */
  write(body: Buffer | string, onWritten?: () => void): boolean {
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    this.#queue.push({ bytes, size: bytes.length, onWritten });
    this.writableLength += bytes.length;
    this.#send();
    const waiting = this.#queue.at(-1);
    // Copy a small buffer that stays queued. It may be a slice of Node's buffer pool, which keeps a whole slab alive.
    if (waiting !== undefined && waiting.size < Buffer.poolSize) waiting.bytes = ownCopy(waiting.bytes);
    this.#needsDrain ||= this.writableLength >= highWaterBytes;
    return !this.#needsDrain;
  }

  /** Ends the response with encoded trailers, after all data. */
  end(trailers: Uint8Array): void {
    this.#trailers = trailers;
    this.#send();
  }

  /** Continues sending after a window has grown or the socket has space again. */
  resume(): void {
    this.#send();
    if (!this.#needsDrain || this.writableLength > 0 || this.isClosed) return;
    this.#needsDrain = false;
    this.listeners.drain();
  }

  destroy(): void {
    this.reset(errorCodes.internal);
  }

  /** Closes the stream, and tells the peer. */
  reset(code: number): void {
    if (!this.isClosed) this.#owner.sendReset(this.id, code);
    this.close();
  }

  /** Closes the stream without sending anything. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#queue.length = 0;
    this.#owner.remove(this);
    this.listeners.close();
  }

  #send(): void {
    if (this.isClosed) return;
    const { writer, blocked, initialWindow } = this.#owner;
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      const { bytes } = next;
      const length = Math.min(bytes.length, initialWindow + this.credit, writer.dataBytesMax);
      if (length <= 0) {
        if (initialWindow + this.credit > 0) blocked.add(this);
        return;
      }
      writer.write(frameTypes.data, 0, this.id, length === bytes.length ? bytes : bytes.subarray(0, length));
      writer.window -= length;
      this.credit -= length;
      if (length < bytes.length) next.bytes = bytes.subarray(length);
      else {
        if (next.size >= borrowedBytesMin) writer.finished.push(bytes);
        this.writableLength -= next.size;
        this.#queue.shift()?.onWritten?.();
      }
    }
    if (this.#trailers === undefined) return;
    writer.writeHeaders(this.id, this.#trailers, true);
    // A reset without an error asks the client to stop sending its request (§8.1).
    if (this.isRequestComplete) this.close();
    else this.reset(errorCodes.none);
  }
}
