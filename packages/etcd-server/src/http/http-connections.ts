/**
 * Limits the connections of an HTTP server. At the limit, it makes room by closing an unauthenticated connection or, if
 * there is none, the connection that has been idle longest. So unauthenticated clients cannot block others, and a new
 * connection never interrupts a request on an authenticated connection.
 *
 * An application in the same process uses an unknown number of file descriptors. So the limit also counts as reached
 * when few are free, and connections are closed if the application takes those that the log needs.
 */
import type { Socket } from 'node:net';
import { AnonymousConnections, tcpOf } from '@synod/node/internal';
import { tryDescriptors } from '@synod/node/internal/tasks';
import { clientsMin, freeDescriptorsMin, type HttpLimits, headerBytesMax } from './http-limits.js';

/** Interval at which free descriptors are counted, in milliseconds. The log waits much longer for one. */
const descriptorCheckMs = 1000;

/** Limits the number of connections. */
export class HttpConnections {
  /** The connections whose client has not authenticated yet. */
  readonly anonymous: AnonymousConnections;
  readonly #connectionsMax: number;
  readonly #onRefused: (code: string) => void;
  /** Number of requests in flight by TCP socket, longest idle first. */
  readonly #open = new Map<Socket, number>();
  /** Number of connections that may be accepted before the free descriptors are counted again. */
  #spareDescriptors = 0;
  #descriptorCheck: NodeJS.Timeout | undefined;

  /** @param onRefused - Called for each connection that was closed because of a limit. */
  constructor({ connectionsMax, keepAliveMs }: HttpLimits, onRefused: (code: string) => void) {
    this.#connectionsMax = connectionsMax;
    this.#onRefused = onRefused;
    const onCrowdedOut = () => onRefused('CONNECTION_CROWDED_OUT');
    // `deadlineMs` has a margin, because Node.js keeps an idle HTTP/1.1 connection a little longer than `keepAliveMs`.
    this.anonymous = new AnonymousConnections({
      headerBytesMax,
      deadlineMs: keepAliveMs + 5000,
      onCrowdedOut,
    });
  }

  /** Returns the number of open connections. */
  get size(): number {
    return this.#open.size;
  }

  /** Returns the number of connections with requests in flight. */
  get busy(): number {
    let busy = 0;
    for (const requestsInFlight of this.#open.values()) if (requestsInFlight > 0) busy += 1;
    return busy;
  }

  /** Describes the limit, and the client that holds the most connections. */
  describe(): string {
    const counts = new Map<string, number>();
    for (const socket of this.#open.keys()) {
      const { remoteAddress = 'a Unix domain socket' } = socket;
      counts.set(remoteAddress, (counts.get(remoteAddress) ?? 0) + 1);
    }
    const [address, count] = [...counts].sort(([, left], [, right]) => right - left)[0] ?? ['nobody', 0];
    const isShort = this.#spareDescriptors < 0 && this.size < this.#connectionsMax;
    const limit = isShort
      ? 'the process has few file descriptors left (ulimit -n)'
      : `the limit is ${this.#connectionsMax}`;
    return `${limit}, and ${count} come from ${address}`;
  }

  /** Registers an accepted connection. Closes it when there are too many and no idle one can be closed instead. */
  add(socket: Socket, usesTls: boolean): void {
    if (this.#isFull() && !this.#makeRoom()) {
      this.#onRefused('CONNECTIONS_EXHAUSTED');
      if (socket.remoteAddress === undefined) socket.destroy();
      else socket.resetAndDestroy();
      return;
    }
    this.#open.set(socket, 0);
    socket.on('close', () => {
      this.#open.delete(socket);
      if (this.size > clientsMin) return;
      clearInterval(this.#descriptorCheck);
      this.#descriptorCheck = undefined;
    });
    this.anonymous.add(socket, usesTls);
    if (this.size > clientsMin)
      this.#descriptorCheck ??= setInterval(() => this.#freeDescriptors(), descriptorCheckMs).unref();
  }

  /**
   * Registers a request on a connection.
   *
   * @returns A function to call when the response is complete.
   */
  startRequest(socket: Socket): () => void {
    const tcp = tcpOf(socket);
    const count = (change: number): void => {
      const requestsInFlight = this.#open.get(tcp);
      if (requestsInFlight === undefined) return;
      if (change < 0) this.#open.delete(tcp);
      this.#open.set(tcp, requestsInFlight + change);
    };
    count(1);
    return () => count(-1);
  }

  /** Closes all connections. */
  destroyAll(): void {
    for (const socket of this.#open.keys()) socket.destroy();
  }

  /** Returns whether there is no room for a connection that has just been accepted. */
  #isFull(): boolean {
    if (this.size >= this.#connectionsMax) return true;
    if (this.size < clientsMin || --this.#spareDescriptors >= 0) return false;
    this.#spareDescriptors = tryDescriptors(2 * freeDescriptorsMin).count - freeDescriptorsMin;
    return this.#spareDescriptors < 0;
  }

  /** Closes connections until enough descriptors are free: idle ones first, but also those of watches. */
  #freeDescriptors(): void {
    let missing = freeDescriptorsMin - tryDescriptors(freeDescriptorsMin).count;
    if (missing > 0) this.#spareDescriptors = -missing;
    for (; missing > 0 && this.size > clientsMin; missing--) {
      const [oldest] = this.#open.keys();
      if (this.#makeRoom() || oldest === undefined) continue;
      this.#onRefused('CONNECTION_CROWDED_OUT');
      this.#open.delete(oldest.destroy());
    }
  }

  #makeRoom(): boolean {
    const closed = this.anonymous.closeCostliest();
    if (closed !== undefined) return this.#open.delete(closed);
    for (const [socket, requestsInFlight] of this.#open) {
      if (requestsInFlight > 0) continue;
      this.#onRefused('CONNECTION_CROWDED_OUT');
      return this.#open.delete(socket.destroy());
    }
    return false;
  }
}
