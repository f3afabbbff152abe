/**
 * Connection of a client to a node. If the connection is lost, the client reconnects and resends the pending calls and
 * subscriptions. Each call has an idempotency key, so it is still executed once.
 */

import { compareBytes, type Effect, InvalidArgumentError, SynodError } from '@synod/core';
import { describeValue } from '@synod/core/internal';
import { CallTimeoutError } from '../errors.js';
import { checkInputSize } from '../machine/input-size.js';
import type { CallOptions } from '../machine/machine.js';
import { parseCallOptions } from '../options.js';
import { copyPlain } from '../state/plain-data.js';
import { callTimeoutMsMax, decodeMessage, encodeMessage, type ServerMessage } from './client-messages.js';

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

/** An open call or subscription. */
interface OpenRequest {
  /** The encoded message. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly received: (value: unknown, answer: Uint8Array) => void;
  readonly failed: (error: SynodError) => void;
  /** Number of connections on which the message was sent. */
  sent: number;
}

/** Delay before the first attempt to reconnect, in milliseconds. It doubles with each failure. */
const againMs = 100;
const againMsMax = 5000;
/** Interval between pings that check whether the connection still works, in milliseconds. */
const pingMs = 2000;
/**
 * Number of ping intervals without a response after which the client tries the next address (initial value).
 */
const silentPingsMin = 3;
const silentPingsMax = 30;

/** The connection. */
export class ClientConnection {
  readonly #urls: readonly string[];
  readonly #createSocket: (url: string) => ClientSocket;
  /**
   * Random string that distinguishes the calls of this client from those of all others. It is not a UUID, because
   * browsers offer `randomUUID` only in secure contexts.
   */
  readonly #token = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(15))));
  readonly #open = new Map<number, OpenRequest>();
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
  #isClosed = false;

  /**
   * @param urls - Addresses of one or more nodes. After a failure the next one is tried.
   * @param createSocket - Opens a WebSocket.
   */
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
    this.#pings = setInterval(() => this.#ping(), pingMs);
  }

  /** Calls a command. */
  async call(command: string, given: unknown, options: CallOptions = {}): Promise<unknown> {
    const { timeoutMs, signal } = parseCallOptions(options, callTimeoutMsMax);
    // Validate the input before sending it. The node would respond to invalid input by closing the connection, and
    // would do so again at every retry.
    const input = copyPlain(given, `the input of ${command}`);
    checkInputSize(command, input);
    const aborted = (effect: Effect) =>
      new SynodError({ code: 'ABORTED', message: `${command} was aborted by its caller`, effect });
    if (signal?.aborted === true) throw aborted('none');
    const number = ++this.#last;
    const key = options.key ?? `${this.#token}/${number}`;
    const bytes = encodeMessage([number, 'call', command, input, key, timeoutMs]);
    return await new Promise((resolve, reject) => {
      const end = (errorOf: (effect: Effect) => SynodError) => {
        const request = this.#open.get(number);
        if (request === undefined) return;
        this.#end(number);
        request.failed(errorOf(request.sent > 0 ? 'unknown' : 'none'));
      };
      const abort = () => end(aborted);
      signal?.addEventListener('abort', abort);
      const timer = setTimeout(
        () =>
          end(
            (effect) =>
              new CallTimeoutError(
                `${command} was not answered within ${timeoutMs} ms${this.#hint()}`,
                effect,
              ),
          ),
        timeoutMs,
      );
      const settled = () => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', abort);
        this.#open.delete(number);
      };
      this.#request(number, {
        bytes,
        received: (value) => {
          settled();
          resolve(value);
        },
        failed: (error) => {
          settled();
          reject(error);
        },
        sent: 0,
      });
    });
  }

  /** Watches a view. */
  async *watch(view: string, signal?: AbortSignal): AsyncGenerator<unknown, undefined> {
    const number = ++this.#last;
    let wake: () => void = () => undefined;
    let newest: { readonly value: unknown } | undefined;
    let last: Uint8Array = new Uint8Array();
    let failure: SynodError | undefined;
    const end = () => wake();
    this.#request(number, {
      bytes: encodeMessage([number, 'watch', view]),
      received: (value, answer) => {
        // Skip duplicates: after a reconnect, the node sends the newest value again.
        if (compareBytes(answer, last) === 0) return;
        last = answer;
        newest = { value };
        wake();
      },
      failed: (error) => {
        failure = error;
        wake();
      },
      sent: 0,
    });
    signal?.addEventListener('abort', end);
    try {
      while (signal?.aborted !== true && !this.#isClosed) {
        if (failure !== undefined) throw failure;
        if (newest === undefined) {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
          continue;
        }
        const { value } = newest;
        newest = undefined;
        yield value;
      }
    } finally {
      signal?.removeEventListener('abort', end);
      this.#end(number);
    }
  }

  /** Closes the connection. Open calls fail, and subscriptions end. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#timer);
    clearInterval(this.#pings);
    this.#drop();
    for (const { failed, sent } of [...this.#open.values()])
      failed(
        new SynodError({
          code: 'CLOSED',
          message: 'the connection was closed',
          effect: sent > 0 ? 'unknown' : 'none',
        }),
      );
  }

  #request(number: number, request: OpenRequest): void {
    if (this.#isClosed)
      return request.failed(new SynodError({ code: 'CLOSED', message: 'the connection is closed' }));
    this.#open.set(number, request);
    this.#send(request);
  }

  #send(request: OpenRequest): void {
    if (this.#socket === undefined) return;
    request.sent++;
    this.#socket.send(request.bytes);
  }

  /** Browsers do not tell why a connection failed, so this names the usual reasons. */
  #hint(): string {
    return this.#socket === undefined
      ? ': no node is connected. Check the address, serve.origins and serve.authorize'
      : '';
  }

  /** Gives up a connection, or an attempt to connect, if the node is silent or has no leader. */
  #ping(): void {
    if (++this.#silentPings < this.#silentPingsMax) return this.#socket?.send(encodeMessage([0, 'ping']));
    this.#silentPings = 0;
    this.#silentPingsMax = Math.min(2 * this.#silentPingsMax, silentPingsMax);
    this.#drop();
  }

  #end(number: number): void {
    if (this.#open.delete(number)) this.#socket?.send(encodeMessage([number, 'end']));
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
      if (!this.#isClosed) this.#connectLater();
    };
    this.#drop = () => {
      socket.close();
      lost();
    };
    socket.addEventListener('open', () => {
      if (isOver) return;
      this.#socket = socket;
      for (const request of this.#open.values()) this.#send(request);
    });
    socket.addEventListener('message', (event) => {
      if (!isOver && 'data' in event && event.data instanceof ArrayBuffer)
        this.#receive(new Uint8Array(event.data));
    });
    socket.addEventListener('error', lost);
    socket.addEventListener('close', lost);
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

  #receive(bytes: Uint8Array<ArrayBuffer>): void {
    let message: ServerMessage;
    try {
      message = decodeMessage<ServerMessage>(bytes);
    } catch {
      return this.#drop();
    }
    if (message[1] === 'value' && (message[0] !== 0 || message[2] === true)) this.#silentPings = 0;
    if (message[0] === 0) {
      this.#attempts = 0;
      this.#silentPingsMax = silentPingsMin;
    }
    const request = this.#open.get(message[0]);
    if (request === undefined) return;
    if (message[1] === 'value') return request.received(message[2], bytes);
    const [, , code, text, isEffectUnknown, retryable] = message;
    // The error is about the last attempt. An earlier one, whose answer was lost, may still take effect.
    const effect = isEffectUnknown || request.sent > 1 ? 'unknown' : 'none';
    request.failed(
      new SynodError({ code, message: text, effect, retryable: retryable && effect === 'none' }),
    );
  }
}
