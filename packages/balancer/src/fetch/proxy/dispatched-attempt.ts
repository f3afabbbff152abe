/**
 * One attempt of the proxy, sent directly through undici's global dispatcher. `fetch` would decompress the body, add
 * headers of its own, and cost several times as much.
 */
import type { Socket } from 'node:net';
import { onAbort } from '@synod/core/toolkit';
import type { Attempt, AttemptResult, AttemptSettings } from '../attempts/attempt.js';
import { Exchange } from '../attempts/exchange.js';
import { type Dispatcher, globalDispatcher, isDispatcher } from '../attempts/fetch-observer.js';
import { withoutRetries } from '../attempts/repeating.js';
import { sendableText } from '../attempts/watched-body.js';
import type { Choice } from '../balancing/choice.js';
import type { ExchangeEnd } from '../blame/blame.js';
import { BodyBuffer, type BodySource } from '../bodies/body-buffer.js';
import { type Controller, type Observer, observeHandler } from '../dispatcher/observed-handler.js';
import { pathAt } from '../servers/server.js';
import { type AttemptTimers, clientPatienceMs, startTimers } from '../time-limits.js';
import type { Sender } from '../upstream.js';
import { type Answer, type HeaderRecord, isBodiless } from './answer.js';
import type { ForwardedRequest } from './forwarded-request.js';
import type { Trace } from './report.js';

const withoutHttp2 = { allowH2: false };

/** Returns undici's global dispatcher; `undefined` if the runtime has none, or the user's own `fetch` has to be used. */
export function usableDispatcher({ hasCustomFetch }: AttemptSettings): Dispatcher | undefined {
  if (hasCustomFetch) return undefined;
  // Node creates the dispatcher when a class of `fetch` is first used.
  if (globalDispatcher() === undefined) new Headers();
  const dispatcher = globalDispatcher();
  return isDispatcher(dispatcher) ? dispatcher : undefined;
}

/** Returns the sender of a request's attempts. */
export function dispatchSender(
  request: ForwardedRequest,
  settings: AttemptSettings,
  dispatcher: Dispatcher,
  trace: Trace,
): Sender<Answer> {
  return {
    start: (choice) => trace.attempted(new DispatchedAttempt(request, choice, settings, dispatcher)),
    body: () => (request.upload === undefined ? 'kept' : 'unread'),
    discard: ({ body }) => body.cancel(),
  };
}

/** Is both the handler of its request and the observer of that handler. */
class DispatchedAttempt implements Attempt<Answer>, Observer, BodySource {
  readonly result: Promise<AttemptResult<Answer>>;
  readonly exchange: Exchange;
  readonly #request: ForwardedRequest;
  #body: BodyBuffer;
  readonly #awaitsFirstByte: boolean;
  readonly #timers: AttemptTimers | undefined;
  readonly #stopListening: () => void;
  /** Resolves `result`; `undefined` once that is done. */
  #settle: ((result: AttemptResult<Answer>) => void) | undefined;
  #answer: Answer | undefined;
  #controller: Controller | undefined;
  /** The connection, once it carries a WebSocket. */
  #socket: Socket | undefined;
  #hasStarted = false;
  #isOver = false;

  constructor(request: ForwardedRequest, choice: Choice, settings: AttemptSettings, dispatcher: Dispatcher) {
    const { method, path, headers, body, upload, signal } = request;
    const { endpoint } = choice.pick;
    const { attemptTimeoutMs, firstByteTimeoutMs, idleTimeoutMs } = settings;
    const options = {
      origin: endpoint.origin,
      path: pathAt(endpoint, path),
      method,
      headers,
      body,
      upgrade: request.isHandshake ? 'websocket' : undefined,
      // A redirect is for the client, even if the global dispatcher has an `interceptors.redirect()`.
      maxRedirections: 0,
      // Also for a read, because a retry could complete a broken body with a part of another one.
      retryOptions: withoutRetries.retryOptions,
      // The user's limits replace those of undici, which are five minutes.
      headersTimeout: (attemptTimeoutMs ?? firstByteTimeoutMs) === undefined ? undefined : 0,
      bodyTimeout: idleTimeoutMs === undefined ? undefined : 0,
    };
    const awaitsFirstByte = firstByteTimeoutMs !== undefined;
    this.result = new Promise((resolve) => {
      this.#settle = resolve;
    });
    this.#request = request;
    this.#awaitsFirstByte = awaitsFirstByte;
    this.exchange = new Exchange(request, choice, settings, {
      signal,
      upload,
      patienceMs: clientPatienceMs(settings),
      forwarded: request,
      awaitsFirstByte,
      abort: (error) => this.#giveUp('cut', error),
    });
    this.#body = new BodyBuffer(this, idleTimeoutMs);
    this.#timers = startTimers(settings, upload, (error) => this.#giveUp('failure', error));
    this.#stopListening = onAbort(signal, () => this.#body.cancel(signal.reason));
    if (signal.aborted) this.cancel(signal.reason);
    else this.#send(options, dispatcher);
  }

  cancel(reason?: unknown): void {
    this.#giveUp('cancelled', reason);
  }

  stalled(error: DOMException): void {
    this.#giveUp('stalled', error);
  }

  resume(): void {
    this.#controller?.resume();
  }

  starting(): void {
    // The connection became ready too late. The request may have been retried on another server meanwhile.
    if (this.#isOver) throw givenUp();
    this.#hasStarted = true;
    this.exchange.starting();
  }

  statusReceived(status: number): void {
    this.#hasStarted = true;
    this.exchange.statusReceived(status);
  }

  upgraded(): void {
    this.exchange.upgraded();
  }

  onRequestStart(controller: Controller): void {
    this.#controller = controller;
  }

  onResponseStart(_: Controller, status: number, headers: HeaderRecord, statusText = ''): void {
    if (status < 200) {
      if (!this.#isOver) this.#request.client.inform?.(status, headers);
      return;
    }
    this.#timers?.statusReceived();
    this.#answer = { status, statusText: sendableText(statusText), headers, body: this.#body };
    // A dispatcher may wait for the body that the `Content-Length` of a 304 announces.
    if (isBodiless(this.#request.method, status)) this.ended('success');
    else if (!this.#awaitsFirstByte || this.exchange.hasFailingStatus) this.#begin();
  }

  onRequestUpgrade(_: Controller, status: number, headers: HeaderRecord, socket: Socket): void {
    socket.on('error', (error) => this.#giveUp('failure', error));
    if (this.#isOver) return void socket.destroy();
    this.#socket = socket.once('end', () => this.ended('success')).once('close', () => this.cancel());
    // A quiet WebSocket is normal, so `idleTimeoutMs` does not apply.
    this.#body = new BodyBuffer(this, undefined);
    this.#answer = { status, statusText: '', headers, body: this.#body, socket };
    this.#begin();
  }

  onResponseData(controller: Controller, chunk: Uint8Array): void {
    if (chunk.length > 0) this.#begin();
    if (this.#body.push(chunk)) return;
    this.exchange.waitsForReader();
    controller.pause();
  }

  ended(end: ExchangeEnd, error?: unknown): void {
    if (end === 'success') this.#begin();
    this.exchange.ended(end, error);
    if (end !== 'success') return;
    this.#finish();
    this.#body.end();
  }

  onResponseError(_: Controller | undefined, error: unknown): void {
    if (this.#isOver) return;
    this.#finish();
    this.#body.fail(error);
    this.#settle?.({ type: 'error', exchange: this.exchange, error, wasNeverSent: !this.#hasStarted });
    this.#settle = undefined;
  }

  #send(options: object, dispatcher: Dispatcher): void {
    // See `FetchObserver` for why HTTP/1.1 is used, and why a mock keeps the host name.
    const isMock = Reflect.get(dispatcher, 'isMockActive');
    const dispatch = (each: object, handler: object) =>
      dispatcher.dispatch(isMock ? each : Object.assign(each, withoutHttp2), handler);
    const send = () => {
      if (this.#isOver) return;
      try {
        if (!isMock) this.exchange.route(options, dispatcher);
        dispatch(options, observeHandler(this, this));
      } catch (error) {
        this.#giveUp('localFailure', error);
      }
    };
    const learning = isMock ? undefined : this.exchange.learnAddresses(dispatcher, dispatch);
    if (learning === undefined) send();
    else void learning.then(send);
  }

  /** Hands the answer to the retry loop. */
  #begin(): void {
    if (this.#settle === undefined || this.#answer === undefined) return;
    this.#timers?.stop();
    this.exchange.answered();
    const { hasFailingStatus: failed, latencyMs = 0 } = this.exchange;
    this.#settle({ type: 'response', exchange: this.exchange, response: this.#answer, failed, latencyMs });
    this.#settle = undefined;
  }

  #giveUp(end: ExchangeEnd, error: unknown): void {
    if (this.#isOver) return;
    this.exchange.ended(end, error);
    this.onResponseError(undefined, error);
    if (this.#socket === undefined) this.#controller?.abort(givenUp());
    else this.#socket.destroy();
  }

  #finish(): void {
    this.#isOver = true;
    this.#timers?.stop();
    this.#stopListening();
  }
}

function givenUp(): Error {
  return new DOMException('the attempt was given up', 'AbortError');
}
