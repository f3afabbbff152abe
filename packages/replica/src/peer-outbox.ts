/**
 * Sends engine messages. All messages to one peer in one turn share a payload, which is written into a reused buffer.
 */
import {
  ByteWriter,
  type EngineMessage,
  type GroupId,
  type MessageCodec,
  type NodeId,
  type Transport,
} from '@synod/core';
import { payloadKinds } from './payload.js';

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

/** Outgoing messages of one replica. */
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
