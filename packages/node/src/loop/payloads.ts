/** The payloads that nodes exchange. The first byte of each says which part of the node it is for. */
import { ByteWriter, type EngineMessage, type NodeId } from '@synod/core';
import type { LoopCore } from './loop-core.js';

/** Kinds of payloads. */
export const payloadKinds = {
  /** Engine messages until the end of the payload. */
  messages: 1,
  /** Kinds 2 to 7 are the messages of a snapshot transfer: see `snapshot-messages.ts`. */
  snapshotBegin: 2,
  snapshotChunk: 3,
  snapshotProgress: 4,
  snapshotResume: 5,
  snapshotRestart: 6,
  snapshotSeal: 7,
  /** See `state-check.ts`. */
  state: 9,
  /** See `identity-messages.ts`. */
  identity: 10,
  /** See `peer-calls.ts`. */
  call: 11,
} as const;

/** Sends engine messages. All messages to one peer in one turn share a payload, which is written into a reused buffer. */
export class PeerOutbox {
  readonly #loop: LoopCore;
  readonly #writers = new Map<NodeId, ByteWriter>();

  constructor(loop: LoopCore) {
    this.#loop = loop;
  }

  /** Sends messages. Messages to the same peer keep their order. */
  send(messages: readonly EngineMessage[]): void {
    const { codec, transport, limits } = this.#loop;
    for (const message of messages) {
      const writer = this.#writers.get(message.to) ?? this.#addWriter(message.to);
      if (writer.length === 0) writer.u8(payloadKinds.messages);
      const start = writer.length;
      codec.encode(message, writer);
      if (writer.length > transport.payloadBytesMax && start > 1)
        this.#flushBefore(message.to, writer, start);
      if (writer.length >= limits.payloadBytesGoal) this.#flush(message.to, writer);
    }
    for (const [peer, writer] of this.#writers) this.#flush(peer, writer);
  }

  #addWriter(peer: NodeId): ByteWriter {
    const writer = new ByteWriter(1024);
    this.#writers.set(peer, writer);
    return writer;
  }

  #flush(peer: NodeId, writer: ByteWriter): void {
    if (writer.length === 0) return;
    const isTaken = this.#loop.transport.send(peer, writer.view(), 'protocol');
    writer.clear();
    if (!isTaken) this.#loop.reportUnreachable(peer);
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
