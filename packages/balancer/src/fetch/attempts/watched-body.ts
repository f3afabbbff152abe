/** Reads the body of a `Response` for its caller, to see its first byte, its pauses and its end with any `fetch`. */
import { deferred, onAbort } from '@synod/core/toolkit';
import type { ExchangeEnd } from '../blame/blame.js';
import { BodyBuffer, type BodySource } from '../bodies/body-buffer.js';
import { isNodeStream } from '../bodies/stream-body.js';
import type { Exchange } from './exchange.js';

/** What a {@link WatchedBody} watches for, and whom it tells. */
export interface Watch {
  readonly signal?: AbortSignal | undefined;
  readonly idleTimeoutMs?: number | undefined;
  readonly exchange?: Exchange;
  /** Whether it ends the exchange, because undici's dispatcher does not. */
  readonly reportsEnd?: boolean;
}

/** Moves the body of a response into a {@link BodyBuffer}. */
export class WatchedBody implements BodySource {
  readonly buffer: BodyBuffer;
  readonly #response: Response;
  readonly #watch: Watch;
  readonly #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  readonly #begun = deferred();
  readonly #stopListening: () => void;

  constructor(response: Response, watch: Watch) {
    const { signal, idleTimeoutMs } = watch;
    this.#response = response;
    this.#watch = watch;
    this.#reader = webStreamOf(response)?.getReader();
    this.buffer = new BodyBuffer(this, idleTimeoutMs);
    this.#stopListening = onAbort(signal, () => this.buffer.cancel(signal?.reason));
    if (signal?.aborted) this.buffer.cancel(signal.reason);
    else this.resume();
  }

  /** Resolves at the first byte, or at the end of an empty body. Rejects if the body breaks before that. */
  get begun(): Promise<void> {
    return this.#begun.promise;
  }

  /** Returns a response like the original, whose body comes from the buffer. */
  toResponse(): Response {
    const { status, statusText, headers } = this.#response;
    // `fetch` accepts status lines that the constructor refuses.
    const init = { status: status > 599 ? 500 : status, statusText: sendableText(statusText), headers };
    return resembling(new Response(this.buffer.toStream(), init), this.#response);
  }

  resume(): void {
    this.#read().catch((error) => {
      this.#ended(this.#watch.signal?.aborted ? 'cancelled' : 'failure', error);
      this.buffer.fail(error);
    });
  }

  cancel(reason: unknown): void {
    this.#ended('cancelled', reason);
    this.#reader?.cancel(reason).catch(() => {});
  }

  stalled(error: DOMException): void {
    this.#watch.exchange?.ended('stalled', error);
    this.cancel(error);
  }

  async #read(): Promise<void> {
    for (;;) {
      const chunk = (await this.#reader?.read())?.value;
      if (!this.buffer.isOpen) return;
      if (chunk?.length === 0) continue;
      this.#watch.exchange?.answered();
      this.#begun.resolve();
      if (chunk === undefined) break;
      if (!this.buffer.push(chunk)) return this.#watch.exchange?.waitsForReader();
    }
    this.#ended('success', undefined);
    this.buffer.end();
  }

  #ended(end: ExchangeEnd, error: unknown): void {
    this.#stopListening();
    if (this.#watch.reportsEnd) this.#watch.exchange?.ended(end, error);
    if (end !== 'success') this.#begun.reject(error);
  }
}

/** Returns the text of a status line if any API accepts it, and otherwise the empty string. */
export function sendableText(statusText: string): string {
  return /^[ -~]*$/.test(statusText) ? statusText : '';
}

/** With node-fetch, the body is a Node stream. */
function webStreamOf({ body }: Response): ReadableStream<Uint8Array> | null {
  if (!isNodeStream(body)) return body;
  return globalThis.process.getBuiltinModule('node:stream').Readable.toWeb(body) as ReadableStream;
}

/** Gives a response, and its clones, the properties that only `fetch` can set. */
function resembling(response: Response, original: Response): Response {
  const clone = response.clone.bind(response);
  for (const name of ['url', 'redirected', 'type', 'status', 'statusText'] as const)
    Object.defineProperty(response, name, { value: original[name] });
  return Object.defineProperty(response, 'clone', { value: () => resembling(clone(), original) });
}
