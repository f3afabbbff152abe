/** The body of a response between its server and its reader, with back-pressure and the idle timeout. */

import { IdleTimer } from '../time-limits.js';
import { joinChunks } from './binary.js';

/** The server's side of a body. */
export interface BodySource {
  /** Continues after {@link BodyBuffer.push} has returned `false`. */
  resume(): void;
  /** Ends the request, because the reader has left. */
  cancel(reason?: unknown): void;
  /** Ends the request, because the reader has waited for `idleTimeoutMs`. */
  stalled(error: DOMException): void;
}

/** The reader's side of a body. */
export interface BodySink {
  /** Returns whether it wants more. If not, it gets nothing until it calls {@link BodyBuffer.flow} again. */
  write(chunk: Uint8Array): boolean;
  end(): void;
  fail(error: unknown): void;
}

/** The source is paused at this many bytes. Pausing is slow in undici, so this is several reads of a socket. */
const bufferedBytesMax = 256 * 1024;

/** Passes the parts of a body on. If the body breaks, the reader gets the parts that have arrived, and then the error. */
export class BodyBuffer {
  readonly #source: BodySource;
  readonly #idle: IdleTimer | undefined;
  /** Limits how long the paused source waits for the reader. */
  #unread: IdleTimer | undefined;
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  #isPaused = false;
  #state: 'open' | 'complete' | 'broken' = 'open';
  #error: unknown;
  /** Set while the reader waits for data. */
  #sink: BodySink | undefined;

  constructor(source: BodySource, idleTimeoutMs: number | undefined) {
    this.#source = source;
    if (idleTimeoutMs === undefined) return;
    this.#idle = new IdleTimer(idleTimeoutMs, (error) => {
      this.fail(error);
      source.stalled(error);
    });
  }

  /** Whether the source has not ended the body yet. */
  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** Adds a part. Returns `false` if the source must wait for its `resume`. */
  push(chunk: Uint8Array): boolean {
    if (!this.isOpen || chunk.length === 0) return true;
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    this.#idle?.pause();
    this.#deliver();
    this.#isPaused = this.#bytes >= bufferedBytesMax;
    this.#awaitReader();
    return !this.#isPaused;
  }

  /** Cancels the body if the source is paused, and the reader takes nothing for this long. */
  limitUnread(timeoutMs: number): void {
    if (!this.isOpen) return;
    this.#unread = new IdleTimer(timeoutMs, () =>
      this.cancel(new DOMException(`the client has read nothing for ${timeoutMs} ms`, 'AbortError')),
    );
    this.#awaitReader();
  }

  /** Ends the body, which is complete. */
  end(): void {
    this.#close('complete', undefined);
  }

  /** Ends the body, which is broken. */
  fail(error: unknown): void {
    this.#close('broken', error);
  }

  /** Returns the whole body if it has arrived. Call it before {@link flow}. */
  whole(): Uint8Array | undefined {
    return this.#state === 'complete' ? joinChunks(this.#chunks) : undefined;
  }

  /** Passes parts to a sink until it wants no more, or the body has ended. */
  flow(sink: BodySink): void {
    this.#sink = sink;
    this.#unread?.pause();
    this.#deliver();
    if (!this.#isPaused || !this.isOpen) return;
    if (this.#bytes > 0) return this.#awaitReader();
    this.#isPaused = false;
    this.#source.resume();
  }

  /** Drops the rest of the body, and ends its request. */
  cancel(reason?: unknown): void {
    const wasOpen = this.isOpen;
    this.#chunks.length = 0;
    this.#state = 'open';
    this.fail(reason);
    if (wasOpen) this.#source.cancel(reason);
  }

  /** Returns the body as a stream. As with `fetch`, the request ends if the stream is garbage-collected. */
  toStream(): ReadableStream<Uint8Array> {
    const stream = new ReadableStream<Uint8Array>(
      {
        pull: (controller) => this.flow(sinkOf(controller)),
        cancel: (reason) => {
          this.#sink = undefined;
          this.cancel(reason);
        },
      },
      { highWaterMark: 0 },
    );
    collected.register(stream, this);
    return stream;
  }

  #awaitReader(): void {
    if (this.#isPaused && this.isOpen) this.#unread?.start();
  }

  #close(state: 'complete' | 'broken', error: unknown): void {
    if (!this.isOpen) return;
    this.#state = state;
    this.#error = error;
    this.#idle?.stop();
    this.#unread?.stop();
    this.#deliver();
  }

  #deliver(): void {
    for (let sink = this.#sink; sink !== undefined; sink = this.#sink) {
      const chunk = this.#chunks.shift();
      if (chunk === undefined && this.isOpen) return this.#idle?.start();
      // The sink may call `flow` from within `write`.
      this.#sink = undefined;
      if (chunk === undefined) return this.#state === 'complete' ? sink.end() : sink.fail(this.#error);
      this.#bytes -= chunk.length;
      if (sink.write(chunk)) this.#sink = sink;
    }
  }
}

function sinkOf(controller: ReadableStreamDefaultController<Uint8Array>): BodySink {
  return {
    write: (chunk) => {
      controller.enqueue(chunk);
      return false;
    },
    end: () => controller.close(),
    fail: (error) => controller.error(error),
  };
}

const collected = new FinalizationRegistry<BodyBuffer>((body) => body.cancel());
