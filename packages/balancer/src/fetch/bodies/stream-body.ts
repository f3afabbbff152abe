/**
 * A request body that is a stream. `fetch` starts to read the stream before it has a connection. These first chunks are
 * kept, so that another attempt can send the whole body if the connection fails.
 */
import type { Readable } from 'node:stream';
import { InvalidArgumentError, SynodError } from '@synod/core';
import { copyBinary } from './binary.js';
import type { Upload } from './upload.js';

type Read = ReturnType<ReadableStreamDefaultReader<unknown>['read']>;

/** Maximum number of chunks kept for a retry. Node's `fetch` reads at most a few before it has a connection. */
const keptChunksMax = 8;

/** Gives each attempt of a request a stream of its own. */
export class StreamBody implements Upload {
  hasFailed = false;
  isStalled = false;
  movedAtMs: number | undefined;
  readonly #body: ReadableStream;
  #needsNodeStream: boolean;
  /** Not created until the first attempt, so that the caller's stream stays unlocked if no server is available. */
  #reader: ReadableStreamDefaultReader<unknown> | undefined;
  /** All reads of the caller's stream so far; `undefined` once no further attempt is possible. */
  #reads: Read[] | undefined = [];
  /** The latest attempt. Earlier attempts may no longer read or cancel the caller's stream. */
  #attempt: { cancel?: () => void } = {};

  /**
   * @param body - A `ReadableStream` or an async iterable, which is converted as in `fetch`.
   * @param hasCustomFetch - Whether the option `fetch` is set. A Node stream is then passed on as a Node stream.
   * @throws TypeError when the stream has failed or was closed while the request waited for a server.
   */
  constructor(body: RequestInit['body'], hasCustomFetch: boolean) {
    if (isNodeStream(body) && body.errored) throw new TypeError('fetch failed', { cause: body.errored });
    this.#body = new Response(body).body ?? new ReadableStream();
    this.#needsNodeStream = hasCustomFetch && isNodeStream(body);
  }

  /** Whether another attempt would get the whole body. */
  get isIntact(): boolean {
    return this.#reads !== undefined;
  }

  /**
   * Calls a `fetch` whose body comes from {@link open}. node-fetch cannot send a web stream, and would send the text
   * `[object ReadableStream]`. That conversion throws instead, and `fetch` is called again, with a Node stream.
   */
  async sendWith(callFetch: () => Promise<Response>): Promise<Response> {
    try {
      return await callFetch();
    } catch (error) {
      const hasNodeStreams = globalThis.process?.getBuiltinModule !== undefined;
      if (!(error instanceof StreamAsTextError) || this.#reads?.length !== 0 || !hasNodeStreams) throw error;
      this.#needsNodeStream = true;
      return await callFetch();
    }
  }

  /** Returns the body from its start. The stream of the previous attempt gets no further chunks. */
  open(): AsyncIterable<Uint8Array> {
    this.#reader ??= this.#body.getReader();
    const reader = this.#reader;
    const attempt: { cancel?: () => void } = {};
    const earlier = [...(this.#reads ?? [])];
    this.#attempt = attempt;
    const source = {
      pull: async (controller: ReadableStreamDefaultController) => {
        if (this.#attempt !== attempt) return;
        const { done, value } = await (earlier.shift() ?? this.#keep(this.#read(reader)));
        if (attempt.cancel !== undefined) return;
        if (done) controller.close();
        else controller.enqueue(this.isIntact ? copyChunk(value) : value);
      },
      cancel: (reason: unknown) => {
        attempt.cancel = () => void reader.cancel(reason).catch(() => {});
        if (!this.isIntact) this.#attempt.cancel?.();
      },
    };
    const stream = new ReadableStream(source, { highWaterMark: 0 });
    if (!this.#needsNodeStream) return Object.defineProperty(stream, 'toString', { value: refuseAsText });
    return globalThis.process.getBuiltinModule('node:stream').Readable.from(stream);
  }

  /**
   * Drops the kept chunks, which rules out further attempts. If the latest attempt has canceled its stream, the
   * cancellation was held back in case of a retry, and is now passed on to the caller's stream.
   */
  release(): void {
    this.#reads = undefined;
    this.#attempt.cancel?.();
  }

  async #read(reader: ReadableStreamDefaultReader<unknown>): Read {
    this.isStalled = true;
    try {
      const result = await reader.read();
      return result.done ? result : { done: false, value: copyChunk(result.value) };
    } catch (error) {
      this.hasFailed = true;
      this.release();
      throw error;
    } finally {
      this.isStalled = false;
      this.movedAtMs = performance.now();
    }
  }

  #keep(read: Read): Read {
    if ((this.#reads?.push(read) ?? 0) > keptChunksMax) this.release();
    return read;
  }
}

/** Copies a chunk, because its producer may reuse the buffer. A chunk of a wrong type is left for `fetch` to refuse. */
function copyChunk(chunk: unknown): unknown {
  return ArrayBuffer.isView(chunk) && Reflect.get(chunk, Symbol.toStringTag) === 'Uint8Array'
    ? copyBinary(chunk)
    : chunk;
}

class StreamAsTextError extends InvalidArgumentError {}

function refuseAsText(): never {
  throw new StreamAsTextError(
    'the body is a stream, which this fetch converts to text: pass a string or bytes',
  );
}

/**
 * Returns the progress of a body that undici reads itself; `undefined` unless it is a stream. Replaces a web stream or
 * another async iterable in the request, because these do not show their state.
 */
export function observeUpload(request: { body?: unknown }): Upload | undefined {
  const { body } = request;
  if (typeof body !== 'object' || body === null) return undefined;
  if (isNodeStream(body)) return uploadOf(body);
  if (!(Symbol.asyncIterator in body)) return undefined;
  const upload = { hasFailed: false, isStalled: true };
  request.body = readableOnce(observeChunks(body as AsyncIterable<unknown>, upload));
  return upload;
}

/**
 * Returns chunks that fail if they are read a second time. A dispatcher that repeats a request would otherwise send only
 * what the first attempt has left, as if that were the whole body.
 */
export function readableOnce<Chunk>(chunks: AsyncIterable<Chunk>): AsyncIterable<Chunk> {
  let isRead = false;
  return {
    async *[Symbol.asyncIterator]() {
      if (isRead) throw spentBodyError();
      isRead = true;
      yield* chunks;
    },
  };
}

/** Returns the error for a request that is dispatched with a stream from which an earlier request has read. */
export function spentBodyError(cause?: unknown): SynodError {
  const message =
    'the request is not sent again, because its body is a stream that has been read: pass a string, bytes or a Blob';
  return new SynodError({ code: 'NOT_REPEATED', message, effect: 'unknown', cause });
}

async function* observeChunks(
  chunks: AsyncIterable<unknown>,
  upload: { hasFailed: boolean; isStalled: boolean },
): AsyncGenerator<unknown> {
  try {
    for await (const chunk of chunks) {
      upload.isStalled = false;
      yield chunk;
      upload.isStalled = true;
    }
    upload.isStalled = false;
  } catch (error) {
    upload.hasFailed = true;
    throw error;
  }
}

function uploadOf(body: Readable): Upload {
  return {
    get hasFailed() {
      return body.errored instanceof Error;
    },
    get isStalled() {
      return body.readableFlowing === true && !body.readableEnded && body.readableLength === 0;
    },
  };
}

/**
 * Keeps the error of a Node stream from ending the process while its request waits for servers or for DNS. The request
 * fails with that error when it is about to be sent. Other bodies are ignored.
 */
export function deferStreamError(body: unknown): void {
  if (isNodeStream(body)) body.on('error', () => {});
}

/** Returns whether a body is a stream of `node:stream`. Does not load that module, which browsers lack. */
export function isNodeStream(body: unknown): body is Readable {
  const { pipe, on } = Object(body);
  return typeof pipe === 'function' && typeof on === 'function';
}
