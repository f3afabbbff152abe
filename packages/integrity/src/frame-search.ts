/**
 * Finds frames in a stream with corrupted bytes, such as a raw device or a serial line. Invalid bytes are skipped up to
 * the next valid frame. Over a reliable transport, corruption means that one end is faulty; in that case use
 * `FrameDecoder`, which throws instead of skipping bytes.
 */
import { describeThrown, InvalidArgumentError, parseBytes, parseFunction } from '@synod/core';
import { checkExpectation, type FrameExpectation, frameCheckHolds, neededBytes, payloadOf } from './frame.js';
import { FrameDamagedError } from './frame-decoder.js';

const magic = 0xa7;
const noBytes = new Uint8Array(0);

/** Options of a {@link FrameSearch}. */
export interface FrameSearchOptions extends FrameExpectation {
  /**
   * Called once for each run of skipped bytes, before the next frame is delivered.
   *
   * @param bytes - Number of skipped bytes.
   * @param offset - Offset of the first skipped byte in the stream, in bytes.
   */
  readonly onSkipped: (bytes: number, offset: number) => void;
  /**
   * Limits the work spent on invalid frames. Each byte of the stream adds this many bytes to an allowance, and each
   * failed frame check uses up the length of the frame. At least 1. Default 8. Accidental corruption rarely produces
   * many valid headers with invalid frames, so only a malicious stream exhausts the allowance. The initial and maximum
   * allowance is `frameBytesMax` times this value.
   */
  readonly checkedPerByte?: number;
}

/**
 * Finds the valid frames in a stream that may also contain arbitrary other bytes.
 *
 * @remarks Never delivers a corrupted frame, because a frame found after skipped bytes must pass the same checks as any
 *   other. Holds at most one frame, `frameBytesMax` bytes. If a corrupted length passes the header check, the search
 *   waits for that many bytes before it finds the frames within those bytes. The work for each byte is limited by
 *   `checkedPerByte`.
 *
 * @example
 * ```ts
 * const search = new FrameSearch({ frameBytesMax: 1024, onSkipped: (bytes) => console.log('skipped', bytes) });
 * search.push(Uint8Array.of(9, 9, ...sealFrame(Uint8Array.of(1, 2, 3))), (payload) => console.log(payload));
 * // skipped 2, then Uint8Array [1, 2, 3]
 * ```
 */
export class FrameSearch {
  readonly #options: FrameSearchOptions;
  readonly #checkedPerByte: number;
  /** Bytes that may be the start of a frame; the first `#pendingBytes` bytes are filled. */
  #buffer: Uint8Array = noBytes;
  #pendingBytes = 0;
  /** Number of bytes needed in `#buffer` before the search can continue. */
  #needed = 0;
  /** Offset in the stream of the first byte of `#buffer`. */
  #offset = 0;
  /** Number of bytes skipped since the last valid frame. */
  #skipped = 0;
  /** Remaining allowance for failed frame checks, in bytes; see `checkedPerByte`. */
  #checkable: number;
  #failure: Error | undefined;

  /**
   * @param options - Maximum frame size, the salt, and the callback for skipped bytes.
   * @throws InvalidArgumentError when a limit is out of range.
   */
  constructor(options: FrameSearchOptions) {
    checkExpectation(options);
    const { checkedPerByte = 8 } = options;
    if (!(checkedPerByte >= 1)) {
      throw new InvalidArgumentError(`checkedPerByte is ${checkedPerByte}: it must be at least 1`);
    }
    this.#options = { ...options };
    this.#checkedPerByte = checkedPerByte;
    this.#checkable = checkedPerByte * options.frameBytesMax;
  }

  /** Number of held bytes that may be the start of a frame. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /**
   * Searches the next bytes of the stream.
   *
   * @param chunk - The bytes. Not kept, but payloads may be views of them.
   * @param deliver - Called with the payload of each valid frame, in order. The callback must not call `push`. If it
   * throws, `push` throws the same error and the search ends.
   * @throws InvalidArgumentError when `chunk` is not a `Uint8Array` or `deliver` is not a function. In that case the
   *   search is unchanged.
   * @throws {@link FrameDamagedError} when more bytes were checked without success than `checkedPerByte` allows.
   *
   * @remarks After an error, every later `push` throws the same error.
   */
  push(chunk: Uint8Array, deliver: (payload: Uint8Array) => void): void {
    parseBytes(chunk, 'chunk');
    parseFunction(deliver, 'deliver');
    this.#guard(() => {
      if (this.#pendingBytes === 0) {
        this.#keepFrom(chunk, this.#search(chunk, deliver, false));
        return;
      }
      this.#append(chunk);
      if (this.#pendingBytes < this.#needed) return;
      const bytes = this.#takePending();
      this.#keepFrom(bytes, this.#search(bytes, deliver, false));
    });
  }

  /**
   * Ends the stream. A buffered incomplete frame can no longer be completed, so its bytes are searched for shorter,
   * complete frames.
   *
   * @param deliver - See {@link FrameSearch.push}.
   * @throws {@link FrameDamagedError} under the same condition as `push`.
   */
  end(deliver: (payload: Uint8Array) => void): void {
    parseFunction(deliver, 'deliver');
    this.#guard(() => {
      this.#search(this.#takePending(), deliver, true);
      this.#reportSkipped();
    });
  }

  #guard(act: () => void): void {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      act();
    } catch (thrown) {
      this.#failure =
        thrown instanceof Error
          ? thrown
          : new InvalidArgumentError(`a callback threw ${describeThrown(thrown)}`);
      this.#takePending();
      throw thrown;
    }
  }

  /** Delivers valid frames and skips other bytes. Returns the offset at which an incomplete frame may begin. */
  #search(bytes: Uint8Array, deliver: (payload: Uint8Array) => void, ended: boolean): number {
    let start = 0;
    while (start < bytes.length) {
      const needed = neededBytes(bytes, start, bytes.length, this.#options);
      const end = typeof needed === 'string' ? start : start + needed;
      if (end > bytes.length && !ended) {
        this.#needed = end - start;
        return start;
      }
      if (end === start || end > bytes.length || !this.#holds(bytes, start, end)) {
        const distance = distanceToMagic(bytes, start);
        this.#skipped += distance;
        this.#pass(distance);
        start += distance;
        continue;
      }
      this.#reportSkipped();
      this.#pass(end - start);
      deliver(payloadOf(bytes, start));
      start = end;
    }
    return start;
  }

  #holds(bytes: Uint8Array, start: number, end: number): boolean {
    if (frameCheckHolds(bytes, start, end, this.#options)) return true;
    this.#checkable -= end - start;
    if (this.#checkable < 0) throw new FrameDamagedError('payload', this.#offset);
    return false;
  }

  #pass(bytes: number): void {
    this.#offset += bytes;
    const { frameBytesMax } = this.#options;
    this.#checkable = Math.min(
      this.#checkable + this.#checkedPerByte * bytes,
      this.#checkedPerByte * frameBytesMax,
    );
  }

  #reportSkipped(): void {
    const skipped = this.#skipped;
    this.#skipped = 0;
    if (skipped > 0) this.#options.onSkipped(skipped, this.#offset - skipped);
  }

  #keepFrom(bytes: Uint8Array, start: number): void {
    if (start === bytes.length) return;
    this.#append(bytes.subarray(start));
  }

  #takePending(): Uint8Array {
    const bytes = this.#buffer.subarray(0, this.#pendingBytes);
    this.#buffer = noBytes;
    this.#pendingBytes = 0;
    return bytes;
  }

  /**
   * Appends bytes to the buffer. The buffer doubles when it grows, so the amortized cost is about one extra copy per
   * byte.
   */
  #append(bytes: Uint8Array): void {
    const filled = this.#pendingBytes + bytes.length;
    if (filled > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(filled, Math.min(2 * this.#buffer.length, this.#needed)));
      grown.set(this.#buffer.subarray(0, this.#pendingBytes));
      this.#buffer = grown;
    }
    this.#buffer.set(bytes, this.#pendingBytes);
    this.#pendingBytes = filled;
  }
}

/** Returns the distance from `start` to the next position at which a frame may begin. No frame begins at `start`. */
function distanceToMagic(bytes: Uint8Array, start: number): number {
  const next = bytes.indexOf(magic, start + 1);
  return (next === -1 ? bytes.length : next) - start;
}
