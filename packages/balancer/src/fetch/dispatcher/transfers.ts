/**
 * One request on an HTTP/1.1 connection. Corrects two mistakes that undici makes when the connection ends:
 *
 * - While a slow reader has paused undici's parser, the end of the connection fails the response, even if all of it has
 *   arrived. So the parser is not left paused in front of the end of a body.
 * - Undici takes a reset for the end of a body that has neither chunks nor a length, although only a normal close ends
 *   it (RFC 9112 §8).
 */
import type { Socket } from 'node:net';
import { joinChunks } from '../bodies/binary.js';

/** The part of undici's controller that stops and starts its parser. */
interface Parser {
  readonly paused: boolean;
  resume(): void;
}

/** The last chunk of a body, its trailers, and the empty line (RFC 9112 §7.1). */
const lastChunk = /\r\n0+(;[^\r]*)?\r\n([^\r:]+:[^\r]*\r\n)*\r\n$/;
/** The data of a body can look like its last chunk. This limit keeps such a body from filling the memory. */
const flushesMax = 16;

/** The transfer whose request undici is about to write. */
let starting: Transfer | undefined;
let isSubscribed = false;

/** Follows the request that undici writes next. Create it when the request's handler is told that it starts. */
export class Transfer {
  readonly #parser: Parser;
  #socket: Socket | undefined;
  /** Bytes of earlier responses on the connection. */
  #bytesBefore = 0;
  #isChunked = false;
  /** Bytes of the body that are still to come; `NaN` without a `Content-Length`. */
  #bytesLeft = Number.NaN;
  /** Listens to the socket, from the first pause of a chunked body until its end. */
  #onReadable: (() => void) | undefined;
  #isFlushing = false;
  #flushes = 0;

  constructor(parser: Parser) {
    this.#parser = parser;
    if (!isSubscribed) Transfer.#subscribe();
    starting = this;
  }

  /** Only undici's diagnostics channel shows the socket. */
  static #subscribe(): void {
    isSubscribed = true;
    const channels = globalThis.process?.getBuiltinModule?.('node:diagnostics_channel');
    channels?.subscribe('undici:client:sendHeaders', (message) => {
      if (starting === undefined) return;
      starting.#socket = Object(message).socket;
      starting.#bytesBefore = starting.#socket?.bytesRead ?? 0;
      starting = undefined;
    });
  }

  /** Whether the connection has carried an earlier response, and no byte of this one. */
  get wasIdle(): boolean {
    return this.#bytesBefore > 0 && this.#socket?.bytesRead === this.#bytesBefore;
  }

  /** Call this after the handler has got the headers of the response, whose names are in lower case. */
  headersPassed(headers: unknown): void {
    const { 'content-length': length, 'transfer-encoding': coding } = Object(headers);
    this.#isChunked = coding !== undefined && /chunked\s*$/i.test(coding);
    this.#bytesLeft = Number(length);
    this.dataPassed(0);
  }

  /** Call this after the handler has got a part of the body, and may have paused the parser. */
  dataPassed(bytes: number): void {
    this.#bytesLeft -= bytes;
    const socket = this.#socket;
    if (socket === undefined || !this.#parser.paused) return;
    // A socket whose buffer is full stops reading, and so does not notice the end of its connection. A pause is
    // therefore safe only if the rest of the body fills that buffer.
    if (this.#isFlushing || this.#bytesLeft < socket.readableHighWaterMark) this.#parser.resume();
    else if (this.#isChunked) {
      if (this.#onReadable === undefined) {
        this.#onReadable = () => this.#flushIfComplete(socket);
        socket.on('readable', this.#onReadable);
      }
      // The parser is still running. When it has stopped, it puts what it has not parsed back into the socket.
      queueMicrotask(this.#onReadable);
    }
  }

  /** Returns the error for a response that undici has reported as complete, if it is not. */
  cutError(): Error | undefined {
    if (this.#isChunked || !Number.isNaN(this.#bytesLeft)) return undefined;
    if (Object(this.#socket?.errored).code !== 'ECONNRESET') return undefined;
    return Object.assign(new Error('other side closed'), { name: 'SocketError', code: 'UND_ERR_SOCKET' });
  }

  /** Call this when the response has ended or failed. */
  close(): void {
    if (this.#onReadable !== undefined) this.#socket?.off('readable', this.#onReadable);
    this.#flushes = flushesMax;
  }

  /** Lets the parser run through the socket's buffer if that seems to hold the last chunk. The parser decides if it does. */
  #flushIfComplete(socket: Socket): void {
    if (!this.#parser.paused || this.#flushes >= flushesMax || !endsWithLastChunk(socket)) return;
    this.#flushes += 1;
    this.#isFlushing = true;
    this.#parser.resume();
    this.#isFlushing = false;
  }
}

/** Looks at the buffer of a socket. `read` would make the socket receive more. */
function endsWithLastChunk(socket: Socket): boolean {
  // The parts that have been read are `null`.
  const parts: Uint8Array[] = [...(Reflect.get(socket, 'readableBuffer') ?? [])].filter(Boolean);
  if (parts.at(-1)?.at(-1) !== 0x0a) return false;
  // Undici refuses trailers that are longer.
  return lastChunk.test(new TextDecoder().decode(joinChunks(parts).subarray(-16 * 1024)));
}
