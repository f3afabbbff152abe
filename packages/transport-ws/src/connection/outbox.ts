/**
 * Sends the data of one connection. Payloads are queued in their lanes until the end of the current turn of the event
 * loop, so that they are sent together. They stay queued while the socket's buffer is full, because priorities and lane
 * limits no longer apply to data in the socket. Protocol messages are sent first, then requests and calls, then snapshot payloads.
 *
 * The turn ends in the `setImmediate` phase, after the input of all sockets was handled. With microtasks, the answers
 * to one socket's input would be sent before the next socket's input is read. Microtasks were no faster in an echo
 * benchmark.
 */
import { ByteWriter, type Lane } from '@synod/core';
import { type ExchangeItem, itemTag, writeItemHead } from '../calls/exchange-items.js';
import type { DropReason } from '../events.js';
import { frameKind } from '../handshake/handshake-frames.js';
import type { TransportLimits } from '../options.js';
import type { TransportCounters } from '../transport-stats.js';
import { exchangeFrameKind } from './batch.js';
import { LaneQueue, type PushResult } from './lane-queue.js';
import type { PeerSocket, Platform } from './peer-socket.js';

/** The lanes of the transport contract and the internal lane `calls`. */
export type OutboxLane = Lane | 'calls';

/**
 * A snapshot frame is written only while the socket buffers less than this fraction of its limit, so that more urgent
 * frames are not delayed much.
 */
const snapshotShare = 1 / 4;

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
  readonly #counters: TransportCounters;
  readonly #socketBytesMax: number;
  readonly #lanes: Readonly<Record<OutboxLane, LaneQueue>>;
  readonly #waiting: Record<OutboxLane, ((open: boolean) => void)[]> = {
    protocol: [],
    request: [],
    calls: [],
    snapshot: [],
  };
  readonly #itemHead = new ByteWriter(256);
  /** Called when the operating system has accepted a frame, or when the socket failed and is being closed. */
  readonly #onAccepted = (): void => {
    if (this.#waitsForRoom && !this.#closed) this.pump();
  };
  readonly #onTurnEnd = (): void => {
    this.#flushes = false;
    if (!this.#closed) this.pump();
  };
  #flushes = false;
  #waitsForRoom = false;
  #acceptsPayloads = true;
  #closed = false;

  /**
   * @param socket - The socket to write to.
   * @param platform - Schedules callbacks at the end of a turn of the event loop.
   * @param limits - Limits of the lanes and the socket.
   * @param counters - Counters to update.
   */
  constructor(socket: PeerSocket, platform: Platform, limits: TransportLimits, counters: TransportCounters) {
    this.#socket = socket;
    this.#platform = platform;
    this.#counters = counters;
    this.#socketBytesMax = limits.socketBytesMax;
    const { frameBytesMax, protocolLaneBytesMax, snapshotLaneBytesMax, callLaneBytesMax } = limits;
    this.#lanes = {
      protocol: new LaneQueue(frameBytesMax, protocolLaneBytesMax, frameKind.batch),
      request: new LaneQueue(frameBytesMax, protocolLaneBytesMax, frameKind.batch),
      calls: new LaneQueue(frameBytesMax, callLaneBytesMax, exchangeFrameKind),
      snapshot: new LaneQueue(frameBytesMax, snapshotLaneBytesMax, frameKind.batch),
    };
  }

  /** Keeps further frames within the peer's limit, in bytes. */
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

  /** Resolves with `true` once a lane is at most half full, or with `false` when the connection ends. */
  room(lane: OutboxLane): Promise<boolean> {
    if (!this.#isOpen(lane) || this.#lanes[lane].hasRoom) return Promise.resolve(this.#isOpen(lane));
    return new Promise((resolve) => this.#waiting[lane].push(resolve));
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

  /** Writes queued data until the socket's buffer is full, starting with the lane `protocol`. */
  pump(): void {
    const { protocol, request, calls } = this.#lanes;
    // Cork the socket, so that the frames of several lanes are written in one system call and wake the peer only once.
    const corked = protocol.empty || (request.empty && calls.empty) ? undefined : this.tcp;
    corked?.cork();
    const urgentSent = this.#pumpLane(protocol) && this.#pumpLane(request) && this.#pumpLane(calls);
    corked?.uncork();
    this.#waitsForRoom = !(urgentSent && this.#pumpSnapshot());
    this.#notifyWaiting();
  }

  /** Writes all queued data, however full the socket is, and accepts no further payloads. */
  flush(): void {
    this.#acceptsPayloads = false;
    for (const lane of Object.values(this.#lanes)) while (!lane.empty) this.#sendFrom(lane);
    this.#notifyWaiting();
  }

  /** Discards queued data and sends nothing more. */
  close(): void {
    this.#closed = true;
    const { protocol, request, calls, snapshot } = this.#lanes;
    this.#counters.payloadsLost += protocol.queuedPayloads + request.queuedPayloads + snapshot.queuedPayloads;
    for (const lane of [protocol, request, calls, snapshot]) lane.clear();
    this.#notifyWaiting();
  }

  /** Sends the frames of a lane until the lane is empty or the socket is full. Returns whether the lane is empty. */
  #pumpLane(lane: LaneQueue): boolean {
    while (!lane.empty) {
      if (this.#socket.bufferedAmount >= this.#socketBytesMax) return false;
      this.#sendFrom(lane);
    }
    return true;
  }

  /**
   * Like `#pumpLane`, but for snapshot payloads. Sends only one frame per turn of the event loop, so that more urgent
   * frames can go in between.
   */
  #pumpSnapshot(): boolean {
    const { snapshot } = this.#lanes;
    if (snapshot.empty) return true;
    if (this.#socket.bufferedAmount >= this.#socketBytesMax * snapshotShare) return false;
    this.#sendFrom(snapshot);
    if (!snapshot.empty) this.#flushSoon();
    return true;
  }

  #sendFrom(lane: LaneQueue): void {
    const batch = lane.take();
    if (batch === undefined) return;
    const payloads = lane === this.#lanes.calls ? 0 : batch.payloads;
    this.#counters.payloadsSent += payloads;
    this.onSent?.();
    this.#counters.framesSent++;
    this.#counters.bytesSent += batch.frame.length;
    this.#socket.send(batch.frame, (error) => {
      // Node.js reports no error for the write that was in progress when the socket was destroyed.
      if (error || this.tcp?.destroyed) this.#counters.payloadsLost += payloads;
      this.#onAccepted();
    });
  }

  #notifyWaiting(): void {
    for (const lane of ['protocol', 'request', 'calls', 'snapshot'] as const) {
      const waiting = this.#waiting[lane];
      if (waiting.length === 0 || (this.#isOpen(lane) && !this.#lanes[lane].hasRoom)) continue;
      for (const resolve of waiting.splice(0)) resolve(this.#isOpen(lane));
    }
  }

  #isOpen(lane: OutboxLane): boolean {
    return !this.#closed && (lane === 'calls' || this.#acceptsPayloads);
  }
}
