/**
 * Limits the connections of an HTTP server. When there are too many, the oldest connection that never made a request is
 * closed. If every connection has made a request, the one that has been idle longest is closed. So clients that open
 * connections without using them cannot block others for long, and do not affect clients with requests in flight.
 */
import type { Socket } from 'node:net';

interface OpenConnection {
  readonly socket: Socket;
  /** Number of requests in flight. */
  requestsInFlight: number;
}

/** Limits the number of connections. */
export class HttpConnections {
  readonly #connectionsMax: number;
  readonly #onRefused: (code: string) => void;
  /**
   * Connections are keyed by remote address and port instead of by socket, because a TLS connection has two socket
   * objects. `#unused` has the connections that have made no request yet, oldest first; `#used` has the others, longest
   * idle first.
   */
  readonly #unused = new Map<string | Socket, OpenConnection>();
  readonly #used = new Map<string | Socket, OpenConnection>();

  /** @param onRefused - Called for each connection that was closed because of the limit. */
  constructor(connectionsMax: number, onRefused: (code: string) => void) {
    this.#connectionsMax = connectionsMax;
    this.#onRefused = onRefused;
  }

  /** Returns the number of open connections. */
  get size(): number {
    return this.#unused.size + this.#used.size;
  }

  /** Returns the number of connections with requests in flight. */
  get busy(): number {
    let busy = 0;
    for (const { requestsInFlight } of this.#used.values()) if (requestsInFlight > 0) busy += 1;
    return busy;
  }

  /** Describes the limit, and the client that holds the most connections. */
  describe(): string {
    const counts = new Map<string, number>();
    for (const { socket } of [...this.#unused.values(), ...this.#used.values()]) {
      const { remoteAddress = 'a Unix domain socket' } = socket;
      counts.set(remoteAddress, (counts.get(remoteAddress) ?? 0) + 1);
    }
    const [address, count] = [...counts].sort(([, left], [, right]) => right - left)[0] ?? ['nobody', 0];
    return `the limit is ${this.#connectionsMax}, and ${count} come from ${address}`;
  }

  /** Registers an accepted connection. Closes it when there are too many and no idle one can be closed instead. */
  add(socket: Socket): void {
    if (this.size >= this.#connectionsMax && !this.#closeIdle()) {
      this.#onRefused('CONNECTIONS_EXHAUSTED');
      if (socket.remoteAddress === undefined) socket.destroy();
      else socket.resetAndDestroy();
      return;
    }
    const remote = remoteOf(socket);
    this.#unused.set(remote, { socket, requestsInFlight: 0 });
    socket.on('close', () => {
      for (const group of [this.#unused, this.#used])
        if (group.get(remote)?.socket === socket) group.delete(remote);
    });
  }

  /**
   * Registers a request on a connection.
   *
   * @returns A function to call when the response is complete.
   */
  startRequest(socket: Socket): () => void {
    const remote = remoteOf(socket);
    const connection = this.#unused.get(remote) ?? this.#used.get(remote);
    if (connection === undefined) return () => {};
    this.#unused.delete(remote);
    this.#used.set(remote, connection);
    connection.requestsInFlight += 1;
    return () => {
      connection.requestsInFlight -= 1;
      if (this.#used.get(remote) !== connection) return;
      this.#used.delete(remote);
      this.#used.set(remote, connection);
    };
  }

  /** Closes all connections. */
  destroyAll(): void {
    for (const { socket } of [...this.#unused.values(), ...this.#used.values()]) socket.destroy();
  }

  #closeIdle(): boolean {
    for (const group of [this.#unused, this.#used]) {
      for (const [remote, { socket, requestsInFlight }] of group) {
        if (requestsInFlight > 0) continue;
        group.delete(remote);
        this.#onRefused('CONNECTION_CROWDED_OUT');
        socket.destroy();
        return true;
      }
    }
    return false;
  }
}

function remoteOf(socket: Socket): string | Socket {
  const { remoteAddress, remotePort, localPort } = socket;
  // Unix domain sockets have no address.
  return remoteAddress === undefined ? socket : `${remoteAddress} ${remotePort} ${localPort}`;
}
