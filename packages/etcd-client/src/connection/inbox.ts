/** Queues the responses of a stream until its reader takes them. */
import { type Deferred, deferred, ownCopy } from '@synod/core/toolkit';
import type { RpcError } from '../wire/rpc.js';

const streamQueueBytesMax = 64 * 1024;

/** The responses of a stream that have not been read. */
export class Inbox {
  error: RpcError | undefined;
  #frames: Buffer[] = [];
  #taken: readonly Buffer[] = [];
  #bytes = 0;
  #hasEnded = false;
  #arrival: Deferred<void> | undefined;

  /** The frames that the reader may not have finished: those that it has taken last, and all later ones. */
  get unfinished(): readonly Buffer[] {
    return [...this.#taken, ...this.#frames];
  }

  onFrame(frame: Buffer): boolean {
    if (this.#hasEnded) return true;
    // Even after it has been read, a frame stays referenced by the generators that wait for the next one.
    this.#frames.push(ownCopy(frame));
    this.#bytes += frame.length;
    this.#arrival?.resolve();
    return this.#bytes < streamQueueBytesMax;
  }

  onEnd(error?: RpcError): void {
    this.#hasEnded = true;
    this.error ??= error;
    this.#arrival?.resolve();
  }

  /** Waits for frames and removes them. Returns none when the stream has ended. */
  async take(): Promise<readonly Buffer[]> {
    this.#taken = [];
    if (this.#frames.length === 0 && !this.#hasEnded) {
      this.#arrival = deferred();
      await this.#arrival.promise;
    }
    this.#bytes = 0;
    this.#taken = this.#frames.splice(0);
    return this.#taken;
  }
}
