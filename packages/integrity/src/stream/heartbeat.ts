/**
 * The one message that streams add to the segments of their senders and receivers. It carries the whole state of a
 * side, so that a later one replaces a lost one. It is a sealed frame with its own salt:
 *
 * ```text
 * from varint, to varint, limit varint, received bytes varint, phase u8, sent all u8, received all u8
 * ```
 */
import { ByteReader, type Bytes, ByteWriter, isSynodError } from '@synod/core';
import { beginFrame, endFrame, openFrame } from '../frame.js';

const phases = ['connecting', 'open', 'closing', 'closed'] as const;

/** Phase of one side. A side that is `connecting` or `closing` waits for an answer. */
export type Phase = (typeof phases)[number];

/** The state of one side of a stream. */
export interface Heartbeat {
  /** Random id of this side, which is also the epoch of its sender and its receiver. */
  readonly from: number;
  /** Id of the other side; 0 if unknown. */
  readonly to: number;
  /** Total number of bytes that the other side may send (flow control, as in RFC 9000 4.1). */
  readonly limit: number;
  /** Total number of bytes that this side has received in order. */
  readonly receivedBytes: number;
  readonly phase: Phase;
  /** Whether this side has ended, and all its bytes are acknowledged. */
  readonly hasSentAll: boolean;
  /** Whether this side has received the end of the other side's data. */
  readonly hasReceivedAll: boolean;
}

const salt = 0x7374726d;
const frameBytesMax = 64;

/** Returns a heartbeat as a datagram. */
export function encodeHeartbeat(heartbeat: Heartbeat): Bytes {
  const writer = new ByteWriter(frameBytesMax);
  const start = beginFrame(writer);
  writer.varint(heartbeat.from);
  writer.varint(heartbeat.to);
  writer.varint(heartbeat.limit);
  writer.varint(heartbeat.receivedBytes);
  writer.u8(phases.indexOf(heartbeat.phase));
  writer.boolean(heartbeat.hasSentAll);
  writer.boolean(heartbeat.hasReceivedAll);
  endFrame(writer, start, salt);
  return writer.take();
}

/** Returns the heartbeat of a side that has no stream. With the phase `closed`, it tells the other side so. */
export function encodeStateless(phase: 'connecting' | 'closed', from: number, to: number, limit = 0): Bytes {
  return encodeHeartbeat({
    from,
    to,
    limit,
    receivedBytes: 0,
    phase,
    hasSentAll: false,
    hasReceivedAll: false,
  });
}

/** Returns the heartbeat in a datagram; `undefined` if it contains none. */
export function decodeHeartbeat(datagram: Uint8Array): Heartbeat | undefined {
  const frame = openFrame(datagram, 0, { frameBytesMax, salt });
  if (frame.type !== 'whole') return undefined;
  try {
    const reader = new ByteReader(frame.payload);
    const from = reader.varint();
    const to = reader.varint();
    const limit = reader.varint();
    const receivedBytes = reader.varint();
    const phase = phases[reader.u8()];
    if (from === 0 || phase === undefined) return undefined;
    return {
      from,
      to,
      limit,
      receivedBytes,
      phase,
      hasSentAll: reader.boolean(),
      hasReceivedAll: reader.boolean(),
    };
  } catch (thrown) {
    if (!isSynodError(thrown)) throw thrown;
    return undefined;
  }
}
