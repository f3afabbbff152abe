/** What `proxyNode` says about a request, for an access log. */
import type { Exchange } from '../attempts/exchange.js';
import type { ClientBody } from './client-body.js';

/**
 * How a request went through the proxy. It has no URL and no header, so you choose what is logged. Times are
 * milliseconds since the call of `proxyNode`.
 */
export interface ProxyReport {
  /**
   * - `complete`: a server's response was passed on whole, whatever its status, or its WebSocket was closed.
   * - `refused`: the request cannot be forwarded (400, 415, 501).
   * - `noServer`: no server could take it (503).
   * - `failed`: there was no response (502, 504), or it broke.
   * - `abandoned`: the client left or was silent for a minute, or other code answered it first.
   * - `cut`: a drain ended it.
   */
  readonly outcome: 'complete' | 'refused' | 'noServer' | 'failed' | 'abandoned' | 'cut';
  /** Status that the client was sent; 499 if it had left before. */
  readonly status: number;
  /** Id of the server whose response was used, or else of the last that was tried; `undefined` if none was. */
  readonly server: string | undefined;
  /** All attempts in the order of their start. `cause` is as in `status()`, and `undefined` after a success. */
  readonly attempts: readonly { readonly server: string; readonly cause: string | undefined }[];
  /** Time until the first attempt, such as in the queue or for a short body; `undefined` if there was none. */
  readonly waitMs: number | undefined;
  /** Time until the status was known. */
  readonly headersMs: number;
  /** Time until the end. */
  readonly totalMs: number;
  /** Bytes that the proxy has read of the client's body or WebSocket. */
  readonly requestBytes: number;
  /** Bytes that the proxy has written of the response's body or WebSocket. The client may not have received them. */
  readonly responseBytes: number;
}

/** Collects the facts of one request. */
export class Trace {
  /** The attempt whose result is used. */
  used: Exchange | undefined;
  body: ClientBody | undefined;
  /** Bytes that the client has sent through its WebSocket. */
  tunnelledBytes = 0;
  responseBytes = 0;
  readonly #exchanges: Exchange[] = [];
  readonly #startedAtMs = performance.now();
  #waitMs: number | undefined;
  #headersMs = 0;

  /** Records the start of an attempt, and returns that attempt. */
  attempted<Attempt extends { readonly exchange: Exchange }>(attempt: Attempt): Attempt {
    this.#waitMs ??= this.#elapsedMs();
    this.#exchanges.push(attempt.exchange);
    return attempt;
  }

  /** Records that the status is known. */
  answered(): void {
    this.#headersMs = this.#elapsedMs();
  }

  /** @param written - How the writing of the answer has ended. */
  report(written: ProxyReport['outcome'], status: number): ProxyReport {
    return {
      outcome: written === 'failed' ? this.#reasonOfFailure() : written,
      status,
      server: (this.used ?? this.#exchanges.at(-1))?.endpoint.id,
      attempts: this.#exchanges.map(({ endpoint, blame }) => ({ server: endpoint.id, cause: blame?.cause })),
      waitMs: this.#waitMs,
      headersMs: this.#headersMs,
      totalMs: this.#elapsedMs(),
      requestBytes: this.body?.bytes ?? this.tunnelledBytes,
      responseBytes: this.responseBytes,
    };
  }

  #reasonOfFailure(): ProxyReport['outcome'] {
    if (this.used?.blame?.party === 'drain') return 'cut';
    return this.body?.hasTimedOut ? 'abandoned' : 'failed';
  }

  #elapsedMs(): number {
    return performance.now() - this.#startedAtMs;
  }
}
