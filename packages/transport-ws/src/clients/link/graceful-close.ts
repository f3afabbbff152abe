/** The graceful end of the connections of a server or a client. */
import { deferred, parseInteger, parseKnown, timerDelayMsMax } from '@synod/core/toolkit';
import type { BatchLink } from './batch-link.js';

/** Options for closing a server or a client. */
export interface DrainOptions {
  /**
   * How long to wait until open calls have ended and their answers have arrived, in milliseconds. No new calls start
   * meanwhile. A further call of `close` waits for the same shutdown, which its `drainMs` can shorten. 0 to 2^31 - 1.
   * Default 10000.
   */
  readonly drainMs?: number | undefined;
}

/** As long as the default timeout of a call, so that open calls can end by themselves. */
export const defaultDrainMs = 10_000;

/** Waits for the open calls of a link, as long as the close allows. */
export type DrainLink = (link: BatchLink) => Promise<void>;

/** Ends the connections of a server or a client. */
type ShutDown = (drainLink: DrainLink) => Promise<void>;

/** The close of a server or a client. It runs once, and later calls can shorten it. */
export class GracefulClose {
  readonly #shutDown: ShutDown;
  readonly #shortened = deferred();
  #closing: Promise<void> | undefined;

  constructor(shutDown: ShutDown) {
    this.#shutDown = shutDown;
  }

  get hasBegun(): boolean {
    return this.#closing !== undefined;
  }

  /**
   * Begins the close, or waits for the one that has begun.
   *
   * @throws InvalidArgumentError when the options are not valid.
   */
  async run(options: DrainOptions): Promise<void> {
    const { drainMs = defaultDrainMs } = parseKnown(options, 'options', ['drainMs']);
    const limitMs = parseInteger(drainMs, 'drainMs', 0, timerDelayMsMax);
    let timer: ReturnType<typeof setTimeout> | undefined;
    if (this.#closing === undefined)
      this.#closing = this.#shutDown((link) => drain(link, limitMs, this.#shortened.promise));
    else if (limitMs === 0) this.#shortened.resolve();
    else if (options.drainMs !== undefined) timer = setTimeout(this.#shortened.resolve, limitMs);
    await this.#closing.finally(() => clearTimeout(timer));
  }
}

/** Resolves when the other end has all answers, the connection has ended, `drainMs` have passed, or `shortened` resolves. */
export async function drain(link: BatchLink, drainMs: number, shortened?: Promise<void>): Promise<void> {
  if (drainMs === 0) return;
  const { exchange } = link;
  const timeout = deferred();
  const timer = setTimeout(timeout.resolve, drainMs);
  void shortened?.then(timeout.resolve);
  await Promise.race([timeout.promise, exchange.drain().then(() => exchange.finish())]);
  clearTimeout(timer);
  // The refusals of the last calls, without which their callers could not know that they had no effect.
  link.flush();
}
