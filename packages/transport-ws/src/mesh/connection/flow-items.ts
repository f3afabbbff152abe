/**
 * Wire format of flow control. Long frames are split into pieces, so that frames from a send queue (lane) of higher
 * priority can be sent in between. To limit the bytes in transit, the sender inserts marks, which the peer acknowledges
 * with receipts.
 *
 * Each message (item) has a checksummed frame of its own, whose first payload byte is 17. An item consists of a u8 tag,
 * a varint length and a body:
 *
 * ```text
 * 1 mark        empty; asks for a receipt (see `send-window.ts`)
 * 2 receipt     varint number of marks received on this connection
 * 3 piece       u8 lane, the next bytes of a frame of this lane
 * 4 last piece  the same; completes the frame
 * ```
 */
import { ByteWriter, DecodeError } from '@synod/core';
import { beginFrame, endFrame, frameOverheadBytes, openFrame } from '@synod/integrity';
import { freshMemory, type MessageMemory } from '../../sockets/message-memory.js';
import { flowFrameKind } from './batch.js';

/** Tag of each type of item. */
export const flowTag = { mark: 1, receipt: 2, piece: 3, lastPiece: 4 } as const;

/** The lanes that the send window limits, highest priority first. The `lane` of a piece is an index into this list. */
export const windowedLanes = ['log', 'request', 'calls', 'snapshot'] as const;

/** Upper bound on the bytes that a frame adds to the body of its item. */
const headBytesMax = 32;

/** Returns the frame of a mark. */
export function markFrame(): Uint8Array {
  return seal(begin(flowTag.mark, 0));
}

/** Returns the frame of a receipt for a number of marks. */
export function receiptFrame(marks: number): Uint8Array {
  const body = new ByteWriter(8);
  body.varint(marks);
  const writer = begin(flowTag.receipt, body.length);
  writer.raw(body.view());
  return seal(writer);
}

/** Returns the frame that carries a piece of a longer frame. */
export function pieceFrame(
  lane: number,
  bytes: Uint8Array,
  isLast: boolean,
  memory: MessageMemory,
): Uint8Array {
  const writer = begin(isLast ? flowTag.lastPiece : flowTag.piece, 1 + bytes.length, memory);
  writer.u8(lane);
  writer.raw(bytes);
  return seal(writer);
}

function begin(tag: number, bodyBytes: number, memory = freshMemory): ByteWriter {
  const writer = new ByteWriter(memory.allocate(headBytesMax + bodyBytes));
  beginFrame(writer);
  writer.u8(flowFrameKind);
  writer.u8(tag);
  writer.varint(bodyBytes);
  return writer;
}

function seal(writer: ByteWriter): Uint8Array {
  endFrame(writer, 0);
  return writer.take();
}

/** Reassembles frames from their pieces. Each lane has at most one incomplete frame at a time. */
export class PartialFrames {
  readonly #writers = windowedLanes.map(() => new ByteWriter(0));
  readonly #frameBytesMax: number;

  /** @param frameBytesMax - Maximum accepted size of a complete frame, in bytes. */
  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /**
   * Adds the body of a piece. Returns the frame after its last piece.
   *
   * @throws DecodeError when the lane is unknown, or the frame becomes too long.
   */
  add(body: Uint8Array, isLast: boolean): Uint8Array | undefined {
    const lane = body[0] ?? -1;
    let writer = this.#writers[lane];
    if (writer === undefined)
      throw new DecodeError(`the lane of a piece is ${body[0]}: it must be below ${windowedLanes.length}`);
    if (writer.length + body.length - 1 > this.#frameBytesMax)
      throw new DecodeError(`the pieces of a frame have more than ${this.#frameBytesMax} bytes`);
    const piece = body.subarray(1);
    if (writer.length === 0) {
      writer = new ByteWriter(this.#announcedBytes(piece));
      this.#writers[lane] = writer;
    }
    writer.raw(piece);
    return isLast ? writer.take() : undefined;
  }

  /** Returns the length of the frame that begins with this piece, if its header is valid, so that no buffer has to grow. */
  #announcedBytes(piece: Uint8Array): number {
    if (piece.length < frameOverheadBytes) return 0;
    const opened = openFrame(piece, 0, { frameBytesMax: this.#frameBytesMax });
    return opened.type === 'incomplete' ? opened.needed : 0;
  }
}
