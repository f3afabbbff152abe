/**
 * One WebSocket connection to one peer. After the handshake it carries heartbeats and batches of payloads, which are
 * taken from prioritized send queues (lanes). The connection ends exactly once, at the first failure; after that
 * nothing is delivered or sent.
 */
import type { Socket } from 'node:net';
import {
  ByteReader,
  DecodeError,
  type DisconnectCode,
  type HelloRefusal,
  type NodeId,
  type PeerHello,
} from '@synod/core';
import { describeSlowLookup, describeThrown, isBytes, shorten } from '@synod/core/toolkit';
import { Exchange } from '../../calls/exchange.js';
import { indefiniteFailure } from '../../calls/exchange-error.js';
import type { ExchangeItem } from '../../calls/exchange-items.js';
import type { ExchangeLink, PushResult } from '../../calls/exchange-link.js';
import { printable } from '../../calls/printable.js';
import type { RejectReason } from '../../sockets/events.js';
import { silentPeriodsMax, startHeartbeat } from '../../sockets/heartbeat.js';
import type { Handshake, HandshakeStep } from '../handshake/handshake.js';
import {
  type HandshakeRole,
  handshakeFrameBytesMax,
  type LinkSettings,
} from '../handshake/handshake-frames.js';
import type { TransportSettings } from '../options.js';
import type { TransportCounters } from '../transport-stats.js';
import { BatchReader, exchangeFrameKind, flowFrameKind } from './batch.js';
import { flowTag, PartialFrames } from './flow-items.js';
import { Outbox } from './outbox.js';
import type { PeerSocket, Platform } from './peer-socket.js';

/** Receives the events of a connection. */
export interface ConnectionOwner {
  /** Decides whether to admit a peer whose hello (its first handshake message) is valid. */
  admit(connection: Connection, hello: PeerHello): Promise<HelloRefusal | undefined>;
  /** The connection is up. */
  onUp(connection: Connection, peer: NodeId): void;
  /** A payload arrived. */
  onPayload(peer: NodeId, payload: Uint8Array): void;
  /** A hello was refused by this side or by the peer; `onEnded` follows. */
  onRefused(connection: Connection, by: 'us' | 'peer', peer: NodeId | undefined, refusal: HelloRefusal): void;
  /** The connection ended. Called once. */
  onEnded(connection: Connection, reason: string, code: DisconnectCode | undefined): void;
  /** The socket is closed. Called once, after `onEnded`. */
  onClosed(connection: Connection): void;
}

/** Parts of a {@link Connection}. */
export interface ConnectionInit {
  /** Which end of the connection this side is. */
  readonly role: HandshakeRole;
  /** The WebSocket: already open for a listener, still connecting for a dialer. */
  readonly socket: PeerSocket;
  /** The underlying TCP socket, if it exists already. */
  readonly tcp: Socket | undefined;
  /** Address of the other end, for logs. */
  readonly remote: string;
  /** The handshake to run first. */
  readonly handshake: Handshake;
  /** Receives the connection's events. */
  readonly owner: ConnectionOwner;
  /** Limits and clock. */
  readonly settings: TransportSettings;
  /** Platform-specific functions. */
  readonly platform: Platform;
  /** Counters to update. */
  readonly counters: TransportCounters;
}

/**
 * Limit on the bytes received during a handshake. Valid handshake frames with their WebSocket headers are much smaller.
 */
const handshakeBytesMax = 4096;
/**
 * Limit on the messages received during a handshake: one for each of its four message types. The byte limit alone is
 * not enough, because it is checked only after each socket read, which can hold 10,000 messages. On Bun, the bytes
 * cannot be counted at all.
 */
const handshakeMessagesMax = 4;
/** Time limit for the peer to answer a close frame, in milliseconds. */
const lingerMs = 500;
/** A close frame can hold a reason of this many UTF-16 code units (RFC 6455 §5.5). */
const closeReasonUnitsMax = 40;

/** A connection to one peer. */
export class Connection implements ExchangeLink {
  /** Which end of the connection this side is. */
  readonly role: HandshakeRole;
  /** Address of the other end, for logs. */
  readonly remote: string;
  /** Id of the peer. Empty until the handshake has completed. */
  peer: NodeId = '';
  /** Tracks the remote calls on this connection. `undefined` until the handshake has completed. */
  exchange: Exchange | undefined;
  /** Queues the outgoing payloads. */
  readonly outbox: Outbox;
  /** The TCP socket, once it exists. */
  tcp: Socket | undefined;
  /** The negotiated protocol version (0 until the handshake has completed). */
  version = 0;
  /** The smaller of the two ends' `frameBytesMax` (0 until the handshake has completed). */
  messageBytesMax = 0;
  /** Set if this class ended the handshake because of a timeout, too much data or an invalid WebSocket message. */
  rejectReason: RejectReason | undefined;
  /** Whether a hello was refused by either side. */
  isRefused = false;
  readonly #socket: PeerSocket;
  readonly #handshake: Handshake;
  readonly #owner: ConnectionOwner;
  readonly #settings: TransportSettings;
  readonly #counters: TransportCounters;
  readonly #partialFrames: PartialFrames;
  #messageBytes = 0;
  #state: 'handshake' | 'up' | 'ended' | 'closed' = 'handshake';
  #handshakeBytes = 0;
  #handshakeMessages = 0;
  #cancelTimer: () => void;
  #refusedByUs = false;

  /** @param init - Its parts. */
  constructor(init: ConnectionInit) {
    this.role = init.role;
    this.remote = init.remote;
    this.tcp = init.tcp;
    this.#socket = init.socket;
    this.#handshake = init.handshake;
    this.#owner = init.owner;
    this.#settings = init.settings;
    this.#counters = init.counters;
    const { limits, clock } = init.settings;
    this.outbox = new Outbox(init.socket, init.platform, init.settings, init.counters);
    this.#partialFrames = new PartialFrames(limits.frameBytesMax);
    this.#cancelTimer = clock.after(limits.handshakeTimeoutMs, () => {
      const name = init.socket.pendingLookup?.();
      const reason =
        name === undefined
          ? `the handshake took more than ${limits.handshakeTimeoutMs} ms`
          : describeSlowLookup(name, limits.handshakeTimeoutMs);
      this.#reject('TIMED_OUT', reason, 'cut');
    });
    this.#attach();
  }

  /** Whether the connection has ended. */
  get ended(): boolean {
    return this.#state === 'ended' || this.#state === 'closed';
  }

  /** Bytes buffered in the socket that the operating system has not accepted yet. */
  get socketBytes(): number {
    return this.#socket.bufferedAmount;
  }

  /** Bytes received, including incomplete frames where the platform reports them. */
  get socketBytesRead(): number {
    return this.tcp?.bytesRead ?? this.#messageBytes + (this.#socket.controlFrames ?? 0);
  }

  /** See {@link ExchangeLink.room}. */
  room(): Promise<boolean> {
    return this.outbox.room('calls');
  }

  /**
   * Queues an item of a call. See {@link ExchangeLink.push}.
   *
   * @param bound - Whether the item may be refused.
   */
  push(item: ExchangeItem, bound: 'bounded' | 'forced'): PushResult {
    // A closed outbox sends nothing anyway. This check keeps it from storing the item and reporting it as queued.
    if (this.#state !== 'up') return 'lane-full';
    const result = this.outbox.pushItem(item, bound === 'forced');
    if (result !== 'queued' && bound === 'forced')
      this.end('the peer sends requests but does not read the answers', 'cut');
    return result;
  }

  /** Writes all queued data to the socket, and accepts no further payloads. Called before the connection is closed. */
  flush(): void {
    if (this.#state === 'up') this.outbox.flush();
  }

  /**
   * Ends the connection. Later calls do nothing.
   *
   * @param reason - Why, for the logs of both sides.
   * @param mode - How to close it.
   * @param code - Machine-readable reason, which is passed to `onEnded` and not sent to the peer.
   */
  end(reason: string, mode: CloseMode, code?: DisconnectCode): void {
    if (this.ended) return;
    this.#state = 'ended';
    this.#cancelTimer();
    this.outbox.close();
    this.exchange?.end(
      mode === 'closing' || mode === 'removed'
        ? indefiniteFailure('CLOSED', reason)
        : indefiniteFailure('PEER_LOST', reason),
    );
    const socket = this.#socket;
    if (mode === 'cut' || socket.readyState === socket.CONNECTING) {
      socket.terminate();
    } else {
      socket.close(closeCode[mode], shorten(printable(reason), closeReasonUnitsMax));
      this.#cancelTimer = this.#settings.clock.after(lingerMs, () => socket.terminate());
    }
    this.#owner.onEnded(this, reason, code);
  }

  /**
   * Whether the handshake ever succeeded. The limits on handshake bytes and messages depend on this instead of
   * `#state`, so that they still apply while a refused connection is closing.
   */
  get #hasBeenUp(): boolean {
    return this.exchange !== undefined;
  }

  #attach(): void {
    const socket = this.#socket;
    socket.on('message', (data, isBinary) => this.#onMessage(data, isBinary));
    socket.on('ping', () => this.#countMessage());
    socket.on('pong', () => this.#countMessage());
    socket.on('error', (error) => this.#onSocketError(error));
    socket.on('close', (code, reason) => {
      const description = describeClose(code, this.#handshake.mayQuote ? reason : '');
      this.end(description, 'cut', code === closeCode.closing ? 'SHUT_DOWN' : undefined);
      this.#state = 'closed';
      this.#cancelTimer();
      this.#owner.onClosed(this);
    });
    if (this.role === 'listener') {
      this.#watchHandshakeBytes();
      return;
    }
    socket.on('upgrade', (response) => {
      this.tcp = response.socket;
    });
    socket.on('open', () => {
      this.#watchHandshakeBytes();
      this.outbox.sendAtOnce(this.#handshake.open());
    });
  }

  /**
   * Limits the bytes that an unauthenticated client can send. Such a client could start a message of the maximum length
   * and never finish it, and the WebSocket library would keep buffering the data. So the bytes of a handshake are
   * counted on the TCP socket.
   */
  #watchHandshakeBytes(): void {
    const tcp = this.tcp;
    if (tcp === undefined) return;
    const count = (chunk: Uint8Array): void => {
      if (this.#hasBeenUp) {
        tcp.off('data', count);
        return;
      }
      this.#handshakeBytes += chunk.length;
      if (this.#handshakeBytes > handshakeBytesMax) this.#cutHandshake(`${handshakeBytesMax} bytes`);
    };
    tcp.on('data', count);
  }

  /** Counts a message, ping or pong during the handshake. Returns whether it is within the limit. */
  #countMessage(): boolean {
    if (this.#hasBeenUp || ++this.#handshakeMessages <= handshakeMessagesMax) return true;
    // Terminate the connection only once. The socket still emits the remaining messages that it has already read.
    if (this.#handshakeMessages === handshakeMessagesMax + 1)
      this.#cutHandshake(`${handshakeMessagesMax} messages`);
    return false;
  }

  #cutHandshake(limit: string): void {
    // If the connection has already ended, its socket may still be waiting for the peer's close frame. Stop waiting.
    if (this.ended) this.#socket.terminate();
    else this.#reject('TOO_MANY_BYTES', `received more than ${limit} during the handshake`, 'cut');
  }

  #onMessage(data: unknown, isBinary: boolean): void {
    if (!this.#countMessage()) return;
    // Ignore messages after the end, with one exception: if both sides refuse each other at the same time, the peer's
    // refusal is still read and reported.
    if (this.#state === 'closed' || (this.#state === 'ended' && !this.#refusedByUs)) return;
    if (!isBinary || !isBytes(data)) {
      const reason = 'received a text message: only binary messages are supported';
      this.#reject('MALFORMED_FRAME', reason, 'binaryOnly');
      return;
    }
    if (this.#state === 'up') this.#onBatch(data);
    else this.#follow(this.#handshake.receive(data));
  }

  #follow(step: HandshakeStep): void {
    this.outbox.sendAtOnce(step.send);
    switch (step.type) {
      case 'wait':
        return;
      case 'admit':
        if (!this.ended) this.#requestAdmission(step.hello);
        return;
      case 'up':
        if (!this.ended) this.#onUp(step.peer, step.version, step.settings);
        return;
      case 'refused':
        this.isRefused = true;
        this.#refusedByUs ||= step.by === 'us';
        this.#owner.onRefused(this, step.by, step.peer, step.refusal);
        this.end(
          `${step.by === 'us' ? 'refused' : 'refused by the peer'}: ${step.refusal.reason}`,
          'refused',
          step.refusal.code === 'WRONG_CERTIFICATE' ? 'TLS_FAILED' : undefined,
        );
        return;
    }
  }

  #requestAdmission(hello: PeerHello): void {
    this.#owner.admit(this, hello).then(
      (refusal) => {
        if (!this.ended) this.#follow(this.#handshake.decide(refusal));
      },
      (error: unknown) =>
        this.end(`the admission of ${hello.id} failed: ${describe(error)}`, 'protocolError'),
    );
  }

  #onUp(peer: NodeId, version: number, theirs: LinkSettings): void {
    this.#state = 'up';
    this.peer = peer;
    this.version = version;
    this.#cancelTimer();
    const { clock, heartbeatMs, limits } = this.#settings;
    this.messageBytesMax = Math.min(
      limits.frameBytesMax,
      Math.max(theirs.frameBytesMax, handshakeFrameBytesMax),
    );
    this.outbox.limitFrames(this.messageBytesMax);
    const heartbeat = startHeartbeat(clock, heartbeatMs, theirs.heartbeatMs, {
      bytesReceived: () => this.socketBytesRead,
      // No heartbeat is needed while the socket still buffers data: that data will show the peer that this side is
      // alive.
      beat: () => {
        if (this.#socket.bufferedAmount > 0) return;
        if (this.#socket.ping === undefined) this.push({ type: 'beat' }, 'bounded');
        else this.#socket.ping();
      },
      onSilence: () =>
        this.end(`received nothing from the peer for ${silentPeriodsMax * heartbeatMs} ms`, 'cut'),
    });
    this.exchange = new Exchange(this, this.#settings);
    this.exchange.outgoing.peerLimits = theirs;
    this.outbox.tcp = this.tcp;
    this.outbox.onSent = () => heartbeat.sent();
    this.#cancelTimer = heartbeat.stop;
    this.#owner.onUp(this, peer);
  }

  #onBatch(data: Uint8Array): void {
    this.#messageBytes += data.length;
    try {
      const batch = new BatchReader(data, this.#settings.limits.frameBytesMax);
      if (batch.kind === flowFrameKind) this.#onFlowItem(batch);
      else this.#deliver(batch, data.length);
    } catch (error) {
      // A `DecodeError` never comes from a user's handler, because handlers are wrapped to catch their errors.
      if (!(error instanceof DecodeError)) throw error;
      this.#reject('MALFORMED_FRAME', error.message, 'protocolError');
    }
  }

  #onFlowItem(item: BatchReader): void {
    const body = item.next();
    if (body === undefined) throw new DecodeError('a frame of flow control has no item');
    if (item.tag === flowTag.mark) return this.outbox.receiveMark();
    if (item.tag === flowTag.receipt) return this.outbox.receiveReceipt(new ByteReader(body).varint());
    if (item.tag !== flowTag.piece && item.tag !== flowTag.lastPiece) return;
    const frame = this.#partialFrames.add(body, item.tag === flowTag.lastPiece);
    if (frame === undefined) return;
    const batch = new BatchReader(frame, this.#settings.limits.frameBytesMax);
    if (batch.kind === flowFrameKind) throw new DecodeError('received a frame of flow control in pieces');
    this.#deliver(batch, frame.length);
  }

  #deliver(batch: BatchReader, frameBytes: number): void {
    const counters = this.#counters;
    counters.framesReceived++;
    counters.bytesReceived += frameBytes;
    for (let body = batch.next(); body !== undefined; body = this.ended ? undefined : batch.next()) {
      if (batch.kind === exchangeFrameKind) this.exchange?.receive(batch.tag, body);
      else {
        counters.payloadsReceived++;
        this.#owner.onPayload(this.peer, body);
      }
    }
  }

  /** Handles a violation of the WebSocket protocol, such as a message that is too long, or a network failure. */
  #onSocketError(error: Error): void {
    if ('code' in error && String(error.code).startsWith('WS_ERR_'))
      this.#reject('MALFORMED_FRAME', describe(error), 'protocolError');
    else this.end(describe(error), 'protocolError', codeOf(error));
  }

  /**
   * Ends the connection. It is recorded as rejected if the handshake was still running, or as damaged if the connection
   * was up.
   */
  #reject(why: RejectReason, reason: string, mode: CloseMode): void {
    if (this.#state === 'handshake') this.rejectReason = why;
    else if (this.#state === 'up') {
      this.#counters.framesDamaged++;
      this.#settings.onEvent({ type: 'damaged', peer: this.peer, reason });
    }
    this.end(reason, mode);
  }
}

/** Close codes. Codes below 4000 come from RFC 6455 §7.4.1; the others are private. */
const closeCode = {
  closing: 1001,
  protocolError: 1002,
  binaryOnly: 1003,
  refused: 4001,
  replaced: 4002,
  removed: 4003,
  goingAway: 4004,
} as const;

/** Code that the WebSocket reports when a connection ended without a close frame (RFC 6455 §7.1.5). */
const abnormalCloseCode = 1006;

/** How a connection is closed: with a close frame of the given code, or by terminating it (`cut`). */
type CloseMode = keyof typeof closeCode | 'cut';

/** Node's codes for errors of TLS, and OpenSSL's for certificates that it cannot verify. */
const tlsErrorCodes = /^(ERR_(SSL|TLS)_|EPROTO$|UNABLE_TO_|INVALID_(CA|PURPOSE)$|PATH_LENGTH_)|CERT|CRL/;

function codeOf(error: Error): DisconnectCode | undefined {
  const code = 'code' in error ? String(error.code) : '';
  if (code === 'ECONNREFUSED') return 'PORT_CLOSED';
  // `ECONNRESET` has a `host` property only if the peer hung up during the TLS handshake, as a peer without TLS does.
  const isHandshakeCut = code === 'ECONNRESET' && 'host' in error;
  return isHandshakeCut || tlsErrorCodes.test(code) ? 'TLS_FAILED' : undefined;
}

/**
 * Describes why the other end closed the connection, for logs.
 *
 * @param code - The close code.
 */
function describeClose(code: number, reason: Uint8Array | string): string {
  if (code === abnormalCloseCode) return 'the connection broke';
  // Bun replaces `ws` with its own implementation, which passes a string.
  const text = typeof reason === 'string' ? reason : new TextDecoder().decode(reason);
  return `the peer closed the connection (${code}${text.length > 0 ? `: ${printable(text)}` : ''})`;
}

/**
 * Describes an error in one line, for logs.
 *
 * @param error - Anything that was thrown.
 */
function describe(error: unknown): string {
  return printable(describeThrown(error));
}
