/**
 * Limits the connections of a port whose clients have not authenticated yet. They share a separate memory budget, so
 * they cannot take memory from authenticated clients. When the budget is exhausted, new connections are still accepted,
 * because refusing them would let an attacker lock everybody out. Instead, `closeCostliest` closes existing
 * connections. It tends to close old connections first, which gives a new client time to authenticate.
 */
import type { Socket } from 'node:net';
import { addressKey } from '@synod/core/toolkit';
import { setAnonymous, tcpOf } from './paced-input.js';
import { memoryShare } from './process-memory.js';

/** Options of {@link AnonymousConnections}. */
export interface AnonymousLimits {
  /** Maximum size of the headers of a request, in bytes. */
  readonly headerBytesMax: number;
  /** Time after which a connection that holds no request is closed, in milliseconds. */
  readonly deadlineMs: number;
  /** Memory for all connections, in bytes. Default 256 MiB, or an eighth of the memory limit if that is less. */
  readonly bytesMax?: number | undefined;
  /** Called for each connection that is closed to make room. */
  readonly onCrowdedOut?: (() => void) | undefined;
}

interface Entry {
  readonly tcp: Socket;
  /** The socket to which the server writes. With TLS it differs from `tcp`. */
  output: Socket;
  readonly address: string;
  readonly acceptedMs: number;
  readonly baseBytes: number;
  /** When this connection was set up, or a request last began or ended on it. */
  activeMs: number;
  /** Memory of its open requests. */
  heldBytes: number;
  /** Total memory that is currently charged to the budget for this connection. */
  bytes: number;
}

/** Estimated memory of an idle connection. */
const connectionBytes = { plain: 12 * 1024, tls: 48 * 1024 };
/** Number of bytes that a socket and its parser can buffer in addition to the headers. */
const readAheadBytes = 128 * 1024;
/** Estimated bytes of memory per received byte, in the worst case: a request with many short headers. */
const bytesPerByte = 8;
/** Interval at which the buffers of all sockets are measured. Sockets emit no event when their buffers change. */
const sweepMs = 100;

/** The unauthenticated connections of one server. Methods accept a TCP socket, or the TLS socket on top of it. */
export class AnonymousConnections {
  readonly #limits: AnonymousLimits;
  readonly #bytesMax: number;
  readonly #entries = new Map<Socket, Entry>();
  readonly #bytesByAddress = new Map<string, number>();
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(limits: AnonymousLimits) {
    this.#limits = limits;
    this.#bytesMax = limits.bytesMax ?? memoryShare(1 / 8, 256 * 2 ** 20);
  }

  /** Adds an accepted connection. */
  add(socket: Socket, usesTls = false): void {
    const tcp = tcpOf(socket);
    const nowMs = performance.now();
    this.#entries.set(tcp, {
      tcp,
      output: socket,
      address: addressKey(socket.remoteAddress),
      acceptedMs: nowMs,
      baseBytes: usesTls ? connectionBytes.tls : connectionBytes.plain,
      activeMs: nowMs,
      heldBytes: 0,
      bytes: 0,
    });
    setAnonymous(tcp, true);
    tcp.once('close', () => this.#forget(tcp));
    this.#timer ??= setInterval(() => this.#sweep(), sweepMs).unref();
    this.hold(socket, 0);
  }

  /** Returns whether the client of a connection has yet to authenticate. */
  has(socket: Socket): boolean {
    return this.#entries.size > 0 && this.#entries.has(tcpOf(socket));
  }

  /**
   * Charges `bytes` to a connection when a request begins. Pass the negative amount when the request ends. If the
   * budget is exceeded, this closes connections, possibly including this one.
   */
  hold(socket: Socket, bytes: number): void {
    const entry = this.#entries.get(tcpOf(socket));
    if (entry === undefined) return;
    entry.output = socket;
    entry.heldBytes += bytes;
    entry.activeMs = performance.now();
    this.#measure(entry);
    this.#makeRoom();
  }

  /** Removes a connection whose client has authenticated. */
  remove(socket: Socket): void {
    setAnonymous(socket, false);
    this.#forget(tcpOf(socket));
  }

  /**
   * Closes the connection with the highest cost, which is its memory × its age × the memory of all connections from its
   * address. New connections, small ones and those that do not share an attacker's address tend to be closed last.
   *
   * @returns Its TCP socket, or `undefined` if there is none.
   */
  closeCostliest(): Socket | undefined {
    const nowMs = performance.now();
    let costliest: Entry | undefined;
    let most = -1;
    for (const entry of this.#entries.values()) {
      const cost = entry.bytes * (nowMs - entry.acceptedMs) * (this.#bytesByAddress.get(entry.address) ?? 0);
      if (cost <= most) continue;
      most = cost;
      costliest = entry;
    }
    if (costliest === undefined) return undefined;
    this.#limits.onCrowdedOut?.();
    this.#close(costliest);
    return costliest.tcp;
  }

  #sweep(): void {
    const expiredMs = performance.now() - this.#limits.deadlineMs;
    for (const entry of this.#entries.values()) {
      if (entry.heldBytes === 0 && entry.activeMs <= expiredMs) this.#close(entry);
      else this.#measure(entry);
    }
    this.#makeRoom();
    if (this.#entries.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #measure(entry: Entry): void {
    const { tcp, output, baseBytes, heldBytes } = entry;
    // Estimate the buffered input from all bytes received so far, even if they have been processed. Cap the estimate at
    // the capacity of the buffers.
    const inputBytes = Math.min(
      bytesPerByte * tcp.bytesRead,
      readAheadBytes + 4 * this.#limits.headerBytesMax,
    );
    this.#charge(entry, baseBytes + heldBytes + inputBytes + output.writableLength);
  }

  #charge(entry: Entry, bytes: number): void {
    const ofAddress = (this.#bytesByAddress.get(entry.address) ?? 0) + bytes - entry.bytes;
    if (ofAddress === 0) this.#bytesByAddress.delete(entry.address);
    else this.#bytesByAddress.set(entry.address, ofAddress);
    this.#bytes += bytes - entry.bytes;
    entry.bytes = bytes;
  }

  #makeRoom(): void {
    while (this.#bytes > this.#bytesMax) this.closeCostliest();
  }

  #forget(tcp: Socket): void {
    const entry = this.#entries.get(tcp);
    if (entry !== undefined) this.#charge(entry, 0);
    this.#entries.delete(tcp);
  }

  #close({ tcp, output }: Entry): void {
    this.#forget(tcp);
    output.destroy();
  }
}
