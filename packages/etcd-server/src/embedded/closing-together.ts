/**
 * Keeps a majority of nodes running while all processes of an application shut down at once. A closing client needs the
 * store until the work under its locks has ended. A node therefore keeps running after its own client has closed, while
 * the client of another node is still closing. This wait has a time limit.
 */

import type { CloseOptions } from '@synod/etcd-client';
import type { InternalNode } from '@synod/node/internal';
import { sleep } from '@synod/node/internal/tasks';

const method = 'etcd.isClosing';
/** In milliseconds: the default timeout of `wait`, the pause between polls of the peers, and each poll's timeout. */
const times = { waitMs: 30_000, pauseMs: 100, answerMs: 1000 };

/** The shutdown of one embedded node, as its peers see it. */
export class ClosingTogether {
  readonly #node: InternalNode<unknown>;
  #isClientClosing = false;
  /** The deadline and signal of each call of `wait`. The first of them to fire stops the polling for all calls. */
  readonly #limits: { readonly endMs: number; readonly signal: AbortSignal | undefined }[] = [];

  constructor(node: InternalNode<unknown>) {
    this.#node = node;
    node.peers.handleOwn(method, () => Uint8Array.of(Number(this.#isClientClosing)));
  }

  /** Resolves when this node's client and those of its connected peers have finished closing, or a limit has passed. */
  async wait(clientClosed: Promise<void>, { timeoutMs = times.waitMs, signal }: CloseOptions): Promise<void> {
    const { clock } = this.#node.platform;
    if (this.#limits.push({ endMs: clock.now() + timeoutMs, signal }) === 1) this.#isClientClosing = true;
    await clientClosed;
    this.#isClientClosing = false;
    const hasTime = () => this.#limits.every((limit) => clock.now() < limit.endMs && !limit.signal?.aborted);
    // Pause before the first poll too, so that the other processes have time to receive their shutdown signals.
    while (hasTime() && !this.#node.ended.aborted && this.#node.status().connected.length > 0) {
      await sleep(clock, times.pauseMs);
      if (!(await this.#isAnyClosing())) return;
    }
  }

  async #isAnyClosing(): Promise<boolean> {
    const ask = (peer: string) =>
      this.#node.peers.call(peer, method, new Uint8Array(), times.answerMs).catch(() => [0]);
    return (await Promise.all(this.#node.status().connected.map(ask))).some(([isClosing]) => isClosing === 1);
  }
}
