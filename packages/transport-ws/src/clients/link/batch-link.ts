/**
 * Carries the items of calls between a client and a server. A WebSocket message is a batch of items, each with a u8 tag,
 * a varint length and a body. A message of more than {@link batchBytesMax} has only one item. A server sends such
 * a message to a browser in pieces, because a page sees nothing of an unfinished one. Unlike the mesh, this link has
 * no lanes, checksums or send window, and holds no buffer while it is idle.
 */
import { ByteReader, ByteWriter, DecodeError } from '@synod/core';
import { type Deferred, deferred } from '@synod/core/toolkit';
import { Exchange } from '../../calls/exchange.js';
import {
  type DrainCause,
  type ExchangeItem,
  type Failure,
  itemTag,
  writeItemHead,
} from '../../calls/exchange-items.js';
import type { ExchangeLink, PushResult } from '../../calls/exchange-link.js';
import type { ExchangeSettings } from '../../calls/exchange-settings.js';
import type { HeapAccount } from '../../calls/heap-account.js';
import { payloadBytes, writePayload } from '../../calls/payload.js';
import type { MessageMemory } from '../../sockets/message-memory.js';
import type { LinkLimits } from './link-handshake.js';

/** The functions that differ between Node.js and browsers. */
export interface LinkPlatform extends MessageMemory {
  /** Calls a function once the code that is running has had the chance to queue more items. */
  afterTurn(callback: () => void): void;
}

/** The open socket of a link. */
export interface LinkSocket {
  /** Sends a message, and calls `onWritten` later, when it no longer waits in this process. */
  send(message: Uint8Array, onWritten: () => void): void;
  /** See {@link ExchangeLink.reserve}. */
  reserve?(bytes: number, method: string): Failure | undefined;
  /** Called for each item that finds the send queue full. A forced item is queued all the same. */
  onFull?(forcedBytes: number): void;
}

/** A long item, of which `filled` bytes have arrived. */
interface PartialItem {
  readonly tag: number;
  readonly body: Uint8Array;
  filled: number;
}

/** Maximum size of a message with several items. */
export const batchBytesMax = 64 * 1024;
/** A batch has at least this much memory from its second item on. */
const grownBytesMin = 1024;
/** Limit on the room that a batch gets for further items. No budget counts that memory while the message waits. */
const spareBytesMax = 8 * 1024;
/** At this size the send queue is full. The item that fills it may have any size. */
const queueBytesMax = 1024 * 1024;
/** The tag and the length of an item take at most this many bytes. */
const prefixBytesMax = 6;

const head = new ByteWriter();

/** One connection's link. Calls that are made before {@link open} wait for it. */
export class BatchLink implements ExchangeLink {
  readonly peer: string;
  readonly identity: unknown;
  readonly connection: unknown;
  readonly heap: HeapAccount | undefined;
  /** The calls on this link. */
  readonly exchange: Exchange;
  /** Bytes that are queued here or in the socket. */
  queuedBytes = 0;
  isEnded = false;
  /** The other end's limit. */
  messageBytesMax = 0;
  onPeerDraining: ((cause: DrainCause) => void) | undefined;
  readonly #platform: LinkPlatform;
  #socket: LinkSocket | undefined;
  /** The long item whose pieces are arriving. */
  #partial: PartialItem | undefined;
  #batch: ByteWriter | undefined;
  /** Size of the batch's memory. It becomes the memory of the message, and at first holds just one item. */
  #batchCapacity = 0;
  /** Number of messages that wait in the socket. */
  #writes = 0;
  #room: Deferred<boolean> | undefined;

  /** @param client - What a server knows about the other end. */
  constructor(
    peer: string,
    settings: ExchangeSettings,
    platform: LinkPlatform,
    client?: Pick<ExchangeLink, 'identity' | 'connection' | 'heap'>,
  ) {
    this.peer = peer;
    this.identity = client?.identity;
    this.connection = client?.connection;
    this.heap = client?.heap;
    this.#platform = platform;
    this.exchange = new Exchange(this, settings);
  }

  get isFull(): boolean {
    return this.#socket === undefined || this.queuedBytes >= queueBytesMax;
  }

  /** Bytes that are queued here, and not in the socket yet. */
  get batchedBytes(): number {
    return this.#batch?.length ?? 0;
  }

  /** Starts to send, within the limits that the other end has announced. */
  open(socket: LinkSocket, limits: LinkLimits): void {
    this.#socket = socket;
    this.messageBytesMax = limits.messageBytesMax;
    this.exchange.outgoing.peerLimits = limits;
    this.#announceRoom(true);
  }

  /**
   * Handles a message.
   *
   * @param piecedBytesMax - Maximum length of an item that is continued in further messages.
   * @returns The number of items that begin in it.
   * @throws DecodeError when it is damaged, or violates the protocol.
   */
  receive(message: Uint8Array, piecedBytesMax = 0): number {
    const reader = new ByteReader(message);
    let items = 0;
    while (reader.remaining > 0 && !this.isEnded) {
      if (this.#partial !== undefined) {
        this.#receivePiece(this.#partial, reader);
        continue;
      }
      items++;
      const tag = reader.u8();
      const length = reader.varint();
      if (length <= reader.remaining) this.exchange.receive(tag, reader.raw(length));
      else if (length > piecedBytesMax) throw new DecodeError('an item is truncated');
      else this.#partial = { tag, body: new Uint8Array(length), filled: 0 };
    }
    return items;
  }

  reserve(bytes: number, method: string): Failure | undefined {
    return this.#socket?.reserve?.(bytes, method);
  }

  push(item: ExchangeItem, bound: 'bounded' | 'forced'): PushResult {
    const socket = this.#socket;
    if (socket === undefined) return 'lane-full';
    head.clear();
    const payload = writeItemHead(head, item);
    const bodyBytes = head.length + payloadBytes(payload);
    const bytes = bodyBytes + prefixBytesMax;
    if (bytes > this.messageBytesMax) return 'too-large';
    if (this.isFull) {
      socket.onFull?.(bound === 'forced' ? bytes : 0);
      if (bound === 'bounded') return 'lane-full';
    }
    const earlier = this.#batch;
    const isAlone = bytes > batchBytesMax;
    const fits =
      earlier !== undefined && earlier.length + bytes <= Math.min(batchBytesMax, this.messageBytesMax);
    const writer = fits ? this.#extend(earlier, bytes) : this.#allocate(bytes);
    const lengthBefore = writer.length;
    writer.u8(itemTag[item.type]);
    writer.varint(bodyBytes);
    writer.raw(head.view());
    writePayload(writer, payload);
    this.queuedBytes += writer.length - lengthBefore;
    if (!fits) {
      this.#batch = isAlone ? undefined : writer;
      if (earlier !== undefined) this.#send(earlier.view());
      if (isAlone) this.#send(writer.view());
      else if (this.#writes === 0) this.#platform.afterTurn(() => this.flush());
    }
    return 'queued';
  }

  room(): Promise<boolean> {
    if (this.isEnded || !this.isFull) return Promise.resolve(!this.isEnded);
    this.#room ??= deferred();
    return this.#room.promise;
  }

  flush(): void {
    const batch = this.#batch;
    this.#batch = undefined;
    if (batch !== undefined) this.#send(batch.view());
  }

  /** Drops what is queued, and fails all calls. */
  end(failure: Failure): void {
    this.isEnded = true;
    this.#socket = undefined;
    this.#batch = undefined;
    this.#partial = undefined;
    this.exchange.end(failure);
    this.#announceRoom(false);
  }

  #receivePiece(partial: PartialItem, reader: ByteReader): void {
    const piece = reader.raw(Math.min(reader.remaining, partial.body.length - partial.filled));
    partial.body.set(piece, partial.filled);
    partial.filled += piece.length;
    if (partial.filled < partial.body.length) return;
    this.#partial = undefined;
    this.exchange.receive(partial.tag, partial.body);
  }

  #allocate(capacity: number): ByteWriter {
    this.#batchCapacity = capacity;
    return new ByteWriter(this.#platform.allocate(capacity));
  }

  /** Returns the writer of the batch, with room for further bytes. */
  #extend(batch: ByteWriter, bytes: number): ByteWriter {
    const neededBytes = batch.length + bytes;
    if (neededBytes <= this.#batchCapacity) return batch;
    const spareBytes = Math.min(neededBytes, spareBytesMax);
    this.#batch = this.#allocate(Math.min(Math.max(neededBytes + spareBytes, grownBytesMin), batchBytesMax));
    this.#batch.raw(batch.view());
    this.#platform.release?.(batch.view());
    return this.#batch;
  }

  #send(message: Uint8Array): void {
    this.#writes++;
    this.#socket?.send(message, () => {
      this.queuedBytes -= message.length;
      this.#platform.release?.(message);
      // A batch grows while the socket is busy, because many short messages would take far more memory than their bytes.
      if (--this.#writes === 0) this.flush();
      if (!this.isFull) this.#announceRoom(true);
    });
  }

  #announceRoom(hasRoom: boolean): void {
    this.#room?.resolve(hasRoom);
    this.#room = undefined;
  }
}
