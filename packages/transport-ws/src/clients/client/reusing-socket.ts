/**
 * Reads a client's connection into reused memory. By default, Node.js allocates a buffer for each read, and `ws` copies the
 * reads of a long message into another one. That doubles the garbage of a download, whose collection is its largest cost.
 *
 * A socket with the option `onread` emits no data, so `ws` gets a stream in front of the socket.
 */
import { connect, isIP, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectSecurely } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { sharedLookup } from '@synod/core/toolkit';
import { viewBytesMin } from '../../calls/payload.js';
import { pooledBytesMax, reusedMessages } from '../../sockets/reused-memory.js';

type Done = (error?: Error | null) => void;

/** Earlier reads of a message are left to the garbage collector, so that a server cannot make the list grow without end. */
const keptReadsMax = 128;

/**
 * All sockets read into this buffer, and each read is copied at once. A message that lies within one read is a view of
 * reused memory. With this size, such a message is too short for `ownBytes` to pass a view of it to the user.
 */
const readBuffer = Buffer.allocUnsafeSlow(viewBytesMin);

/** A TCP or TLS connection for one WebSocket. */
export class ReusingSocket extends Duplex {
  readonly #socket: Socket;
  /** The reusable reads that `ws` may still hold. */
  readonly #held: Uint8Array[] = [];
  #hasMessage = false;

  /** Connects to the host and port of a `ws:` or `wss:` URL. */
  constructor(url: URL) {
    super({ allowHalfOpen: false });
    const isSecure = url.protocol === 'wss:';
    const host = urlToHttpOptions(url).hostname ?? '';
    const options = {
      host,
      port: Number(url.port || (isSecure ? 443 : 80)),
      lookup: sharedLookup,
      allowHalfOpen: true,
      onread: { buffer: readBuffer, callback: (length: number) => this.#onRead(length) },
    };
    // An IP address is not allowed as a server name (RFC 6066 §3).
    const name = isIP(host) ? {} : { servername: host };
    this.#socket = (isSecure ? connectSecurely({ ...options, ...name }) : connect(options))
      .setNoDelay()
      .on('end', () => this.push(null))
      .on('error', (error) => this.destroy(error));
  }

  /** Call this whenever `ws` emits a message. */
  onMessage(): void {
    this.#hasMessage = true;
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _writev(writes: { chunk: Buffer }[], done: Done): void {
    this.#socket.cork();
    for (const write of writes) this.#socket.write(write.chunk, write === writes.at(-1) ? done : undefined);
    this.#socket.uncork();
  }

  override _final(done: Done): void {
    this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#socket.destroy();
    done(error);
  }

  #onRead(length: number): boolean {
    const read = reusedMessages.allocate(length);
    readBuffer.copy(read, 0, 0, length);
    this.#hasMessage = false;
    const hasRoom = this.push(read);
    // If this read has completed a message, `ws` is done with all earlier ones.
    if (this.#hasMessage) for (const earlier of this.#held.splice(0)) reusedMessages.release?.(earlier);
    if (length > pooledBytesMax && this.#held.push(read) > keptReadsMax) this.#held.shift();
    return hasRoom;
  }
}
