/** Callers that wait for the connection to a peer. */
import { type Clock, type NodeId, SynodError } from '@synod/core';
import { onAbort } from '@synod/core/internal';
import { definiteFailure } from './calls/exchange-error.js';
import type { Failure } from './calls/exchange-items.js';
import type { PeerLink } from './connection/peer-link.js';

interface Waiter {
  readonly peer: NodeId;
  settle(failure: Failure | undefined): void;
}

/** The open calls of `waitForPeer`. */
export class PeerWaiters {
  readonly #clock: Clock;
  readonly #waiters = new Set<Waiter>();

  /** @param clock - Clock for the timeouts. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Waits until {@link settle} is called for the link's peer, the time is over, or the signal is aborted. */
  wait(link: PeerLink, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { peer } = link;
    return new Promise((resolve, reject) => {
      const settle = (failure: Failure | undefined, cause?: unknown): void => {
        this.#waiters.delete(waiter);
        stopTimer();
        stopListening();
        if (failure === undefined) resolve();
        else reject(new SynodError({ ...failure, cause }));
      };
      const cancel = (): void =>
        settle(definiteFailure('CANCELLED', `the wait for ${peer} was cancelled`), signal?.reason);
      const waiter = { peer, settle };
      const stopTimer = this.#clock.after(timeoutMs, () => settle(timedOut(link, timeoutMs)));
      const stopListening = onAbort(signal, cancel);
      this.#waiters.add(waiter);
      if (signal?.aborted) cancel();
    });
  }

  /**
   * Ends all waits for a peer.
   *
   * @param failure - Why it will not connect. Omitted when it has connected.
   */
  settle(peer: NodeId, failure?: Failure): void {
    for (const waiter of this.#waiters) if (waiter.peer === peer) waiter.settle(failure);
  }
}

function timedOut({ peer, dials, lastFailure }: PeerLink, timeoutMs: number): Failure {
  const reason =
    lastFailure ?? (dials ? 'no answer' : `${peer} opens the connection, as it has the smaller id`);
  return definiteFailure(
    'NOT_CONNECTED',
    `not connected to ${peer} after ${timeoutMs} ms (${reason}): check that it runs, with the same peers, clusterId and token`,
  );
}
