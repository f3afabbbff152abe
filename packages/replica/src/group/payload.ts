/**
 * Payloads between two replicas of a group. The first byte is the kind. It is followed either by engine messages or by
 * one message of the snapshot or skip protocol.
 */
import {
  type ByteReader,
  ByteWriter,
  DecodeError,
  type EngineMessage,
  type GroupId,
  type MessageCodec,
  type NodeId,
  type Transport,
} from '@synod/core';

/** Kinds of payloads. */
export const payloadKinds = {
  /** Engine messages until the end of the payload. */
  messages: 1,
  /** Offers a snapshot: {@link SnapshotBegin}, then the engine message for it. */
  snapshotBegin: 2,
  /** A chunk of the snapshot: {@link SnapshotChunk}. */
  snapshotChunk: 3,
  /** Progress of the transfer: {@link SnapshotProgress}. */
  snapshotProgress: 4,
  /** The receiver already has part of the snapshot from an earlier transfer: {@link SnapshotResume}. */
  snapshotResume: 5,
  /**
   * The part that the receiver already has belongs to another snapshot, so the transfer must start from the beginning.
   * Contains the number of the transfer.
   */
  snapshotRestart: 6,
  /** Checksum of the whole snapshot: {@link SnapshotSeal}. Receivers that do not know this kind ignore it. */
  snapshotSeal: 7,
  /** Asks whether a command is skipped. Contains index, term, and whether a majority has already agreed. */
  skipQuestion: 8,
  /**
   * Answers a `skipQuestion`. Contains the index, and the sender's answer: it skips the command too, it has
   * applied the command, or its snapshot covers the command.
   */
  skipAnswer: 9,
} as const;

/** Starts a transfer. */
export interface SnapshotBegin {
  /** Number of the transfer, unique for its sender. */
  readonly transfer: number;
  /** Size of the snapshot in bytes. */
  readonly bytesTotal: number;
}

/** A chunk of a snapshot. */
export interface SnapshotChunk {
  /** Number of the transfer. */
  readonly transfer: number;
  /** Offset of the chunk in the snapshot. */
  readonly offset: number;
  /** Content, as a view of the payload. */
  readonly bytes: Uint8Array;
}

/** Describes the part of a snapshot that a receiver already has from an earlier transfer. */
export interface SnapshotResume {
  /** Number of the current transfer. */
  readonly transfer: number;
  /** Size of this part in bytes. */
  readonly offset: number;
  /** CRC-32C of this part. */
  readonly checksum: number;
}

/** Checksum of a snapshot. */
export interface SnapshotSeal {
  /** Number of the transfer. */
  readonly transfer: number;
  /** CRC-32C of the whole snapshot. */
  readonly checksum: number;
}

/** State of a transfer at the receiver. */
export type SnapshotOutcome =
  /** The transfer continues. */
  | 'receiving'
  /** The whole snapshot is durable at the receiver. */
  | 'complete'
  /** The receiver does not want the snapshot, or does not know the transfer. */
  | 'refused';

/** Reports the progress of a transfer to the sender. */
export interface SnapshotProgress {
  /** Number of the transfer. */
  readonly transfer: number;
  /** Number of bytes written at the receiver, from the start of the snapshot. */
  readonly offset: number;
  /** State of the transfer. */
  readonly outcome: SnapshotOutcome;
}

const outcomes: readonly SnapshotOutcome[] = ['receiving', 'complete', 'refused'];

/** Writes the start of a payload that offers a snapshot. The engine message must follow. */
export function writeSnapshotBegin(writer: ByteWriter, { transfer, bytesTotal }: SnapshotBegin): void {
  writer.u8(payloadKinds.snapshotBegin);
  writer.varint(transfer);
  writer.varint(bytesTotal);
}

/** Reads a {@link SnapshotBegin}. The kind has already been read; the engine message follows. */
export function readSnapshotBegin(reader: ByteReader): SnapshotBegin {
  return { transfer: reader.varint(), bytesTotal: reader.varint() };
}

/** Writes a whole payload with a chunk of a snapshot. */
export function writeSnapshotChunk(writer: ByteWriter, { transfer, offset, bytes }: SnapshotChunk): void {
  writer.u8(payloadKinds.snapshotChunk);
  writer.varint(transfer);
  writer.varint(offset);
  writer.raw(bytes);
}

/** Reads a {@link SnapshotChunk}. The kind has already been read. */
export function readSnapshotChunk(reader: ByteReader): SnapshotChunk {
  const transfer = reader.varint();
  const offset = reader.varint();
  return { transfer, offset, bytes: reader.raw(reader.remaining) };
}

/** Writes a whole payload with the progress of a transfer. */
export function writeSnapshotProgress(
  writer: ByteWriter,
  { transfer, offset, outcome }: SnapshotProgress,
): void {
  writer.u8(payloadKinds.snapshotProgress);
  writer.varint(transfer);
  writer.varint(offset);
  writer.u8(outcomes.indexOf(outcome));
}

/** Reads a {@link SnapshotProgress}. The kind has already been read. */
export function readSnapshotProgress(reader: ByteReader): SnapshotProgress {
  const transfer = reader.varint();
  const offset = reader.varint();
  const number = reader.u8();
  const outcome = outcomes[number];
  if (outcome === undefined) throw new DecodeError(`${number} is not a known transfer outcome`);
  reader.end();
  return { transfer, offset, outcome };
}

/** Writes a whole payload that tells the sender which part of the snapshot the receiver already has. */
export function writeSnapshotResume(
  writer: ByteWriter,
  { transfer, offset, checksum }: SnapshotResume,
): void {
  writer.u8(payloadKinds.snapshotResume);
  writer.varint(transfer);
  writer.varint(offset);
  writer.u32(checksum);
}

/** Reads a {@link SnapshotResume}. The kind has already been read. */
export function readSnapshotResume(reader: ByteReader): SnapshotResume {
  const resume = { transfer: reader.varint(), offset: reader.varint(), checksum: reader.u32() };
  reader.end();
  return resume;
}

/** Writes a whole payload that restarts a transfer from the beginning. */
export function writeSnapshotRestart(writer: ByteWriter, transfer: number): void {
  writer.u8(payloadKinds.snapshotRestart);
  writer.varint(transfer);
}

/** Reads the number of the transfer that restarts. */
export function readSnapshotRestart(reader: ByteReader): number {
  const transfer = reader.varint();
  reader.end();
  return transfer;
}

/** Writes a whole payload with the checksum of a snapshot. */
export function writeSnapshotSeal(writer: ByteWriter, { transfer, checksum }: SnapshotSeal): void {
  writer.u8(payloadKinds.snapshotSeal);
  writer.varint(transfer);
  writer.u32(checksum);
}

/** Reads a {@link SnapshotSeal}. The kind has already been read. */
export function readSnapshotSeal(reader: ByteReader): SnapshotSeal {
  const seal = { transfer: reader.varint(), checksum: reader.u32() };
  reader.end();
  return seal;
}

/**
 * Buffers for the payloads to each peer. All groups of a node share them, because each group sends its payloads before
 * the next group uses the buffers.
 */
export class PayloadWriters {
  readonly #writers = new Map<NodeId, ByteWriter>();

  /** Returns the buffer for a peer. */
  of(peer: NodeId): ByteWriter {
    let writer = this.#writers.get(peer);
    if (writer === undefined) {
      writer = new ByteWriter(1024);
      this.#writers.set(peer, writer);
    }
    return writer;
  }

  /** Returns all buffers with their peers. */
  all(): Iterable<[NodeId, ByteWriter]> {
    return this.#writers;
  }
}

/**
 * Sends engine messages. All messages to one peer in one turn share a payload, which is written into a reused buffer.
 */
export class PeerOutbox<Message extends EngineMessage> {
  readonly #group: GroupId;
  readonly #codec: MessageCodec<Message>;
  readonly #transport: Transport;
  readonly #payloadBytesGoal: number;
  readonly #dropped: (peer: NodeId) => void;
  readonly #writers: PayloadWriters;
  /** Number of payloads that the transport accepted. */
  payloads = 0;
  /** Number of messages sent. */
  messages = 0;

  /** @param dropped - Called when the transport does not accept a payload for a peer. */
  constructor(
    group: GroupId,
    codec: MessageCodec<Message>,
    transport: Transport,
    payloadBytesGoal: number,
    writers: PayloadWriters,
    dropped: (peer: NodeId) => void,
  ) {
    this.#group = group;
    this.#codec = codec;
    this.#transport = transport;
    this.#payloadBytesGoal = payloadBytesGoal;
    this.#writers = writers;
    this.#dropped = dropped;
  }

  /** Sends messages. Messages to the same peer keep their order. */
  send(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    for (const message of messages) {
      const writer = this.#writers.of(message.to);
      if (writer.length === 0) writer.u8(payloadKinds.messages);
      const start = writer.length;
      this.#codec.encode(message, writer);
      this.messages++;
      if (writer.length > this.#transport.payloadBytesMax && start > 1)
        this.#flushBefore(message.to, writer, start);
      if (writer.length >= this.#payloadBytesGoal) this.#flush(message.to, writer);
    }
    for (const [peer, writer] of this.#writers.all()) this.#flush(peer, writer);
  }

  #flush(peer: NodeId, writer: ByteWriter): void {
    if (writer.length === 0) return;
    const taken = this.#transport.send(peer, this.#group, writer.view(), 'protocol');
    writer.clear();
    if (taken) this.payloads++;
    else this.#dropped(peer);
  }

  /** Sends all buffered messages except the last, which would make the payload too large. */
  #flushBefore(peer: NodeId, writer: ByteWriter, start: number): void {
    const last = writer.view().slice(start);
    writer.truncate(start);
    this.#flush(peer, writer);
    writer.u8(payloadKinds.messages);
    writer.raw(last);
  }
}
