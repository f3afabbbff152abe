/**
 * Decodes payloads from peers and passes them on. The bytes are not trusted: payloads that cannot be decoded are
 * dropped and reported.
 */
import {
  ByteReader,
  type EngineMessage,
  type MessageCodec,
  type NodeId,
  type StorageSpace,
} from '@synod/core';
import { hasSpaceFor } from '../host/disk-space-watch.js';
import { readSnapshotMessage, type SnapshotFields } from '../snapshots/snapshot-messages.js';
import type { SnapshotReceiver } from '../snapshots/snapshot-receiver.js';
import type { SnapshotSender } from '../snapshots/snapshot-sender.js';
import type { EngineDriver } from './engine-driver.js';
import { payloadKinds } from './payload.js';
import type { SkipAgreement } from './skip-agreement.js';

/** Components to which an intake passes payloads. */
export interface IntakeParts<Message extends EngineMessage> {
  /** This node. */
  readonly id: NodeId;
  readonly codec: MessageCodec<Message>;
  readonly driver: EngineDriver<Message>;
  readonly sender: SnapshotSender<Message>;
  readonly receiver: SnapshotReceiver<Message>;
  readonly skips: SkipAgreement;
  /** State of the disk space; `undefined` if the storage does not report it. */
  readonly space: StorageSpace | undefined;
  /** Called when a payload or a message is dropped. */
  readonly dropped: (peer: NodeId, reason: string) => void;
}

/** Incoming payloads of one replica. */
export class PayloadIntake<Message extends EngineMessage> {
  readonly #parts: IntakeParts<Message>;
  /** Number of engine messages received. */
  messages = 0;
  /** Number of payloads or messages dropped. */
  dropped = 0;

  constructor(parts: IntakeParts<Message>) {
    this.#parts = parts;
  }

  /** Processes a payload from a peer. The bytes are valid only during the call. */
  receive(from: NodeId, payload: Uint8Array): void {
    const { driver } = this.#parts;
    if (!driver.isRunning) return;
    if (!driver.canAccept(payload.length)) {
      this.#drop(from, 'too many bytes arrived while the disk was busy');
      return;
    }
    try {
      this.#decode(from, payload);
    } catch (error) {
      // Only decoding can throw here, because the driver handles exceptions of the engine.
      this.#drop(from, error instanceof Error ? error.message : String(error));
    }
  }

  #decode(from: NodeId, payload: Uint8Array): void {
    const { skips } = this.#parts;
    const kind = payload[0];
    if (kind === payloadKinds.messages) return this.#decodeMessages(from, payload);
    if (kind === payloadKinds.skipQuestion) return skips.question(from, new ByteReader(payload.subarray(1)));
    if (kind === payloadKinds.skipAnswer) return skips.answer(from, new ByteReader(payload.subarray(1)));
    if (kind === payloadKinds.skipDecision) return skips.decision(new ByteReader(payload.subarray(1)));
    this.#decodeTransfer(from, new ByteReader(payload));
  }

  #decodeMessages(from: NodeId, payload: Uint8Array): void {
    const { codec, id, driver, space, skips } = this.#parts;
    skips.heardFrom(from);
    // The payload is copied once for all messages, because the engine keeps views of their entries. `slice()` cannot be
    // used: for a `Buffer` it shares the memory.
    const reader = new ByteReader(new Uint8Array(payload));
    reader.u8();
    while (reader.remaining > 0) {
      const message = codec.decode(reader, from, id);
      if (codec.offeredSnapshot(message) !== undefined) {
        this.#drop(from, 'a message offered a snapshot outside of a snapshot transfer');
        continue;
      }
      if (codec.carriesEntries?.(message) === true && !hasSpaceFor(space, 'entries')) {
        this.#drop(from, 'there is no space for entries on the disk');
        continue;
      }
      this.messages++;
      driver.step({ type: 'receive', message });
    }
  }

  #decodeTransfer(from: NodeId, reader: ByteReader): void {
    const { receiver, sender } = this.#parts;
    const message = readSnapshotMessage(reader);
    if (message.type === 'snapshotBegin')
      return this.#decodeOffer(from, message, reader.raw(reader.remaining));
    reader.end();
    if (message.type === 'snapshotChunk') receiver.chunk(from, message);
    else if (message.type === 'snapshotSeal') receiver.seal(from, message);
    else if (message.type === 'snapshotRestart') receiver.restart(from, message.transfer);
    else if (message.type === 'snapshotResume') sender.resume(from, message);
    else sender.progress(from, message);
  }

  #decodeOffer(from: NodeId, begin: SnapshotFields<'snapshotBegin'>, offer: Uint8Array): void {
    const { codec, id, receiver } = this.#parts;
    const reader = new ByteReader(new Uint8Array(offer));
    const message = codec.decode(reader, from, id);
    reader.end();
    const meta = codec.offeredSnapshot(message);
    if (meta === undefined)
      this.#drop(from, 'a snapshot transfer started with a message that offers no snapshot');
    else receiver.begin(from, begin, meta, message);
  }

  #drop(peer: NodeId, reason: string): void {
    this.dropped++;
    this.#parts.dropped(peer, reason);
  }
}
