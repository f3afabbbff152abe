/**
 * Encodes and decodes batches. A batch is the sequence of payloads in one frame, each preceded by a tag and its length.
 * `handshake-frames.ts` documents the layout.
 */
import { ByteReader, DecodeError } from '@synod/core';
import { openFrame } from '@synod/integrity';
import { frameKind } from '../handshake/handshake-frames.js';

/** First payload byte of a frame with exchange items: remote calls and their answers (see `exchange-items.ts`). */
export const exchangeFrameKind = 16;

/** First payload byte of a frame with a flow control message (see `flow-items.ts`). */
export const flowFrameKind = 17;

/** Tag of every item in a batch of payloads. In a batch of exchange items, the tag is the type of the item. */
export const payloadTag = 0;

/**
 * Returns the number of bytes that a payload takes in a batch, with its tag of one byte.
 *
 * @param payloadBytes - Its length.
 */
export function batchItemBytes(payloadBytes: number): number {
  return 1 + varintBytes(payloadBytes) + payloadBytes;
}

/** Reads the payloads of a received batch one at a time, without copying them. */
export class BatchReader {
  readonly #reader: ByteReader;
  /** Kind of the frame: a batch of payloads, of exchange items (calls) or of flow control. All have the same layout. */
  readonly kind: number;
  /** Tag of the item that {@link next} returned last. */
  tag = payloadTag;

  /**
   * @param bytes - One WebSocket message.
   * @param frameBytesMax - Maximum accepted size, in bytes.
   * @throws DecodeError when the frame is damaged or is not a batch.
   */
  constructor(bytes: Uint8Array, frameBytesMax: number) {
    const opened = openFrame(bytes, 0, { frameBytesMax });
    if (opened.type === 'incomplete') throw new DecodeError('the frame is truncated');
    if (opened.type === 'damaged') throw new DecodeError(`the frame is damaged (${opened.reason})`);
    if (opened.end !== bytes.length) throw new DecodeError('unexpected bytes follow the frame');
    this.#reader = new ByteReader(opened.payload);
    this.kind = this.#reader.u8();
    if (this.kind !== frameKind.batch && this.kind !== exchangeFrameKind && this.kind !== flowFrameKind)
      throw new DecodeError(`expected a batch, received a frame of kind ${this.kind}`);
  }

  /**
   * Returns the next payload as a view into the message, or `undefined` after the last one.
   *
   * @throws DecodeError when the next bytes are not a valid batch item.
   */
  next(): Uint8Array | undefined {
    // Negative if a handler has transferred the last payload, and with it the message, to a worker.
    if (this.#reader.remaining <= 0) return undefined;
    this.tag = this.#reader.u8();
    if (this.kind === frameKind.batch && this.tag !== payloadTag)
      throw new DecodeError(`the tag of a payload is ${this.tag}: it must be ${payloadTag}`);
    return this.#reader.bytes();
  }
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}
