/** Packs the messages of the engine into payloads. */

import { ByteWriter, type EngineMessage, type MessageCodec, type NodeId, type Transport } from '@synod/core';
import { payloadKinds } from '../contracts/payloads.js';
import type { EngineDriver } from '../replica/engine-driver.js';
import type { Limits } from '../settings/limits.js';

interface Dependencies {
  readonly limits: Limits;
  readonly codec: MessageCodec<EngineMessage>;
  readonly transport: Transport;
  readonly driver: EngineDriver;
}

/** Sends engine messages. All messages to one peer in one turn share a payload, which is written into a reused buffer. */
export class PeerOutbox {
  readonly #deps: Dependencies;
  readonly #writers = new Map<NodeId, ByteWriter>();

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Sends messages. Messages to the same peer keep their order. */
  send(messages: readonly EngineMessage[]): void {
    const { codec, transport, limits } = this.#deps;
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
    const isTaken = this.#deps.transport.send(peer, writer.view(), 'protocol');
    writer.clear();
    if (!isTaken) this.#deps.driver.reportUnreachable(peer);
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
