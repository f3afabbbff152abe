/**
 * Sends the data of one connection. Payloads wait in prioritized queues (lanes) until the end of the current turn of
 * the event loop, so that they are sent together. They stay queued while the socket's buffer is full, because
 * priorities and lane limits no longer apply to data in the socket.
 *
 * Urgent data cannot overtake data in the network either. So a send window limits the bytes in transit, and long frames
 * are sent in pieces. Only the most urgent lane, `protocol`, bypasses the window and is never split. To learn how much
 * data has arrived, the sender puts marks between its frames, and the peer acknowledges them with receipts (see
 * `send-window.ts`). When the connection closes, `flush` ignores the window.
 *
 * The queues are normally written from `setImmediate`, after the input of all sockets has been handled. A microtask
 * would run after each socket's input, and so produce smaller batches. It was also no faster in an echo benchmark.
 */
import { ByteWriter, type Clock, type Lane } from '@synod/core';
import { type ExchangeItem, itemTag, writeItemHead } from '../../calls/exchange-items.js';
import type { PushResult } from '../../calls/exchange-link.js';
import { freshMemory, type MessageMemory } from '../../sockets/message-memory.js';
import type { DropReason } from '../events.js';
import { frameKind } from '../handshake/handshake-frames.js';
import type { TransportLimits } from '../options.js';
import type { TransportCounters } from '../transport-stats.js';
import { exchangeFrameKind } from './batch.js';
import { markFrame, pieceFrame, receiptFrame, windowedLanes } from './flow-items.js';
import { LaneQueue, type SealedBatch } from './lane-queue.js';
import type { PeerSocket, Platform } from './peer-socket.js';
import { SendWindow } from './send-window.js';

/** The lanes that users can pass to `send`, and the internal lane for remote calls. */
export type OutboxLane = Lane | 'calls';

const outboxLanes: readonly OutboxLane[] = ['protocol', ...windowedLanes];

/** Number of bytes by which small answers may exceed the limit of the lane `calls`. */
const forcedBytesMax = 1024 * 1024;

/** The outgoing lanes of a connection. */
export class Outbox {
  /** The TCP socket, once the connection is up. */
  tcp: { readonly destroyed: boolean; cork(): void; uncork(): void } | undefined;
  /** Called for each frame that is written, once the connection is up. */
  onSent: (() => void) | undefined;
  readonly #socket: PeerSocket;
  readonly #platform: Platform;
  readonly #memory: MessageMemory;
  readonly #counters: TransportCounters;
  readonly #socketBytesMax: number;
  readonly #lanes: Readonly<Record<OutboxLane, LaneQueue>>;
  /** The lanes that the send window limits. Iterating over this list is faster than looking up `#lanes[name]`. */
  readonly #windowed: readonly { readonly name: OutboxLane; readonly lane: LaneQueue }[];
  readonly #waiting = new Map<OutboxLane, ((open: boolean) => void)[]>();
  readonly #window: SendWindow;
  readonly #itemHead = new ByteWriter(256);
  /** Called when the operating system has accepted a frame, or when the socket failed and is being closed. */
  readonly #onAccepted = (): void => {
    if (this.#waitsForRoom && !this.#closed) this.pump();
  };
  readonly #onTurnEnd = (): void => {
    this.#flushes = false;
    if (!this.#closed) this.pump();
  };
  #marksReceived = 0;
  #isReceiptDue = false;
  #flushes = false;
  #waitsForRoom = false;
  #acceptsPayloads = true;
  #closed = false;

  /**
   * @param socket - The socket to write to.
   * @param platform - Schedules callbacks at the end of a turn of the event loop, and provides memory.
   * @param settings - The clock, and the limits of the lanes and the socket.
   * @param counters - Counters to update.
   */
  constructor(
    socket: PeerSocket,
    platform: Platform,
    { limits, clock }: { readonly limits: TransportLimits; readonly clock: Clock },
    counters: TransportCounters,
  ) {
    this.#window = new SendWindow(clock);
    this.#socket = socket;
    this.#platform = platform;
    this.#memory = platform.memory ?? freshMemory;
    this.#counters = counters;
    this.#socketBytesMax = limits.socketBytesMax;
    const { frameBytesMax, protocolLaneBytesMax, snapshotLaneBytesMax, callLaneBytesMax } = limits;
    const lane = (bytesMax: number, kind: number) =>
      new LaneQueue(frameBytesMax, bytesMax, kind, this.#memory);
    this.#lanes = {
      protocol: lane(protocolLaneBytesMax, frameKind.batch),
      log: lane(protocolLaneBytesMax, frameKind.batch),
      request: lane(protocolLaneBytesMax, frameKind.batch),
      calls: lane(callLaneBytesMax, exchangeFrameKind),
      snapshot: lane(snapshotLaneBytesMax, frameKind.batch),
    };
    this.#windowed = windowedLanes.map((name) => ({ name, lane: this.#lanes[name] }));
  }

  /** Applies the peer's frame size limit, in bytes, to the new frames of all lanes. */
  limitFrames(bytesMax: number): void {
    for (const lane of Object.values(this.#lanes)) lane.limitFrames(bytesMax);
  }

  /** Returns the number of bytes queued in a lane. */
  queuedBytes(lane: OutboxLane): number {
    return this.#lanes[lane].queuedBytes;
  }

  /**
   * Queues a payload, or refuses it.
   *
   * @param payload - The bytes. Copied.
   */
  push(payload: Uint8Array, lane: Lane): 'queued' | DropReason {
    if (!this.#acceptsPayloads) return 'not-connected';
    const result = this.#lanes[lane].push(payload);
    if (result === 'queued') this.#flushSoon();
    return result;
  }

  /**
   * Queues an item on the lane `calls`, or refuses it.
   *
   * @param item - The item. Its payload is copied.
   * @param forced - Whether the item may exceed the lane's limit, by up to 1 MiB.
   */
  pushItem(item: ExchangeItem, forced: boolean): PushResult {
    this.#itemHead.clear();
    const payload = writeItemHead(this.#itemHead, item);
    const head = this.#itemHead.view();
    const result = this.#lanes.calls.pushItem(itemTag[item.type], head, payload, forced ? forcedBytesMax : 0);
    if (result === 'queued') this.#flushSoon();
    return result;
  }

  /** Resolves with `true` once a lane has room for any payload, or with `false` when the connection ends. */
  room(lane: OutboxLane): Promise<boolean> {
    if (!this.#isOpen(lane) || this.#lanes[lane].hasRoom) return Promise.resolve(this.#isOpen(lane));
    const waiting = this.#waiting.get(lane) ?? [];
    this.#waiting.set(lane, waiting);
    return new Promise((resolve) => waiting.push(resolve));
  }

  /** Schedules a receipt for the peer's mark. Receipts are cumulative, so a flood of marks cannot fill a queue. */
  receiveMark(): void {
    this.#window.peerMarked();
    this.#marksReceived++;
    this.#isReceiptDue = true;
    this.#flushSoon();
  }

  /** Passes the peer's receipt to the window, and resumes sending. See {@link SendWindow.confirm}. */
  receiveReceipt(marks: number): void {
    this.#window.confirm(marks);
    this.#flushSoon();
  }

  /** Sends the queued data at the end of this turn of the event loop. */
  #flushSoon(): void {
    if (this.#flushes) return;
    this.#flushes = true;
    this.#platform.afterTurn(this.#onTurnEnd);
  }

  /**
   * Sends frames of the handshake, ahead of all lanes.
   *
   * @param frames - Sealed frames.
   */
  sendAtOnce(frames: readonly Uint8Array[]): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    for (const frame of frames) this.#socket.send(frame, this.#onAccepted);
  }

  /** Writes queued data until the socket's buffer or the window is full, starting with the lane `protocol`. */
  pump(): void {
    const { protocol } = this.#lanes;
    // Cork the socket, so that several frames are written in one system call and wake the peer only once.
    this.tcp?.cork();
    if (this.#isReceiptDue && this.#hasRoom) this.#sendReceipt();
    while (!protocol.empty && this.#hasRoom) this.#sendFrom('protocol', protocol);
    this.#pumpWindow();
    this.#waitsForRoom = !this.#hasRoom;
    this.tcp?.uncork();
    this.#notifyWaiting();
  }

  /** Writes all queued data, however full the socket is, and accepts no further payloads. */
  flush(): void {
    this.#acceptsPayloads = false;
    for (const name of outboxLanes) {
      const lane = this.#lanes[name];
      while (!lane.empty) this.#sendFrom(name, lane);
    }
    this.#notifyWaiting();
  }

  /** Discards queued data and sends nothing more. */
  close(): void {
    this.#closed = true;
    for (const name of outboxLanes) {
      if (name !== 'calls') this.#counters.payloadsLost += this.#lanes[name].queuedPayloads;
      // `#closed` already stops the sending. Clearing frees the memory without waiting for the socket to close.
      this.#lanes[name].clear();
    }
    this.#notifyWaiting();
  }

  get #hasRoom(): boolean {
    return this.#socket.bufferedAmount < this.#socketBytesMax;
  }

  #sendReceipt(): void {
    this.#isReceiptDue = false;
    this.#socket.send(receiptFrame(this.#marksReceived), this.#onAccepted);
    // If this side has never sent a mark, send one now to measure the round trip before the peer saturates the link.
    if (this.#window.isUnused) this.#sendMark();
  }

  /** Sends from all lanes except `protocol`, in order of priority, until the window or the socket's buffer is full. */
  #pumpWindow(): void {
    const window = this.#window;
    for (const { name, lane } of this.#windowed) {
      if (lane.empty) continue;
      window.update();
      while (!lane.empty && window.isOpen && this.#hasRoom) {
        const sent = this.#sendFrom(name, lane, window.pieceBytesMax);
        window.sent(sent?.frame.length ?? 0);
        // Without a mark, the end of a long frame would still fill the window after a pause, and cost a round trip.
        if (window.needsMark || sent?.part === 'lastPiece') this.#sendMark();
      }
      // If `update` shrank the window, it may be full although the loop sent nothing. Earlier bytes may then still need
      // a mark, so that the peer's receipt reopens the window.
      if (window.needsMark) this.#sendMark();
    }
  }

  #sendMark(): void {
    this.#window.marked();
    this.#socket.send(markFrame(), this.#onAccepted);
  }

  /** Sends the next frame of a lane, or a piece of it. Returns what has left the lane. */
  #sendFrom(name: OutboxLane, lane: LaneQueue, bytesMax?: number): SealedBatch | undefined {
    const batch = lane.take(bytesMax);
    if (batch === undefined) return undefined;
    const { frame, part } = batch;
    const payloads = name === 'calls' ? 0 : batch.payloads;
    this.#counters.payloadsSent += payloads;
    this.onSent?.();
    if (part !== 'piece') this.#counters.framesSent++;
    this.#counters.bytesSent += frame.length;
    const isWhole = name === 'protocol' || part === 'whole';
    const message = isWhole
      ? frame
      : pieceFrame(windowedLanes.indexOf(name), frame, part === 'lastPiece', this.#memory);
    // Pieces are sent as copies, so the socket never sees their frame.
    if (part === 'lastPiece') this.#memory.release?.(batch.whole);
    this.#socket.send(message, (error) => {
      // Node.js reports no error for the write that was in progress when the socket was destroyed.
      if (error || this.tcp?.destroyed) this.#counters.payloadsLost += payloads;
      else this.#memory.release?.(message);
      this.#onAccepted();
    });
    return batch;
  }

  #notifyWaiting(): void {
    for (const [lane, waiting] of this.#waiting) {
      if (waiting.length === 0 || (this.#isOpen(lane) && !this.#lanes[lane].hasRoom)) continue;
      for (const resolve of waiting.splice(0)) resolve(this.#isOpen(lane));
    }
  }

  #isOpen(lane: OutboxLane): boolean {
    return !this.#closed && (lane === 'calls' || this.#acceptsPayloads);
  }
}
