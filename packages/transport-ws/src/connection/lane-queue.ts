/**
 * A lane: a queue of outgoing frames with its own priority and size limit. A payload is copied once, directly into the
 * frame in which it will be sent, so queueing needs neither an object per message nor a second copy. A frame is sealed
 * (its length and checksums are written) when it is full or is taken for sending. The queue is limited in bytes: a
 * payload that does not fit is refused, which consensus treats as a lost message. With the option `fair`, a lane that
 * has a backlog queues the payloads of each group separately and serves the groups in turn.
 */
import { ByteWriter, type GroupId, groupIdMax } from '@synod/core';
import { BytePool } from '@synod/core/toolkit';
import { beginFrame, endFrame, frameOverheadBytes } from '@synod/integrity';
import { batchItemBytes, writeBatchItem } from './batch.js';
import { FairBacklog } from './fair-backlog.js';

/** A frame that is ready to be sent. */
export interface SealedBatch {
  /** The frame. */
  readonly frame: Uint8Array;
  /** Number of payloads in the frame. */
  readonly payloads: number;
}

/** Result of queueing a payload. */
export type PushResult = 'queued' | 'too-large' | 'lane-full';

const batchHeaderBytes = frameOverheadBytes + 1;

/**
 * Returns the length of the largest payload that fits into a frame for any group id.
 *
 * @param frameBytesMax - Maximum size of a frame, in bytes.
 */
export function payloadBytesMaxOf(frameBytesMax: number): number {
  return frameBytesMax - batchHeaderBytes - (batchItemBytes(groupIdMax, frameBytesMax) - frameBytesMax);
}

/**
 * A frame is sealed once it has this many bytes, even if more could fit. The peer can use a frame only when all of it
 * has arrived, and a more urgent frame cannot overtake it.
 */
const batchBytesGoal = 256 * 1024;
const capacityLeast = 512;

/**
 * Fair queueing starts when the sealed frames in the queue reach this many bytes. Until then, the payloads of all
 * groups are sent in order of arrival.
 */
const fairFromBytes = 1024 * 1024;

/** A first-in, first-out queue of frames. */
export class LaneQueue {
  #frameBytesMax: number;
  readonly #laneBytesMax: number;
  readonly #kind: number;
  readonly #backlog: FairBacklog | undefined;
  readonly #fairFromBytes: number;
  readonly #sealed: SealedBatch[] = [];
  #sealedBytes = 0;
  #open: ByteWriter | undefined;
  #openPayloads = 0;
  readonly #pool = new BytePool();
  #capacityHint = capacityLeast;

  /**
   * @param frameBytesMax - Maximum size of a frame, in bytes.
   * @param laneBytesMax - Maximum total size of all queued frames, in bytes; at least `frameBytesMax`.
   * @param kind - First payload byte of its frames, which identifies their kind.
   * @param fair - Whether to use fair queueing. Groups then take turns when there is a backlog, and groups with few
   * queued bytes may exceed the lane's limit by up to an eighth. Otherwise all payloads are sent in order of arrival.
   */
  constructor(frameBytesMax: number, laneBytesMax: number, kind: number, fair: boolean) {
    this.#frameBytesMax = frameBytesMax;
    this.#laneBytesMax = laneBytesMax;
    this.#kind = kind;
    this.#backlog = fair ? new FairBacklog() : undefined;
    this.#fairFromBytes = Math.min(fairFromBytes, laneBytesMax / 4);
  }

  /** Keeps further frames within the peer's limit, too. Only a payload that exceeds it alone gets a larger frame. */
  limitFrames(bytesMax: number): void {
    this.#frameBytesMax = Math.min(this.#frameBytesMax, bytesMax);
  }

  /** Number of queued bytes. */
  get queuedBytes(): number {
    return this.#frontBytes + (this.#backlog?.bytes ?? 0);
  }

  /** Number of queued payloads. */
  get queuedPayloads(): number {
    let payloads = this.#openPayloads + (this.#backlog?.payloads ?? 0);
    for (const batch of this.#sealed) payloads += batch.payloads;
    return payloads;
  }

  /** Whether the queue is empty. */
  get empty(): boolean {
    return this.#sealed.length === 0 && this.#open === undefined && (this.#backlog?.payloads ?? 0) === 0;
  }

  /** Whether the queue is at most half full. Callers that wait for room are notified when this becomes true. */
  get hasRoom(): boolean {
    return this.queuedBytes * 2 <= this.#laneBytesMax;
  }

  /**
   * Adds a payload at the end, or refuses it.
   *
   * @param payload - The bytes, at most {@link payloadBytesMaxOf} long. Copied.
   */
  push(group: GroupId, payload: Uint8Array): Exclude<PushResult, 'too-large'> {
    const itemBytes = batchItemBytes(group, payload.length);
    const backlog = this.#backlog;
    if (backlog !== undefined && (this.#sealedBytes >= this.#fairFromBytes || backlog.payloads > 0)) {
      const freeBytes = this.#laneBytesMax - this.queuedBytes - batchHeaderBytes;
      return backlog.push(group, payload, freeBytes, this.#laneBytesMax) ? 'queued' : 'lane-full';
    }
    const writer = this.#roomFor(itemBytes, 0);
    if (writer === undefined) return 'lane-full';
    writeBatchItem(writer, group, payload);
    this.#added(writer);
    return 'queued';
  }

  /**
   * Appends a two-part item to the queue, or refuses the item.
   *
   * @param tag - Tag of the item. It takes the place of the group id in the batch layout.
   * @param head - The first part. Copied.
   * @param payload - The second part. Copied.
   * @param spareBytes - Number of bytes by which the item may exceed the lane's limit.
   */
  pushItem(tag: number, head: Uint8Array, payload: Uint8Array, spareBytes: number): PushResult {
    const itemBytes = batchItemBytes(tag, head.length + payload.length);
    if (batchHeaderBytes + itemBytes > this.#frameBytesMax) return 'too-large';
    const writer = this.#roomFor(itemBytes, spareBytes);
    if (writer === undefined) return 'lane-full';
    writer.varint(tag);
    writer.varint(head.length + payload.length);
    writer.raw(head);
    writer.raw(payload);
    this.#added(writer);
    return 'queued';
  }

  /** Removes and returns the oldest frame. Seals it first if it is still being filled. */
  take(): SealedBatch | undefined {
    if (this.#sealed.length === 0) {
      if (this.#open === undefined) this.#openBacklog();
      this.#sealOpen();
    }
    const batch = this.#sealed.shift();
    if (batch !== undefined) this.#sealedBytes -= batch.frame.length;
    return batch;
  }

  /** Discards all queued payloads. */
  clear(): void {
    this.#sealed.length = 0;
    this.#sealedBytes = 0;
    this.#open = undefined;
    this.#openPayloads = 0;
    this.#backlog?.clear();
  }

  get #frontBytes(): number {
    return this.#sealedBytes + (this.#open?.length ?? 0);
  }

  /** Returns the frame for an item of this length, or `undefined` when the lane has no room for it. */
  #roomFor(itemBytes: number, spareBytes: number): ByteWriter | undefined {
    const open = this.#open;
    const fitsOpen = open !== undefined && open.length + itemBytes <= this.#frameBytesMax;
    const addedBytes = fitsOpen ? itemBytes : itemBytes + batchHeaderBytes;
    if (this.#frontBytes + addedBytes > this.#laneBytesMax + spareBytes) return undefined;
    if (fitsOpen) return open;
    this.#sealOpen();
    return this.#begin(itemBytes);
  }

  #added(writer: ByteWriter): void {
    this.#openPayloads++;
    if (writer.length >= batchBytesGoal) this.#sealOpen();
  }

  #openBacklog(): void {
    const backlog = this.#backlog;
    if (backlog === undefined || backlog.payloads === 0) return;
    const writer = this.#begin(Math.min(backlog.bytes, batchBytesGoal));
    this.#openPayloads =
      backlog.fill(writer, batchBytesGoal, this.#frameBytesMax) ||
      backlog.fill(writer, batchBytesGoal, Number.POSITIVE_INFINITY);
  }

  #begin(itemBytes: number): ByteWriter {
    const writer = new ByteWriter(
      this.#pool.allocate(Math.max(this.#capacityHint, batchHeaderBytes + itemBytes)),
    );
    beginFrame(writer);
    writer.u8(this.#kind);
    this.#open = writer;
    return writer;
  }

  #sealOpen(): void {
    const writer = this.#open;
    if (writer === undefined) return;
    endFrame(writer, 0);
    const frame = writer.take();
    this.#sealed.push({ frame, payloads: this.#openPayloads });
    this.#sealedBytes += frame.length;
    this.#open = undefined;
    this.#openPayloads = 0;
    // Frames of one connection tend to have similar sizes. A buffer that is 25% larger than the last frame rarely has
    // to grow.
    this.#capacityHint = Math.min(
      Math.max(capacityLeast, frame.length + (frame.length >> 2)),
      batchBytesGoal * 2,
    );
  }
}
