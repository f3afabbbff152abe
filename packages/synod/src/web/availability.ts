/** Finds out whether a node can serve. One watch confirms for all clients that the node is up to date. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Node } from '../node/node.js';

/** Longest wait for the first confirmation, in milliseconds. A node that opens before its peers gets none for long. */
const startMs = 1000;
/** Pause before another watch, in milliseconds. That of a closed node ends at once. */
const againMs = 100;

/** The availability of one node. */
export class Availability {
  readonly #node: Pick<Node<unknown, unknown>, 'id' | 'watch'>;
  readonly #staleMs: number;
  readonly #closing = new AbortController();
  readonly #confirmed = Promise.withResolvers<void>();
  #following: Promise<void> | undefined;
  #isServing = false;

  /** @param staleMs - The node cannot serve if it may be more than this many milliseconds out of date. */
  constructor(node: Pick<Node<unknown, unknown>, 'id' | 'watch'>, staleMs: number) {
    this.#node = node;
    this.#staleMs = staleMs;
  }

  /** @throws Error if the node cannot serve. */
  check(): void {
    if (this.#isServing) return;
    throw new Error(
      `${this.#node.id} cannot confirm that it is up to date, so it sends its clients elsewhere`,
    );
  }

  /**
   * Begins to follow the node, and waits briefly until it can serve, so that the first clients are not refused.
   *
   * @param onLost - Called when the node cannot serve any more.
   */
  async start(onLost: () => void): Promise<void> {
    this.#following ??= this.#follow(onLost);
    const timer = setTimeout(this.#confirmed.resolve, startMs);
    await this.#confirmed.promise;
    clearTimeout(timer);
  }

  /** Stops following the node. */
  close(): void {
    this.#closing.abort();
    this.#confirmed.resolve();
  }

  async #follow(onLost: () => void): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        for await (const isServing of this.#node.watch(() => true, { staleMs: this.#staleMs, signal })) {
          this.#isServing = isServing;
          this.#confirmed.resolve();
        }
      } catch {
        // The node's own monitoring reports the reason.
      }
      this.#isServing = false;
      // A client that has just passed `check` is connected after this pause, so that `onLost` finds it.
      await sleep(againMs, undefined, { ref: false });
      if (!signal.aborted) onLost();
    }
  }
}
