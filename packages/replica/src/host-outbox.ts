/** Sends messages to other hosts. All messages to one peer in one turn share a payload. */
import type { ByteWriter, NodeId, Transport } from '@synod/core';
import { type HostMessage, hostGroup, writeHostMessage } from './host-payload.js';
import { PayloadWriters } from './peer-outbox.js';

/** Once a payload reaches this size in bytes, it is sent without waiting for more messages. */
const payloadBytesGoal = 256 * 1024;

/** Outgoing messages of one host. */
export class HostOutbox {
  readonly #transport: Transport;
  readonly #writers = new PayloadWriters();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Adds a message. {@link flush} sends it. */
  add(to: NodeId, message: HostMessage): void {
    const writer = this.#writers.of(to);
    const start = writer.length;
    writeHostMessage(writer, message);
    if (writer.length > this.#transport.payloadBytesMax && start > 0) {
      const last = writer.view().slice(start);
      writer.truncate(start);
      this.#send(to, writer);
      writer.raw(last);
    }
    if (writer.length >= payloadBytesGoal) this.#send(to, writer);
  }

  /** Sends all pending messages. Messages that the transport does not accept are lost. */
  flush(): void {
    for (const [peer, writer] of this.#writers.all()) {
      if (writer.length > 0) this.#send(peer, writer);
    }
  }

  #send(peer: NodeId, writer: ByteWriter): void {
    this.#transport.send(peer, hostGroup, writer.view(), 'protocol');
    writer.clear();
  }
}
