/**
 * Decodes frames from a stream whose chunks have arbitrary boundaries. A frame that lies completely in one chunk is
 * delivered as a view of that chunk. Only a frame that spans chunks is copied, into a buffer that grows with the
 * received bytes and not with the announced length. So the buffer is at most twice as large as the data that the peer
 * has sent, up to `frameBytesMax`.
 */
import { type Bytes, InvalidArgumentError, SynodError } from '@synod/core';
import { describeThrown, parseBytes, parseFunction } from '@synod/core/toolkit';
import {
  checkExpectation,
  type FrameDamage,
  type FrameExpectation,
  frameCheckHolds,
  frameOverheadBytes,
  neededBytes,
  payloadOf,
} from './frame.js';

const noBytes = new Uint8Array(0);

/**
 * The bytes are not a valid sealed frame. No part of the frame was delivered. Close the connection on which the bytes
 * arrived.
 */
export class FrameDamagedError extends SynodError {
  /** Which check failed. */
  readonly reason: FrameDamage;
  /** Offset of the frame in the stream, in bytes. */
  readonly offset: number;

  /**
   * @param reason - Which check failed.
   * @param offset - Offset of the frame in the stream, in bytes.
   */
  constructor(reason: FrameDamage, offset: number) {
    super({
      code: 'FRAME_DAMAGED',
      message: `the bytes at offset ${offset} are not a valid frame of version 1: ${damageTexts[reason]}`,
    });
    this.reason = reason;
    this.offset = offset;
  }
}

const damageTexts: Readonly<Record<FrameDamage, string>> = {
  magic: 'the first byte is not 0xA7',
  header: 'the header checksum is wrong',
  version: 'the header is valid, but has an unknown version',
  checksum: 'the header is valid, but specifies a checksum other than CRC-32C',
  tooLarge: 'the frame is above the limit',
  payload: 'the payload checksum is wrong',
};

/** A valid header announces a frame above the reader's limit. No part of the frame was delivered. */
export class FrameTooLargeError extends SynodError {
  /** The exceeded limit, in bytes. */
  readonly frameBytesMax: number;
  /** Offset of the frame in the stream, in bytes. */
  readonly offset: number;

  /**
   * @param frameBytesMax - The exceeded limit, in bytes.
   * @param offset - Offset of the frame in the stream, in bytes.
   */
  constructor(frameBytesMax: number, offset: number) {
    super({
      code: 'FRAME_TOO_LARGE',
      message: `the frame at offset ${offset} is longer than ${frameBytesMax} bytes (frameBytesMax): send smaller frames, or raise the limit`,
    });
    this.frameBytesMax = frameBytesMax;
    this.offset = offset;
  }
}

/**
 * Decodes the frames in a stream of chunks.
 *
 * @example
 * ```ts
 * const decoder = new FrameDecoder({ frameBytesMax: 1024 });
 * const frame = sealFrame(Uint8Array.of(1, 2, 3));
 * decoder.push(frame.subarray(0, 5), (payload) => console.log(payload)); // nothing yet
 * decoder.push(frame.subarray(5), (payload) => console.log(payload)); // Uint8Array [1, 2, 3]
 * ```
 */
export class FrameDecoder {
  readonly #expectation: FrameExpectation;
  /** The first part of an incomplete frame; the first `#pendingBytes` bytes are filled. */
  #buffer: Uint8Array = noBytes;
  #pendingBytes = 0;
  /** Offset in the stream of the next frame, or of the one in `#buffer`. */
  #frameOffset = 0;
  /** The error that ended the decoding. */
  #failure: Error | undefined;

  /**
   * @param expectation - Maximum frame size and the salt.
   * @throws InvalidArgumentError when a limit is out of range.
   */
  constructor(expectation: FrameExpectation) {
    checkExpectation(expectation);
    this.#expectation = { ...expectation };
  }

  /**
   * Number of buffered bytes that belong to an incomplete frame. If it is above 0 when the stream ends, the stream was
   * truncated.
   */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /**
   * Decodes the next bytes of the stream.
   *
   * @param chunk - The bytes. Not kept, but payloads may be views of them.
   * @param deliver - Called with the payload of each completed frame, in order, before `push` returns. The payload is a
   * view of `chunk`, or a buffer that the callback may keep. The callback must not call `push`. If it throws, `push`
   * throws the same error and decoding ends.
   * @throws InvalidArgumentError when `chunk` is not a `Uint8Array` or `deliver` is not a function. In that case the
   *   decoder is unchanged.
   * @throws {@link FrameDamagedError} when the bytes are not a valid frame. The frames before it were delivered.
   * @throws {@link FrameTooLargeError} when a frame exceeds the limit. The frames before it were delivered.
   *
   * @remarks After an error, every later `push` throws the same error, because the start of the next frame is unknown.
   */
  push(chunk: Uint8Array, deliver: (payload: Bytes) => void): void {
    // Invalid arguments do not end the decoding, because nothing was processed.
    parseBytes(chunk, 'chunk');
    parseFunction(deliver, 'deliver');
    if (this.#failure !== undefined) throw this.#failure;
    try {
      const start = this.#pendingBytes === 0 ? 0 : this.#finishPending(chunk, deliver);
      this.#openFrame(chunk, start, deliver);
    } catch (thrown) {
      this.#failure =
        thrown instanceof Error
          ? thrown
          : new InvalidArgumentError(`deliver threw ${describeThrown(thrown)}`);
      this.#buffer = noBytes;
      this.#pendingBytes = 0;
      throw thrown;
    }
  }

  /** Completes a frame that began in an earlier chunk. Returns the offset in `chunk` at which the next frame begins. */
  #finishPending(chunk: Uint8Array, deliver: (payload: Bytes) => void): number {
    let taken = 0;
    for (;;) {
      const needed = this.#needed(this.#buffer, 0, this.#pendingBytes);
      const missing = needed - this.#pendingBytes;
      if (missing === 0) {
        const frame = this.#buffer;
        this.#buffer = noBytes;
        this.#pendingBytes = 0;
        this.#deliverPayload(frame, 0, needed, deliver);
        return taken;
      }
      if (taken === chunk.length) return taken;
      const end = Math.min(chunk.length, taken + missing);
      this.#keep(chunk, taken, end, needed);
      taken = end;
    }
  }

  #openFrame(chunk: Uint8Array, from: number, deliver: (payload: Bytes) => void): void {
    let start = from;
    while (start < chunk.length) {
      const needed = this.#needed(chunk, start, chunk.length);
      const end = start + needed;
      if (end > chunk.length) {
        this.#keep(chunk, start, chunk.length, needed);
        return;
      }
      this.#deliverPayload(chunk, start, end, deliver);
      start = end;
    }
  }

  #deliverPayload(bytes: Uint8Array, start: number, end: number, deliver: (payload: Bytes) => void): void {
    if (!frameCheckHolds(bytes, start, end)) {
      throw new FrameDamagedError('payload', this.#frameOffset);
    }
    this.#frameOffset += end - start;
    deliver(payloadOf(bytes, start));
  }

  #needed(bytes: Uint8Array, start: number, filled: number): number {
    const needed = neededBytes(bytes, start, filled, this.#expectation);
    if (typeof needed === 'number') return needed;
    if (needed === 'tooLarge')
      throw new FrameTooLargeError(this.#expectation.frameBytesMax, this.#frameOffset);
    throw new FrameDamagedError(needed, this.#frameOffset);
  }

  /**
   * Appends a part of a chunk to the incomplete frame. The buffer doubles when it grows, so the amortized cost is about
   * one extra copy per byte.
   */
  #keep(chunk: Uint8Array, start: number, end: number, needed: number): void {
    const filled = this.#pendingBytes + end - start;
    if (filled > this.#buffer.length) {
      const grown = new Uint8Array(
        Math.min(needed, Math.max(filled, this.#buffer.length * 2, frameOverheadBytes)),
      );
      grown.set(this.#buffer.subarray(0, this.#pendingBytes));
      this.#buffer = grown;
    }
    this.#buffer.set(chunk.subarray(start, end), this.#pendingBytes);
    this.#pendingBytes = filled;
  }
}
