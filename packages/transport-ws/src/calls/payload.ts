/** The data of a call, an answer or an item of a stream, on its way to the send queue. */
import { ByteWriter } from '@synod/core';

/** Bytes, or their parts in order. The parts may be the user's own arrays, so that those are copied only once. */
export type Payload = Uint8Array | readonly Uint8Array[];

/** The payload without bytes. */
export const nothing = new Uint8Array(0);

/** Returns the length of a payload, in bytes. */
export function payloadBytes(payload: Payload): number {
  return ArrayBuffer.isView(payload) ? payload.length : payload.reduce((sum, part) => sum + part.length, 0);
}

/** Appends the bytes of a payload. */
export function writePayload(writer: ByteWriter, payload: Payload): void {
  if (ArrayBuffer.isView(payload)) writer.raw(payload);
  else for (const part of payload) writer.raw(part);
}

/** Returns a copy of a payload, in one array. */
export function copyPayload(payload: Payload): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(payloadBytes(payload));
  writePayload(writer, payload);
  return writer.view();
}

/** Below this length, a copy is too cheap to be worth avoiding. */
export const viewBytesMin = 64 * 1024;

/**
 * Returns received bytes in an array that the user may keep, change or transfer. It is a view only if the bytes are most
 * of their message, so that they keep little else alive, and are its end, so that nothing unread is lost by a transfer.
 *
 * @param keepsMessages - Whether the memory of the message is never reused.
 */
export function ownBytes(bytes: Uint8Array, keepsMessages = false): Uint8Array<ArrayBuffer> {
  const { length } = bytes;
  if (!keepsMessages || length < viewBytesMin) return new Uint8Array(bytes);
  const { buffer, byteOffset } = bytes as Uint8Array<ArrayBuffer>;
  const isView = byteOffset < length && byteOffset + length === buffer.byteLength;
  return isView ? new Uint8Array(buffer, byteOffset, length) : new Uint8Array(bytes);
}
