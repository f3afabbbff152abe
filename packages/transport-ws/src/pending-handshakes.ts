/**
 * Limits the resources that unauthenticated clients can use. A connection is counted here from the moment its TCP
 * connection is accepted until it has sent a valid hello. The number and the lifetime of such connections are limited.
 * When there are too many, the oldest is closed. Idle clients therefore cannot lock out a peer: the peer's connection
 * only has to survive until its hello arrives.
 */
import type { Socket } from 'node:net';
import type { Clock } from '@synod/core';

/** Connections that have not identified themselves yet. */
export class PendingHandshakes {
  readonly #clock: Clock;
  readonly #connectionsMax: number;
  readonly #timeoutMs: number;
  readonly #onRejected: (reason: 'CROWDED_OUT' | 'TIMED_OUT', remote: string) => void;
  /** By address and port of the client, in order of arrival. */
  readonly #connections = new Map<string, { readonly socket: Socket; readonly cancel: () => void }>();

  /**
   * @param clock - The clock.
   * @param connectionsMax - Maximum number of connections.
   * @param timeoutMs - Time limit for a connection to send a valid hello, in milliseconds.
   * @param onRejected - Called for each connection that is closed, with the reason.
   */
  constructor(
    clock: Clock,
    connectionsMax: number,
    timeoutMs: number,
    onRejected: (reason: 'CROWDED_OUT' | 'TIMED_OUT', remote: string) => void,
  ) {
    this.#clock = clock;
    this.#connectionsMax = connectionsMax;
    this.#timeoutMs = timeoutMs;
    this.#onRejected = onRejected;
  }

  /** Current number of connections. */
  get size(): number {
    return this.#connections.size;
  }

  /**
   * Adds an accepted connection.
   *
   * @param socket - The socket.
   */
  add(socket: Socket): void {
    const remote = remoteOf(socket);
    if (this.#connections.size >= this.#connectionsMax) this.#closeOldest();
    const cancel = this.#clock.after(this.#timeoutMs, () => this.#reject(remote, 'TIMED_OUT'));
    this.#connections.set(remote, { socket, cancel });
    socket.on('close', () => {
      if (this.#connections.get(remote)?.socket === socket) this.remove(remote);
    });
  }

  /**
   * Removes a connection that sent a valid hello or is closed.
   *
   * @param remote - Address and port from {@link remoteOf}. The socket itself is not used as the key, because a TLS
   * connection has two socket objects.
   */
  remove(remote: string): void {
    this.#connections.get(remote)?.cancel();
    this.#connections.delete(remote);
  }

  /** Closes all connections. */
  clear(): void {
    for (const [remote, { socket }] of [...this.#connections]) {
      this.remove(remote);
      socket.destroy();
    }
  }

  #closeOldest(): void {
    for (const remote of this.#connections.keys()) {
      this.#reject(remote, 'CROWDED_OUT');
      return;
    }
  }

  #reject(remote: string, reason: 'CROWDED_OUT' | 'TIMED_OUT'): void {
    const socket = this.#connections.get(remote)?.socket;
    this.remove(remote);
    socket?.destroy();
    this.#onRejected(reason, remote);
  }
}

/**
 * Returns the address and port of the other end of an accepted connection, as `address:port`.
 *
 * @param socket - The socket.
 */
export function remoteOf(socket: Socket): string {
  return `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`;
}
