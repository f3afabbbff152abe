/** Whether a client is connected, and whether it has ended. A client belongs to its first user. It knows no sockets. */
import { SynodError } from '@synod/core';
import { onAbort } from '@synod/core/toolkit';

/** The state of one client, which its commands and views share. */
export class ClientState {
  readonly #ending = new AbortController();
  readonly #waiting = new Set<() => void>();
  #user: string | undefined;
  /** Why the client is not connected; `undefined` while it is. */
  outage: string | undefined = 'the first connection is not up yet';

  /** Aborted when the client ends for good, with a SynodError whose code is `USER_CHANGED`, `REFUSED` or `CLOSED`. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  /** A server has accepted the client under this id. If that is another user's, the client ends. */
  up(user: string): void {
    this.#user ??= user;
    if (user !== this.#user)
      this.end(
        'USER_CHANGED',
        'the client has reconnected as another user: create a new client after a login or logout, and give a guest the same id on each connection',
      );
    this.outage = undefined;
    for (const wake of this.#waiting) wake();
  }

  /** Ends the client for good, unless it has ended before. */
  end(code: 'USER_CHANGED' | 'REFUSED' | 'CLOSED', message: string): void {
    this.#ending.abort(new SynodError({ code, message }));
  }

  /** Resolves when the client is connected, or the signal is aborted. */
  async whenUp(signal: AbortSignal): Promise<void> {
    if (this.outage === undefined || signal.aborted) return;
    const { promise, resolve: wake } = Promise.withResolvers<void>();
    const ignoreSignal = onAbort(signal, wake);
    this.#waiting.add(wake);
    await promise;
    this.#waiting.delete(wake);
    ignoreSignal();
  }
}
