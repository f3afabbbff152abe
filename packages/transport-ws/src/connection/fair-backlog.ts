/**
 * Queue of payloads for a peer that receives more slowly than this node sends. Each group has its own queue, and the
 * queues are served by deficit round robin (Shreedhar and Varghese, "Efficient Fair Queueing using Deficit Round
 * Robin", SIGCOMM 1995). So a group that floods a connection delays only itself, not the heartbeats of the other
 * groups. Such a group also cannot use up the other groups' queue space: a full lane (send queue) still accepts
 * payloads from groups that have few bytes queued.
 */
import type { ByteWriter, GroupId } from '@synod/core';
import { batchItemBytes, writeBatchItem } from './batch.js';

/** Bytes that a group may send in one turn (the quantum). */
const turnBytes = 4096;

/** Space above a lane's limit that is reserved for groups with few queued bytes, as a fraction of the limit. */
const reserveShare = 1 / 8;
/** A group may use the reserve as long as its queued bytes do not exceed this fraction of the lane's limit. */
const lightShare = 1 / 64;

interface GroupQueue {
  readonly group: GroupId;
  readonly payloads: Uint8Array[];
  /** Position of the oldest payload. Those before it were already sent. */
  first: number;
  bytes: number;
  /** Bytes that the group may still send in this turn (the deficit counter). */
  deficit: number;
}

/** The queued payloads of one lane, by group. */
export class FairBacklog {
  readonly #queues = new Map<GroupId, GroupQueue>();
  /** Groups with queued payloads, in the order of their turns. */
  #turns: GroupQueue[] = [];
  /** Number of queued bytes, including the header that each payload has in a batch. */
  bytes = 0;
  /** Number of queued payloads. */
  payloads = 0;

  /**
   * Adds a payload to its group's queue, or refuses it.
   *
   * @param payload - The bytes. Copied.
   * @param freeBytes - Free space of the lane; negative when more than its limit is queued.
   * @param laneBytesMax - The lane's limit.
   * @returns Whether the payload was queued.
   */
  push(group: GroupId, payload: Uint8Array, freeBytes: number, laneBytesMax: number): boolean {
    const itemBytes = batchItemBytes(group, payload.length);
    const queue = this.#queues.get(group);
    if (itemBytes > freeBytes) {
      const light = (queue?.bytes ?? 0) + itemBytes <= laneBytesMax * lightShare;
      if (!light || itemBytes > freeBytes + laneBytesMax * reserveShare) return false;
    }
    const target = queue ?? this.#addGroup(group);
    target.payloads.push(new Uint8Array(payload));
    target.bytes += itemBytes;
    this.bytes += itemBytes;
    this.payloads++;
    return true;
  }

  /**
   * Moves payloads into a frame, taking them from the groups in round-robin order.
   *
   * @param writer - The frame.
   * @param bytesGoal - No further turn starts once the frame has this many bytes.
   * @param bytesMax - Maximum size of the frame. A payload that does not fit stays queued.
   * @returns The number of moved payloads: at least one if any is queued and the first one fits.
   */
  fill(writer: ByteWriter, bytesGoal: number, bytesMax: number): number {
    let moved = 0;
    let skipped = 0;
    while (this.#turns.length > skipped && writer.length < bytesGoal) {
      const queue = this.#turns.shift();
      if (queue === undefined) break;
      if (!this.#fits(queue, writer, bytesMax)) {
        // Skip this group. Once all groups were skipped, the frame is full.
        this.#turns.push(queue);
        skipped++;
        continue;
      }
      skipped = 0;
      queue.deficit += turnBytes;
      moved += this.#takeTurn(queue, writer, bytesMax);
      if (queue.bytes > 0) this.#turns.push(queue);
      else this.#queues.delete(queue.group);
    }
    return moved;
  }

  /** Discards all queued payloads. */
  clear(): void {
    this.#queues.clear();
    this.#turns = [];
    this.bytes = 0;
    this.payloads = 0;
  }

  #addGroup(group: GroupId): GroupQueue {
    const queue: GroupQueue = { group, payloads: [], first: 0, bytes: 0, deficit: 0 };
    this.#queues.set(group, queue);
    this.#turns.push(queue);
    return queue;
  }

  #takeTurn(queue: GroupQueue, writer: ByteWriter, bytesMax: number): number {
    let taken = 0;
    for (;;) {
      const payload = queue.payloads[queue.first];
      if (payload === undefined) break;
      const itemBytes = batchItemBytes(queue.group, payload.length);
      if (itemBytes > queue.deficit || writer.length + itemBytes > bytesMax) break;
      writeBatchItem(writer, queue.group, payload);
      queue.deficit -= itemBytes;
      queue.bytes -= itemBytes;
      queue.first++;
      this.bytes -= itemBytes;
      this.payloads--;
      taken++;
    }
    if (queue.first > 64 && queue.first * 2 > queue.payloads.length) {
      queue.payloads.splice(0, queue.first);
      queue.first = 0;
    }
    return taken;
  }

  #fits(queue: GroupQueue, writer: ByteWriter, bytesMax: number): boolean {
    const payload = queue.payloads[queue.first];
    return payload !== undefined && writer.length + batchItemBytes(queue.group, payload.length) <= bytesMax;
  }
}
