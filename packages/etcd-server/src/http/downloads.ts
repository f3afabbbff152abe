/** Sends large responses. Each holds memory or a file, so their number and their time without progress are limited. */
import type { ServerResponse } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import type { Download } from '@synod/telemetry';
import { RestError } from './rest-errors.js';
import type { HttpReply } from './routes.js';

/** Limits of one kind of download. */
export interface DownloadLimits {
  /** Maximum number of concurrent downloads. */
  readonly concurrentMax: number;
  /** Time without progress after which the client is disconnected, in milliseconds. */
  readonly stallMs: number;
}

/** The running downloads of one kind. */
export class Downloads {
  readonly #noun: string;
  readonly #limits: DownloadLimits;
  #running = 0;

  /** @param noun - Plural name of the downloads, for errors. */
  constructor(noun: string, limits: DownloadLimits) {
    this.#noun = noun;
    this.#limits = limits;
  }

  /**
   * Responds with the download that `open` returns.
   *
   * @throws {@link RestError} `TOO_MANY_STREAMS` when too many downloads are in progress.
   */
  async send(outgoing: ServerResponse, open: () => Promise<Download>): Promise<HttpReply> {
    const { concurrentMax } = this.#limits;
    if (this.#running >= concurrentMax) {
      const message = `too many ${this.#noun}: at most ${concurrentMax} can run at the same time, so try again later`;
      throw new RestError({ code: 'TOO_MANY_STREAMS', message, retryable: true });
    }
    this.#running++;
    try {
      const { headers, body } = await open();
      outgoing.writeHead(200, {
        'content-type': 'application/octet-stream',
        'cache-control': 'no-store',
        ...headers,
      });
      for await (const chunk of outgoing.req.method === 'HEAD' ? [] : body) {
        await (outgoing.write(chunk) ? setImmediate() : this.#drained(outgoing));
        if (outgoing.destroyed) return 'streamed';
      }
      outgoing.end();
      return 'streamed';
    } finally {
      this.#running--;
    }
  }

  /** Waits until the client has read some data. A client that reads nothing for too long is disconnected. */
  #drained(outgoing: ServerResponse): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => outgoing.req.socket.destroy(), this.#limits.stallMs);
      const done = (): void => {
        clearTimeout(timer);
        outgoing.off('drain', done).off('close', done);
        resolve();
      };
      outgoing.on('drain', done).on('close', done);
      if (outgoing.destroyed) done();
    });
  }
}
