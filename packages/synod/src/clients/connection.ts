/**
 * Connection of a client to a node. If the connection is lost, the client reconnects and resends the open requests in
 * their order. The client's session in the replicated state ensures that each call is still executed once.
 */

import { InvalidArgumentError, SynodError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import {
  type ClientMessage,
  decodeMessage,
  earlierEpochCode,
  encodeMessage,
  type ServerMessage,
} from './client-messages.js';

/** The part of the platform's WebSocket that is used. */
export interface ClientSocket {
  /** Type of received binary data. */
  binaryType: string;
  /** Sends a message. */
  send(data: Uint8Array<ArrayBuffer>): void;
  /** Closes the connection. */
  close(): void;
  /** Calls a function at each event. */
  addEventListener(type: 'open' | 'message' | 'close' | 'error', listener: (event: object) => void): void;
}

/** An open call, read or subscription. */
export interface OpenRequest {
  /** Returns the message; `undefined` if it must not be sent any more. `lowest` is the oldest open call or read. */
  readonly message: (lowest: number, isResent: boolean) => ClientMessage | undefined;
  /** Size of the input of a call or read, in bytes; `undefined` for a subscription. */
  readonly bytes: number | undefined;
  /** Whether the request can change the state. */
  readonly isCall: boolean;
  readonly received: (value: unknown, answer: Uint8Array) => void;
  readonly failed: (error: SynodError) => void;
  /** A node that is up to date has confirmed that a subscription is at most this many milliseconds behind. */
  readonly confirmed?: (lagMs: number) => void;
  /** Number of connections on which the message was sent. */
  sent: number;
}

/**
 * Limits on the calls and reads that are sent and not answered. Further ones wait in the client, because the node would
 * refuse them.
 */
const windowRequestsMax = 256;
const windowBytesMax = 4 * 1024 * 1024;
/** Delay before the first attempt to reconnect, in milliseconds. It doubles with each failure. */
const againMs = 100;
const againMsMax = 5000;
/** Interval between pings that check whether the connection still works, in milliseconds. */
const pingMs = 2000;
/** Bounds of the number of ping intervals without a response after which the client tries the next address. */
const silentPingsMin = 3;
const silentPingsMax = 30;

const optionByStatus: Readonly<Record<string, string>> = {
  401: 'the credentials, which serve.authorize has refused',
  403: 'serve.origins',
  500: 'serve.authorize, which may have thrown',
};

/** The connection. */
export class ClientConnection {
  /** Called when a node has a later epoch than the earlier answers. */
  onEpoch: ((epoch: number) => void) | undefined;
  /** The latest epoch of an answer. Nodes of earlier epochs refuse this client. */
  #epoch: number | undefined;
  readonly #urls: readonly string[];
  readonly #createSocket: (url: string) => ClientSocket;
  /**
   * Random string that distinguishes the calls of this client from those of all others. It is not a UUID, because
   * browsers offer `randomUUID` only in secure contexts.
   */
  readonly token = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(15))));
  /** Requests that are sent on each new connection, by number. */
  readonly #open = new Map<number, OpenRequest>();
  /** Numbers of the calls and reads among them, ascending, and the size of their inputs. */
  readonly #window = new Set<number>();
  #windowBytes = 0;
  /** Calls and reads that wait for room in the window, ascending. */
  readonly #waiting = new Map<number, OpenRequest>();
  #last = 0;
  /** The socket, once it is open. */
  #socket: ClientSocket | undefined;
  /** Number of connections lost so far. Determines which address is tried next. */
  #losses = 0;
  /** Number of connections that were lost since a ping was last answered. Determines the reconnect delay. */
  #attempts = 0;
  /** Number of ping intervals since the last sign of life from the node. */
  #silentPings = 0;
  /**
   * The connection is dropped when `#silentPings` reaches this limit. The limit doubles each time that happens, so that
   * a large message eventually gets through a slow link.
   */
  #silentPingsMax = silentPingsMin;
  readonly #pings: ReturnType<typeof setInterval>;
  /** Gives up the current connection. */
  #drop: () => void = () => undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** The HTTP status with which the last attempt to connect was refused, if the platform tells it. */
  #status: string | undefined;
  /** Whether the last node that accepted a connection has closed it because of its epoch. */
  #metEarlierEpoch = false;
  isClosed = false;

  /** @param urls - Addresses of one or more nodes. After a failure the next one is tried. */
  constructor(urls: readonly string[], createSocket: (url: string) => ClientSocket) {
    if (urls.length === 0)
      throw new InvalidArgumentError('the list of addresses is empty: pass at least one');
    for (const url of urls)
      if (typeof url !== 'string' || !/^wss?:\/\/./.test(url))
        throw new InvalidArgumentError(
          `the address is ${describeValue(url)}: it must have the form ws://host:port`,
        );
    this.#urls = urls;
    this.#createSocket = createSocket;
    this.#connect();
    this.#pings = setInterval(() => this.#check(), pingMs);
  }

  /** Why the node does not answer. Browsers do not tell why a connection failed, so this names the usual reasons. */
  get problem(): string {
    if (this.#socket !== undefined) return 'the node is silent, is overloaded or has no leader';
    if (this.#metEarlierEpoch)
      return 'the node belongs to an earlier epoch than the recovered cluster that this client has seen: stop that node, or create a new client';
    const status = this.#status;
    if (status === undefined)
      return 'no node is connected. Check the address, serve.origins and serve.authorize';
    return `the connection was refused with HTTP status ${status}. Check ${optionByStatus[status] ?? 'the address and serve.path'}`;
  }

  /** Returns the number for a new request. */
  nextNumber(): number {
    return ++this.#last;
  }

  /** Sends a request, now or as soon as possible. It stays open until {@link ClientConnection.end}. */
  request(number: number, request: OpenRequest): void {
    if (this.isClosed) return failAsClosed(request);
    if (request.bytes === undefined) {
      this.#open.set(number, request);
      return this.#send(request);
    }
    this.#waiting.set(number, request);
    this.#fillWindow();
  }

  /** @param isAnswered - Whether the node has finished the request. If not, it is told to stop. */
  end(number: number, isAnswered: boolean): void {
    if (this.#window.delete(number)) this.#windowBytes -= this.#open.get(number)?.bytes ?? 0;
    if (this.#open.delete(number) && !isAnswered) this.#socket?.send(encodeMessage([number, 'end']));
    this.#waiting.delete(number);
    this.#fillWindow();
  }

  /** Asks the node to confirm that it is up to date. */
  ping(): void {
    this.#socket?.send(encodeMessage([0, 'ping']));
  }

  /** Closes the connection. Open calls fail, and subscriptions end. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    clearTimeout(this.#timer);
    clearInterval(this.#pings);
    this.#drop();
    for (const request of [...this.#open.values(), ...this.#waiting.values()]) failAsClosed(request);
  }

  #fillWindow(): void {
    for (const [number, request] of this.#waiting) {
      if (this.#window.size >= windowRequestsMax || this.#windowBytes >= windowBytesMax) return;
      this.#waiting.delete(number);
      this.#open.set(number, request);
      this.#window.add(number);
      this.#windowBytes += request.bytes ?? 0;
      this.#send(request);
    }
  }

  #send(request: OpenRequest): void {
    const [lowest = 1] = this.#window;
    const message = this.#socket && request.message(lowest, request.sent > 0);
    if (message === undefined) return;
    request.sent++;
    this.#socket?.send(encodeMessage(message));
  }

  /**
   * Gives up a connection, or an attempt to connect, if the node is silent or has no leader. Pings are counted instead
   * of time, because the timers of a background tab may fire only once a minute.
   */
  #check(): void {
    if (++this.#silentPings < this.#silentPingsMax) return this.ping();
    this.#silentPings = 0;
    this.#silentPingsMax = Math.min(2 * this.#silentPingsMax, silentPingsMax);
    this.#drop();
  }

  #connect(): void {
    const url = this.#urls[this.#losses % this.#urls.length] ?? '';
    const socket = this.#createSocket(url);
    this.#silentPings = 0;
    socket.binaryType = 'arraybuffer';
    let isOver = false;
    const lost = () => {
      if (isOver) return;
      isOver = true;
      this.#socket = undefined;
      if (!this.isClosed) this.#connectLater();
    };
    this.#drop = () => {
      socket.close();
      lost();
    };
    socket.addEventListener('open', () => {
      if (isOver) return;
      this.#socket = socket;
      this.#status = undefined;
      this.#metEarlierEpoch = false;
      if (this.#epoch) socket.send(encodeMessage([0, 'epoch', this.#epoch]));
      for (const request of this.#open.values()) this.#send(request);
      this.ping();
    });
    socket.addEventListener('message', (event) => {
      if (!isOver && 'data' in event && event.data instanceof ArrayBuffer)
        this.#receive(new Uint8Array(event.data));
    });
    socket.addEventListener('error', (event) => {
      // The package ws reports "Unexpected server response: 401".
      if (!isOver) this.#status = /response: (\d+)/.exec(String(Reflect.get(event, 'message')))?.[1];
      lost();
    });
    socket.addEventListener('close', (event) => {
      if (Reflect.get(event, 'code') === earlierEpochCode) this.#metEarlierEpoch = true;
      lost();
    });
  }

  #connectLater(): void {
    this.#losses++;
    const delayMs = Math.min(againMs * 2 ** this.#attempts++, againMsMax);
    const connect = () => {
      try {
        this.#connect();
      } catch {
        this.#connectLater();
      }
    };
    // Add jitter, so that the clients of a restarted node do not all reconnect at once.
    this.#timer = setTimeout(connect, delayMs * (0.5 + Math.random() / 2));
  }

  #learnEpoch(epoch: number): void {
    if (epoch !== (this.#epoch ?? epoch)) queueMicrotask(() => this.onEpoch?.(epoch));
    this.#epoch = epoch;
  }

  #receive(bytes: Uint8Array<ArrayBuffer>): void {
    let message: ServerMessage;
    try {
      message = decodeMessage<ServerMessage>(bytes);
    } catch {
      return this.#drop();
    }
    if (message[1] === 'epoch') return this.#learnEpoch(message[2]);
    if (message[1] === 'value' && (message[0] !== 0 || message[2] === true)) {
      this.#silentPings = 0;
      this.#epoch ??= 0;
    }
    if (message[0] === 0) {
      if (message[1] === 'value' && message[2] === true)
        for (const [number, lagMs] of message[3] ?? []) this.#open.get(number)?.confirmed?.(lagMs);
      this.#attempts = 0;
      this.#silentPingsMax = silentPingsMin;
    }
    const request = this.#open.get(message[0]);
    if (request === undefined) return;
    if (message[1] === 'value') return request.received(message[2], bytes);
    const [, , code, text, isEffectUnknown, retryable] = message;
    // The error is about the last attempt. An earlier one, whose answer was lost, may still take effect.
    const effect = isEffectUnknown || (request.isCall && request.sent > 1) ? 'unknown' : 'none';
    request.failed(
      new SynodError({ code, message: text, effect, retryable: retryable && effect === 'none' }),
    );
  }
}

function failAsClosed({ failed, sent, isCall }: OpenRequest): void {
  const effect = isCall && sent > 0 ? 'unknown' : 'none';
  failed(new SynodError({ code: 'CLOSED', message: 'the connection is closed', effect }));
}
