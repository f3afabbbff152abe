/**
 * A request body that is a stream. `fetch` reads its first chunks before it has a connection. They are kept, so that
 * another attempt can send the whole body if the connection fails.
 */

type Read = ReturnType<ReadableStreamDefaultReader<unknown>['read']>;

/** Node's `fetch` reads two or three chunks ahead. */
const keptChunksMax = 8;

/** Gives each attempt of a request a stream of its own. */
export class StreamBody {
  readonly #body: RequestInit['body'];
  /** Created for the first attempt, so that the caller can still use its stream if there is no server. */
  #reader: ReadableStreamDefaultReader<unknown> | undefined;
  /** All reads of the caller's stream so far; `undefined` once no further attempt is possible. */
  #reads: Read[] | undefined = [];
  /** The latest attempt. Only it may read, and cancel the caller's stream. */
  #attempt: { cancel?: () => void } = {};

  /** @param body - A `ReadableStream` or an async iterable, which is converted as in `fetch`. */
  constructor(body: RequestInit['body']) {
    this.#body = body;
  }

  /** Whether another attempt would get the whole body. */
  get isIntact(): boolean {
    return this.#reads !== undefined;
  }

  /** Returns the body from its start. The stream of the previous attempt gets no further chunks. */
  open(): ReadableStream {
    this.#reader ??= (new Response(this.#body).body ?? new ReadableStream()).getReader();
    const reader = this.#reader;
    const attempt: { cancel?: () => void } = {};
    const earlier = [...(this.#reads ?? [])];
    this.#attempt = attempt;
    const source = {
      pull: async (controller: ReadableStreamDefaultController) => {
        if (this.#attempt !== attempt) return;
        const { done, value } = await (earlier.shift() ?? this.#keep(reader.read()));
        if (attempt.cancel !== undefined) return;
        if (done) controller.close();
        else controller.enqueue(value);
      },
      cancel: (reason: unknown) => {
        attempt.cancel = () => void reader.cancel(reason).catch(() => {});
        if (!this.isIntact) this.#attempt.cancel?.();
      },
    };
    return new ReadableStream(source, { highWaterMark: 0 });
  }

  /** Declares the latest attempt the last one. If that has canceled its stream, the caller's is canceled too. */
  release(): void {
    this.#reads = undefined;
    this.#attempt.cancel?.();
  }

  #keep(read: Read): Read {
    read.catch(() => this.release());
    if ((this.#reads?.push(read) ?? 0) > keptChunksMax) this.release();
    return read;
  }
}
