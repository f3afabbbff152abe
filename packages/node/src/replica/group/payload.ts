/**
 * Payloads between two replicas of a group. The first byte is the kind. It is followed either by engine messages or by
 * one message of the snapshot or skip protocol.
 */
import { ByteWriter, type EngineMessage, type MessageCodec, type NodeId, type Transport } from '@synod/core';
import type { ReplicaSettings } from '../limits.js';

/** Kinds of payloads. */
export const payloadKinds = {
  /** Engine messages until the end of the payload. */
  messages: 1,
  /** Kinds 2 to 7 are the messages of a snapshot transfer: see `SnapshotMessage`. */
  snapshotBegin: 2,
  snapshotChunk: 3,
  snapshotProgress: 4,
  snapshotResume: 5,
  snapshotRestart: 6,
  snapshotSeal: 7,
  /** Asks whether a command is skipped. Contains index, term, and whether a majority has already agreed. */
  skipQuestion: 8,
  /**
   * Answers a `skipQuestion`. Contains the index, and the sender's answer: it skips the command too, it has
   * applied the command, its snapshot covers the command, or it knows that a majority has agreed.
   */
  skipAnswer: 9,
  /** Tells that a majority has agreed to skip a command. Contains index and term. */
  skipDecision: 10,
  /** Messages between hosts until the end of the payload: see `HostMessage`. */
  host: 11,
  /** A call between nodes and its outcomes: see `PeerCalls`. */
  call: 12,
  answer: 13,
  failure: 14,
} as const;

/**
 * Buffers for the payloads to each peer. All groups of a node share them, because each group sends its payloads before
 * the next group uses the buffers.
 */
export type PayloadWriters = Map<NodeId, ByteWriter>;

/** Components that an outbox needs. */
interface OutboxParts<Message extends EngineMessage> {
  readonly group: number;
  readonly codec: MessageCodec<Message>;
  readonly transport: Transport;
  readonly settings: ReplicaSettings;
  readonly writers: PayloadWriters;
  /** Called when the transport does not accept a payload for a peer. */
  readonly dropped: (peer: NodeId) => void;
}

/**
 * Sends engine messages. All messages to one peer in one turn share a payload, which is written into a reused buffer.
 */
export class PeerOutbox<Message extends EngineMessage> {
  readonly #parts: OutboxParts<Message>;
  /** Number of payloads that the transport accepted. */
  payloads = 0;
  /** Number of messages sent. */
  messages = 0;

  constructor(parts: OutboxParts<Message>) {
    this.#parts = parts;
  }

  /** Sends messages. Messages to the same peer keep their order. */
  send(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    const { codec, transport, settings, writers } = this.#parts;
    for (const message of messages) {
      const writer = writers.get(message.to) ?? this.#addWriter(message.to);
      if (writer.length === 0) writer.u8(payloadKinds.messages);
      const start = writer.length;
      codec.encode(message, writer);
      this.messages++;
      if (writer.length > transport.payloadBytesMax && start > 1)
        this.#flushBefore(message.to, writer, start);
      if (writer.length >= settings.payloadBytesGoal) this.#flush(message.to, writer);
    }
    for (const [peer, writer] of writers) this.#flush(peer, writer);
  }

  #addWriter(peer: NodeId): ByteWriter {
    const writer = new ByteWriter(1024);
    this.#parts.writers.set(peer, writer);
    return writer;
  }

  #flush(peer: NodeId, writer: ByteWriter): void {
    if (writer.length === 0) return;
    const taken = this.#parts.transport.send(peer, writer.view(), 'protocol');
    writer.clear();
    if (taken) this.payloads++;
    else this.#parts.dropped(peer);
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
