/**
 * A lane: a queue of outgoing frames with its own priority and size limit. A payload is copied once, directly into the
 * frame in which it will be sent, so queueing needs neither an object per message nor a second copy. A frame is sealed
 * (its length and checksums are written) when it is full or is taken for sending. The queue is limited in bytes: a
 * payload that does not fit is refused, which consensus treats as a lost message.
 */
import { ByteWriter } from '@synod/core';
import { BytePool } from '@synod/core/toolkit';
import { beginFrame, endFrame, frameOverheadBytes } from '@synod/integrity';
import type { PushResult } from '../../calls/exchange-link.js';
import { type Payload, payloadBytes, writePayload } from '../../calls/payload.js';
import { freshMemory, type MessageMemory, shortBytesMax } from '../../sockets/message-memory.js';
import { batchItemBytes, payloadTag } from './batch.js';

/** A frame that is ready to be sent, or a piece of it. */
export interface SealedBatch {
  /** The bytes. */
  readonly frame: Uint8Array;
  /** Number of payloads in the frame. For a split frame, the last piece has the total and the other pieces have 0. */
  readonly payloads: number;
  /** Which part of the frame the bytes are. */
  readonly part: 'whole' | 'piece' | 'lastPiece';
  /** The frame that the bytes belong to. */
  readonly whole: Uint8Array;
}

const batchHeaderBytes = frameOverheadBytes + 1;

/**
 * Returns the length of the largest payload that fits into a frame.
 *
 * @param frameBytesMax - Maximum size of a frame, in bytes.
 */
export function payloadBytesMaxOf(frameBytesMax: number): number {
  return frameBytesMax - batchHeaderBytes - (batchItemBytes(frameBytesMax) - frameBytesMax);
}

/**
 * A frame is sealed once it has this many bytes, even if more could fit. A larger frame would delay its first payloads,
 * because the peer can use a frame only when all of it has arrived.
 */
const batchBytesGoal = 256 * 1024;
const capacityMin = 512;

/** A first-in, first-out queue of frames. */
export class LaneQueue {
  #frameBytesMax: number;
  readonly #laneBytesMax: number;
  /** Largest number of queued bytes at which the lane has room. */
  readonly #roomAtBytes: number;
  readonly #kind: number;
  readonly #sealed: SealedBatch[] = [];
  #sealedBytes = 0;
  #open: ByteWriter | undefined;
  #openPayloads = 0;
  readonly #pool = new BytePool();
  readonly #memory: MessageMemory;
  #capacityHint = capacityMin;

  /**
   * @param frameBytesMax - Maximum size of a frame, in bytes.
   * @param laneBytesMax - Maximum total size of all queued frames, in bytes; at least `frameBytesMax`.
   * @param kind - First payload byte of its frames, which identifies their kind.
   * @param memory - Provides the memory of long frames.
   */
  constructor(frameBytesMax: number, laneBytesMax: number, kind: number, memory = freshMemory) {
    this.#memory = memory;
    this.#frameBytesMax = frameBytesMax;
    this.#laneBytesMax = laneBytesMax;
    this.#roomAtBytes = Math.min(laneBytesMax / 2, laneBytesMax - frameBytesMax);
    this.#kind = kind;
  }

  /**
   * Applies the peer's frame size limit to new frames. If one payload alone exceeds that limit, `push` still queues it,
   * in a frame of its own.
   */
  limitFrames(bytesMax: number): void {
    this.#frameBytesMax = Math.min(this.#frameBytesMax, bytesMax);
  }

  /** Number of queued bytes. */
  get queuedBytes(): number {
    return this.#sealedBytes + (this.#open?.length ?? 0);
  }

  /** Number of queued payloads. */
  get queuedPayloads(): number {
    let payloads = this.#openPayloads;
    for (const batch of this.#sealed) payloads += batch.payloads;
    return payloads;
  }

  /** Whether the queue is empty. */
  get empty(): boolean {
    return this.#sealed.length === 0 && this.#open === undefined;
  }

  /**
   * Whether the queue is at most half full, and the largest frame fits. Callers that wait for room are notified when
   * this becomes true. If their payload did not fit then, they would retry forever without yielding.
   */
  get hasRoom(): boolean {
    return this.queuedBytes <= this.#roomAtBytes;
  }

  /**
   * Adds a payload at the end, or refuses it.
   *
   * @param payload - The bytes, at most {@link payloadBytesMaxOf} long. Copied.
   */
  push(payload: Uint8Array): Exclude<PushResult, 'too-large'> {
    const writer = this.#roomFor(batchItemBytes(payload.length), 0, false);
    if (writer === undefined) return 'lane-full';
    writer.u8(payloadTag);
    writer.bytes(payload);
    this.#added(writer);
    return 'queued';
  }

  /**
   * Appends a two-part item to the queue, or refuses the item.
   *
   * @param tag - Type of the item, below 128.
   * @param head - The first part. Copied.
   * @param payload - The second part. Copied.
   * @param spareBytes - Number of bytes by which the item may exceed the lane's limit.
   */
  pushItem(tag: number, head: Uint8Array, payload: Payload, spareBytes: number): PushResult {
    const bodyBytes = head.length + payloadBytes(payload);
    const itemBytes = batchItemBytes(bodyBytes);
    if (batchHeaderBytes + itemBytes > this.#frameBytesMax) return 'too-large';
    // The receiver may give its user a view of a long item (see `ownBytes`), whose buffer must not show other items.
    const isAlone = itemBytes > shortBytesMax;
    const writer = this.#roomFor(itemBytes, spareBytes, isAlone);
    if (writer === undefined) return 'lane-full';
    writer.u8(tag);
    writer.varint(bodyBytes);
    writer.raw(head);
    writePayload(writer, payload);
    this.#added(writer);
    if (isAlone) this.#sealOpen();
    return 'queued';
  }

  /**
   * Removes and returns the oldest frame. Seals it first if it is still being filled.
   *
   * @param bytesMax - If the frame is longer, only a piece of it is returned. Later calls return the rest.
   */
  take(bytesMax = Number.POSITIVE_INFINITY): SealedBatch | undefined {
    if (this.#sealed.length === 0) this.#sealOpen();
    const batch = this.#sealed.shift();
    if (batch === undefined) return undefined;
    const { frame, payloads, part, whole } = batch;
    // A piece is sent in a frame of its own, which must not exceed the peer's limit either.
    const pieceBytes = Math.min(bytesMax, this.#frameBytesMax >> 1);
    if (frame.length <= (part === 'whole' ? bytesMax : pieceBytes)) {
      this.#sealedBytes -= frame.length;
      return batch;
    }
    // The rest stays at the front of the queue.
    this.#sealed.unshift({ frame: frame.subarray(pieceBytes), payloads, part: 'lastPiece', whole });
    this.#sealedBytes -= pieceBytes;
    return { frame: frame.subarray(0, pieceBytes), payloads: 0, part: 'piece', whole };
  }

  /** Discards all queued payloads. */
  clear(): void {
    this.#sealed.length = 0;
    this.#sealedBytes = 0;
    this.#open = undefined;
    this.#openPayloads = 0;
  }

  /**
   * Returns the frame for an item of this length, or `undefined` when the lane has no room for it.
   *
   * @param isAlone - Whether the item gets a frame of its own.
   */
  #roomFor(itemBytes: number, spareBytes: number, isAlone: boolean): ByteWriter | undefined {
    const open = this.#open;
    const fitsOpen = !isAlone && open !== undefined && open.length + itemBytes <= this.#frameBytesMax;
    const addedBytes = fitsOpen ? itemBytes : itemBytes + batchHeaderBytes;
    if (this.queuedBytes + addedBytes > this.#laneBytesMax + spareBytes) return undefined;
    if (fitsOpen) return open;
    this.#sealOpen();
    const capacity = Math.max(isAlone ? 0 : this.#capacityHint, batchHeaderBytes + itemBytes);
    this.#open = new ByteWriter((capacity > shortBytesMax ? this.#memory : this.#pool).allocate(capacity));
    beginFrame(this.#open);
    this.#open.u8(this.#kind);
    return this.#open;
  }

  #added(writer: ByteWriter): void {
    this.#openPayloads++;
    if (writer.length >= batchBytesGoal) this.#sealOpen();
  }

  #sealOpen(): void {
    const writer = this.#open;
    if (writer === undefined) return;
    endFrame(writer, 0);
    const frame = writer.take();
    this.#sealed.push({ frame, payloads: this.#openPayloads, part: 'whole', whole: frame });
    this.#sealedBytes += frame.length;
    const isOneLongPayload = this.#openPayloads === 1 && frame.length > shortBytesMax;
    this.#open = undefined;
    this.#openPayloads = 0;
    if (isOneLongPayload) return;
    // Batches of one connection tend to have similar sizes. A buffer that is 25% larger than the last one rarely has
    // to grow.
    this.#capacityHint = Math.min(
      Math.max(capacityMin, frame.length + (frame.length >> 2)),
      batchBytesGoal * 2,
    );
  }
}
