/** A client: connects to one server, and connects again whenever the connection ends. */
import { platform } from '#client-platform';
import { InvalidArgumentError, SynodError } from '@synod/core';
import { type Deferred, deferred, describeThrown, emitWarning } from '@synod/core/toolkit';
import type { Exchange } from '../calls/exchange.js';
import { definiteFailure, ExchangeError, indefiniteFailure } from '../calls/exchange-error.js';
import type { Failure } from '../calls/exchange-items.js';
import type { CallClient, CallPort } from '../calls/exchange-link.js';
import { printable } from '../calls/printable.js';
import { startHeartbeat } from '../heartbeat.js';
import { BatchLink } from '../link/batch-link.js';
import { type DrainOptions, drain, parseDrainMs } from '../link/graceful-close.js';
import { closeCode, readWelcome, writeHello } from '../link/link-handshake.js';
import { type ClientSettings, parseClientOptions, type WebSocketClientOptions } from './client-options.js';
import type { ClientSocket } from './client-socket.js';

/** A client of a `createWebSocketServer`. Pass it to `typedCalls` to make and answer calls. */
export interface WebSocketClient extends CallClient {
  /** The id that the server has given this client; `undefined` while it is not connected. */
  readonly id: string | undefined;
  /**
   * Connects, and resolves once the server has accepted the client. While the server cannot be reached, the client keeps
   * trying. Calls need not wait for this promise: they wait for a connection until their deadline.
   *
   * @throws SynodError with the code `REFUSED` if the server refuses the client, `NOT_CONNECTED` if the attempt fails and
   * `reconnect` is `false`, or `CLOSED`. After the first two, `start` may be called again.
   */
  start(): Promise<void>;
  /** Waits for open calls, and closes the connection for good. */
  close(options?: DrainOptions): Promise<void>;
}

/**
 * Creates a client, for Node.js or a browser. It does not connect before `start`.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 *
 * @example
 * ```ts
 * import { createWebSocketClient, typedCalls } from '@synod/transport-ws/client';
 *
 * declare const methods: { greet(name: string): string }; // the server's methods, usually from `import type`
 *
 * const client = createWebSocketClient({ url: 'wss://example.com/calls', credentials: 'a token' });
 * const call = typedCalls<typeof methods>(client);
 * await client.start();
 * await call('greet', 'Ada');
 * ```
 */
export function createWebSocketClient(options: WebSocketClientOptions): WebSocketClient {
  return new Client(parseClientOptions(options));
}

/** The backoff starts anew only after a connection that has lasted this long. */
const stableMs = 5000;
/** Without `onEvent`, this many failures in a row cause a warning. */
const silentFailuresMax = 5;

class Client implements WebSocketClient {
  id: string | undefined;
  readonly '~calls': CallPort<'client'>;
  readonly #settings: ClientSettings;
  /** The link of the connection that is up. */
  #link: BatchLink | undefined;
  /** The link of the next connection, on which calls wait. */
  #nextLink: BatchLink;
  /** The result of `start`; `undefined` unless the client is running. */
  #started: Deferred<void> | undefined;
  /** Why the client has stopped. */
  #failure: Failure | undefined;
  /** Ends the connection, the attempt, or the wait for the next attempt. */
  #cancel: ((reason: string) => void) | undefined;
  #closing: Promise<void> | undefined;
  #failures = 0;

  constructor(settings: ClientSettings) {
    this.#settings = settings;
    this.#nextLink = this.#newLink();
    this['~calls'] = { role: 'client', settings, exchangeWith: (_, method) => this.#exchangeFor(method) };
  }

  async start(): Promise<void> {
    if (this.#closing !== undefined) throw new InvalidArgumentError('the client is closed: create another one');
    if (this.#started === undefined) {
      this.#started = deferred();
      this.#failure = undefined;
      this.#connect();
    }
    await this.#started.promise;
  }

  async close(options: DrainOptions = {}): Promise<void> {
    const drainMs = parseDrainMs(options);
    this.#closing ??= this.#shutDown(drainMs);
    await this.#closing;
  }

  async #shutDown(drainMs: number): Promise<void> {
    const reason = 'the client was closed';
    this.#stop(definiteFailure('CLOSED', reason));
    if (this.#link !== undefined) await drain(this.#link.exchange, drainMs);
    this.#cancel?.(reason);
  }

  #newLink(): BatchLink {
    return new BatchLink('server', undefined, this.#settings, platform);
  }

  #exchangeFor(method: string): Exchange {
    if (this.#failure !== undefined) throw new ExchangeError('server', method, this.#failure);
    const exchange = this.#link?.exchange;
    return exchange === undefined || exchange.isPeerDraining ? this.#nextLink.exchange : exchange;
  }

  /** Makes one attempt, and runs the connection that results from it. */
  #connect(): void {
    const { url, limits, clock, callbacks, credentials } = this.#settings;
    let socket: ClientSocket | undefined;
    let messages = 0;
    let upMs = Number.POSITIVE_INFINITY;
    let isEnded = false;
    const end = (reason: string, code?: number): void => {
      if (isEnded) return;
      isEnded = true;
      stopTimer();
      socket?.close(closeCode.closing);
      if (clock.now() - upMs > stableMs) this.#settings.backoff?.reset();
      this.#onEnded(printable(reason) || `the connection to ${new URL(url).host} failed`, code);
    };
    let stopTimer = clock.after(limits.handshakeTimeoutMs, () => end('the handshake timed out'));
    const onMessage = (message: Uint8Array): void => {
      if (isEnded || socket === undefined) return;
      try {
        if (messages++ > 0) return this.#link?.receive(message);
        const welcome = readWelcome(message);
        stopTimer();
        stopTimer = startHeartbeat(clock, welcome.heartbeatMs, welcome.heartbeatMs, {
          bytesReceived: () => messages,
          // The socket answers the server's pings by itself.
          beat() {},
          onSilence: () => end('the server is silent'),
        }).stop;
        upMs = clock.now();
        this.#nextLink.open(socket, welcome.limits);
        this.#onUp(welcome.id);
      } catch (error) {
        end(describeThrown(error));
      }
    };
    this.#cancel = end;
    const dial = (hello: Uint8Array): void => {
      const onOpen = () => socket?.send(hello, () => {});
      if (!isEnded) socket = platform.dial(url, { onOpen, onMessage, onClose: end }, limits.messageBytesMax);
    };
    credentials()
      .then((text) => dial(writeHello({ limits, credentials: text })))
      .catch((error: unknown) => {
        callbacks.guard.report('credentials', error);
        end(describeThrown(error));
      });
  }

  #onUp(id: string): void {
    this.id = id;
    this.#link = this.#nextLink;
    this.#nextLink = this.#newLink();
    this.#failures = 0;
    this.#started?.resolve();
    this.#settings.callbacks.onEvent({ type: 'up', id });
  }

  #onEnded(reason: string, code: number | undefined): void {
    const { backoff, clock, callbacks, hasListener } = this.#settings;
    const link = this.#link;
    const isClosed = this.#failure !== undefined;
    const isRefused = code === closeCode.refused;
    const delayMs = isClosed || isRefused ? undefined : backoff?.afterFailure();
    this.id = undefined;
    this.#link = undefined;
    // The state is complete before any of the user's code runs, which may call `start` or `close`.
    if (delayMs !== undefined) this.#cancel = clock.after(delayMs, () => this.#connect());
    else if (isRefused) this.#stop({ code: 'REFUSED', message: reason, effect: 'none', retryable: false });
    else if (!isClosed) this.#stop(definiteFailure('NOT_CONNECTED', reason));
    link?.end(indefiniteFailure(isClosed ? 'CLOSED' : 'PEER_LOST', reason));
    if (link !== undefined) callbacks.onEvent({ type: 'down', reason });
    if (isRefused) callbacks.onEvent({ type: 'refused', reason });
    if (delayMs !== undefined) callbacks.onEvent({ type: 'retrying', reason, delayMs });
    if (!hasListener && !isClosed && (isRefused || ++this.#failures === silentFailuresMax))
      emitWarning(`a WebSocket client cannot connect: ${reason}`, { type: 'SynodTransportWarning' });
  }

  /** Fails `start`, the calls that wait for a connection, and later calls. */
  #stop(failure: Failure): void {
    const waiting = this.#nextLink;
    this.#failure = failure;
    this.#nextLink = this.#newLink();
    this.#started?.reject(new SynodError(failure));
    this.#started = undefined;
    waiting.end(failure);
  }
}
