/**
 * The call lifecycle for both gRPC and JSON: requests, the handler, backpressure, deadline and cancellation.
 *
 * A call or connection is "anonymous" if its client has yet to authenticate. A scheduler gives calls a time budget in
 * each turn of the event loop, so large messages are decoded and encoded in short steps that can span several turns.
 */
import type { Socket } from 'node:net';
import type { Steps } from '@synod/core';
import {
  ByteQueue,
  type Call,
  type Method,
  type MethodName,
  RpcError,
  rpcErrorOf,
  type Sink,
  type Streaming,
  type StreamListener,
  status,
  type Unary,
} from '@synod/etcd-client/internal/wire';
import { type AnonymousConnections, anonymousScheduler, systemScheduler } from '@synod/node/internal';
import { inSlices } from '../slices.js';
import { type BufferBudget, freeBytes, type Holder, tooManyResponses } from './buffer-budget.js';
import { Pieces, stepWeight, weightOf } from './large-messages.js';
import { isPromiseLike } from './promise-like.js';

/** A method and its implementation. */
export interface Route extends Method {
  readonly handler: Unary<object, object> | Streaming<object, object>;
}

/** The part of a readable stream that a call uses. */
interface Input {
  on(event: 'data' | 'end', listener: (chunk: Buffer) => void): unknown;
}

/** The part of a writable stream that a call uses. */
interface Output {
  readonly writableLength: number;
  on(event: 'drain', listener: () => void): unknown;
  write(body: Buffer | string, onWritten?: () => void): boolean;
  destroy(error: Error): void;
}

/** Measurements of a call. */
export interface CallFigures extends Pick<Call, 'address' | 'timeoutMs' | 'requestBytes'> {
  /** When the call began, by `performance.now()`. */
  readonly startMs: number;
  /** Size of the latest response message. */
  readonly responseBytes: number;
}

/** Observes the calls of a server. The listeners must not keep a reference to `call`, because its fields change. */
export interface CallListeners {
  /**
   * Called at the end of each gRPC or JSON call with its status code and error text. The code is 1 if the client has
   * canceled the call or disconnected.
   */
  readonly onCall?:
    | ((method: MethodName, code: number, message: string | undefined, call: CallFigures) => void)
    | undefined;
  /** Called for each message that a streaming call sends. */
  readonly onStreamed?: ((method: MethodName, call: CallFigures) => void) | undefined;
}

/** The parts of a call that identify the caller: its metadata, and the common name of its TLS certificate. */
export type Credentials = Pick<Call, 'metadata' | 'commonName'>;

/** Tracks which connections are anonymous. A connection that has authenticated once stays authenticated. */
export interface Callers {
  readonly anonymous: AnonymousConnections;
  /** Tries to authenticate a call on an anonymous connection. Resolves with the error if authentication fails. */
  identify(socket: Socket, credentials: Credentials): Promise<RpcError | undefined>;
}

/** The memory that calls may use. */
interface CallBudgets {
  readonly messageBytesMax: number;
  readonly requests: BufferBudget;
  readonly responses: BufferBudget;
}

/** What the calls of a server share. */
export interface CallHost extends CallListeners, CallBudgets {
  /** The separate budgets for anonymous calls. */
  readonly anonymous: CallBudgets;
  /** Why authentication failed, for an anonymous call. The call gets this error if, for example, it is too large. */
  readonly refusal?: RpcError;
  /** Returns {@link Call.isUntrusted} for the calls of a connection. */
  readonly isUntrusted?: ((socket: Socket) => boolean) | undefined;
  /** The streaming calls in progress. */
  readonly streams: Set<ServerCall>;
  readonly traffic: { receivedBytes: number; sentBytes: number };
  isDraining: boolean;
}

/** Returns `host`, or a copy with the anonymous budgets if {@link Callers.identify} has returned a `refusal`. */
export function hostFor(host: CallHost, refusal: RpcError | undefined): CallHost {
  return refusal === undefined ? host : { refusal, ...host, ...host.anonymous };
}

/** The error with which streaming calls end when the server stops. Clients then resume the calls on another node. */
export const serverStopped = new RpcError(status.unavailable, 'etcdserver: server stopped');
const canceled = new RpcError(status.canceled, 'context canceled');
const deadlineExceeded = new RpcError(status.deadlineExceeded, 'context deadline exceeded');
const tooManyRequests = new RpcError(status.resourceExhausted, 'etcdserver: too many requests');

/**
 * Limit on the queued request bytes of one stream. A stream may exceed this limit by the maximum size of one message.
 */
const backlogBytesMax = 16 * 1024 * 1024;
/** Time limit of an anonymous call, and the estimated memory of its handler. */
const anonymousCall = { ms: 30_000, bytes: 8 * 1024 };
/** A message up to this size (estimated, for a response) can be decoded or encoded even if the turn's time is up. */
const smallBytes = 32 * 1024;
const timeoutUnitsMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** One call. Subclasses supply the framing and the encoding. */
export abstract class ServerCall implements Call, Sink<object>, Holder {
  requestBytes = 0;
  responseBytes = 0;
  /** Estimated memory of the latest decoded request. With many tiny fields, it can be 100 times the encoded size. */
  protected decodedBytes = 0;
  readonly startMs = performance.now();
  protected readonly host: CallHost;
  protected readonly route: Route;
  readonly #input = new ByteQueue();
  readonly #output: Output;
  /** `ended`: the client has sent everything. `done`: everything has been passed to the handler. */
  #inputState: 'open' | 'ended' | 'done' = 'open';
  #listener: StreamListener<object> | undefined;
  #isHandling = false;
  /** Set while the requests of a stream wait for a later turn of the event loop. */
  #resume: (() => void) | undefined;
  #isFull = false;
  /** Responses that wait to be encoded. The first one is being encoded in steps. */
  readonly #unencoded: object[] = [];
  /** Whether to end the call once all responses in `#unencoded` have been sent. */
  #isEnding = false;
  #isEnded = false;
  #error: RpcError | undefined;
  #controller: AbortController | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #anonymousTimer: NodeJS.Timeout | undefined;

  constructor(host: CallHost, route: Route, output: Output) {
    this.host = host;
    this.route = route;
    this.#output = output;
  }

  abstract metadata(name: string): string | undefined;
  abstract readonly address: string | undefined;
  abstract get commonName(): string | undefined;
  /** Returns the length of the first message with its framing, or 0 if it is incomplete. */
  protected abstract frameLength(bytes: Buffer): number;
  /** Decodes a message and sets `requestBytes`. Either this method or `frameLength` sets `decodedBytes`. */
  protected abstract decode(frame: Buffer): object;
  /** Decodes the bytes that remain after the last complete message; `undefined` if they contain no request. */
  protected abstract decodeRest(rest: Buffer): object | undefined;
  protected abstract encode(response: object): Buffer | string;
  protected abstract encodeInSteps(response: object, pieces: Pieces): Steps<void>;
  /** Sends the headers of a stream, unless they have been sent. */
  protected abstract sendHeaders(): void;
  /** Completes the response: with an error, with the message of a unary call, or with neither. */
  protected abstract finish(error: RpcError | undefined, body?: Buffer | string): void;
  /** Whether the client is gone. This can become true before the `close` event is emitted. */
  protected abstract get isDisconnected(): boolean;

  get timeoutMs(): number | undefined {
    const header = this.metadata('grpc-timeout');
    if (header === undefined) return undefined;
    const ms = Number(header.slice(0, -1)) * (timeoutUnitsMs[header.slice(-1)] ?? Number.NaN);
    return ms >= 0 ? Math.min(Math.ceil(ms), 2 ** 31 - 1) : undefined;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#error !== undefined) this.#controller.abort(this.#error);
    this.#startDeadline();
    return this.#controller.signal;
  }

  /** Reads the requests and runs the handler. The owner calls {@link ServerCall.closed} when the response is closed. */
  start(input: Input): void {
    input.on('data', (chunk: Buffer) => {
      if (this.#inputState !== 'open') return;
      this.host.traffic.receivedBytes += chunk.length;
      this.#input.append(chunk);
      this.#process();
    });
    input.on('end', () => {
      if (this.#inputState !== 'open') return;
      this.#inputState = 'ended';
      this.#process();
    });
    // Anonymous calls get a time limit, except health watches, which clients keep open without logging in.
    if (this.host.refusal !== undefined && (this.route.group !== 'Health' || this.route.kind === 'unary'))
      this.#anonymousTimer = setTimeout(() => this.#expire(), anonymousCall.ms);
    if (this.route.kind !== 'unary') this.#guarded(() => this.#startStream());
  }

  write(response: object): boolean {
    if (this.#isEnded || this.#isEnding || this.isDisconnected) return false;
    if (this.#unencoded.length === 0 && this.#isShort(response)) {
      const body = this.encode(response);
      if (!this.#send([body], body.length)) this.#isFull = true;
      return !this.#isFull;
    }
    this.#isFull = true;
    if (this.#unencoded.push(response) === 1)
      this.#sendUnencoded().catch((error) => this.end(rpcErrorOf(error)));
    return false;
  }

  end(error?: RpcError, body?: Buffer | string): void {
    this.#isEnding = error === undefined && this.#unencoded.length > 0;
    if (this.#isEnded || this.#isEnding) return;
    this.#isEnded = true;
    this.#error = this.isDisconnected ? canceled : error;
    this.#endInput();
    // A running handler still holds its request after the client cancels the call, so that memory cannot be released
    // yet.
    if (!this.#isHandling) this.host.requests.release(this);
    clearTimeout(this.#deadline);
    clearTimeout(this.#anonymousTimer);
    if (!this.isDisconnected) this.finish(error, body);
    this.host.onCall?.(this.route, this.#error?.code ?? status.ok, this.#error?.message, this);
    if (this.#error !== undefined) this.#controller?.abort(this.#error);
    if (this.route.kind === 'unary') return;
    this.host.streams.delete(this);
    if (this.#resume !== undefined) anonymousScheduler.cancel(this.#resume);
    // Deferred, because the handler may be in the middle of `write`, or may not have returned its listener yet.
    queueMicrotask(() => this.#guarded(() => this.#listener?.onClose?.()));
  }

  reset(): void {
    this.#output.destroy(tooManyResponses);
  }

  /** Cancels the call if it is in progress, and releases its memory. */
  closed(): void {
    this.end(canceled);
    this.host.responses.release(this);
  }

  /** Like {@link ServerCall.decode}, but yields afterwards, so that the handler can run in a later turn. */
  protected *decodeInSteps(frame: Buffer): Steps<object> {
    const request = this.decode(frame);
    this.holdRequests(this.decodedBytes);
    yield;
    return request;
  }

  /** Refuses a message that is larger than allowed. */
  protected checkSize(bytes: number, bytesMax = this.host.messageBytesMax): void {
    if (bytes > bytesMax)
      throw (
        this.host.refusal ??
        new RpcError(
          status.resourceExhausted,
          `grpc: received message larger than max (${bytes} vs. ${bytesMax})`,
        )
      );
  }

  protected holdRequests(bytes: number): void {
    if (!this.host.requests.hold(this, bytes)) throw tooManyRequests;
  }

  /** Ends an anonymous call at its time limit. A unary call whose handler is running, such as a login, may finish. */
  #expire(): void {
    if (this.#isHandling && this.route.kind === 'unary') return;
    systemScheduler.later(() => this.end(this.host.refusal));
  }

  #startStream(): void {
    if (this.host.isDraining) throw serverStopped;
    this.host.streams.add(this);
    this.#startDeadline();
    this.#output.on('drain', () => this.#drained());
    this.#listener = (this.route.handler as Streaming<object, object>)(this, this);
  }

  #drained(): void {
    if (this.#isEnded || this.#unencoded.length > 0) return;
    this.#isFull = false;
    // Deliver waiting requests before calling `onDrain`. Otherwise a handler that always refills the sink would never
    // receive those requests.
    this.#process();
    if (!this.#isFull && !this.#isEnded) this.#guarded(() => this.#listener?.onDrain?.());
  }

  /** Returns whether a response may be encoded at once. */
  #isShort(response: object): boolean {
    const weight = weightOf(this.route.response, response, stepWeight);
    return weight <= smallBytes || (weight <= stepWeight && systemScheduler.hasTime());
  }

  async #sendUnencoded(): Promise<void> {
    let hasRoom = false;
    for (let next = this.#unencoded[0]; next !== undefined; next = this.#unencoded[0]) {
      const pieces = new Pieces();
      await inSlices(systemScheduler, this.#encodeHeld(next, pieces), { builds: 'response' });
      if (this.#isEnded || this.isDisconnected) return;
      hasRoom = this.#send(pieces.list, pieces.bytes);
      this.#unencoded.shift();
    }
    if (this.#isEnding) this.end();
    else if (hasRoom) this.#drained();
  }

  /** Encodes a response and counts it towards the memory budget. Stops early if the call ends. */
  *#encodeHeld(response: object, pieces: Pieces): Steps<void> {
    // Estimate the memory of the response's lists, which are kept until encoding ends. An element takes about 32 bytes,
    // but `weightOf` counts 1024 for it, hence the division by 32.
    const listBytes = this.route.kind === 'unary' ? weightOf(this.route.response, response, 0) / 32 : 0;
    for (const _ of this.encodeInSteps(response, pieces)) {
      if (this.#isEnded) return;
      const bytes = this.#output.writableLength + Math.max(listBytes, pieces.bytes);
      if (!this.host.responses.hold(this, bytes)) throw tooManyResponses;
      yield;
    }
  }

  /** Sends the pieces of one message. Returns whether the output has room for more. */
  #send(pieces: readonly (Buffer | string)[], length: number): boolean {
    const bytes = this.#output.writableLength + length;
    if (!this.host.responses.hold(this, bytes)) {
      this.end(tooManyResponses);
      return false;
    }
    this.sendHeaders();
    this.host.traffic.sentBytes += length;
    this.responseBytes = length;
    if (this.route.kind !== 'unary') this.host.onStreamed?.(this.route, this);
    const onWritten = bytes <= freeBytes ? undefined : () => this.#updateUnread();
    let hasRoom = true;
    for (const piece of pieces) hasRoom = this.#output.write(piece, onWritten);
    return hasRoom;
  }

  /**
   * Starts the deadline timer. Only calls that can wait indefinitely need the timer: streaming calls, and calls that
   * use `signal`.
   */
  #startDeadline(): void {
    if (this.#deadline !== undefined || this.#isEnded) return;
    const { timeoutMs } = this;
    if (timeoutMs !== undefined)
      this.#deadline = setTimeout(() => systemScheduler.later(() => this.end(deadlineExceeded)), timeoutMs);
  }

  /** Passes complete requests to the handler for as long as it is ready for them. */
  #process(): void {
    try {
      while (this.#inputState !== 'done' && !this.#isHandling && !this.#isFull && !this.isDisconnected) {
        if (this.route.kind === 'bidirectional' && this.#awaitsTurn()) break;
        const length = this.frameLength(this.#input.bytes);
        if (length > smallBytes) void this.#handleLarge(this.#input.take(length));
        else if (length > 0) this.#handle(this.decode(this.#input.take(length)));
        else if (this.#inputState === 'ended') this.#handleEnd();
        else break;
      }
      if (this.#inputState === 'done') return;
      const { refusal, messageBytesMax } = this.host;
      if (this.#input.bytes.length > (refusal ? 0 : backlogBytesMax) + 2 * messageBytesMax)
        throw refusal ?? tooManyRequests;
      this.holdRequests(this.#input.retain() + (this.#isHandling ? this.decodedBytes : 0));
    } catch (error) {
      this.end(rpcErrorOf(error));
    }
  }

  /**
   * Returns whether buffered requests must wait for a later turn because the time budget is used up, and if so
   * schedules `#process`. The input can hold thousands of requests, which would otherwise block the event loop.
   */
  #awaitsTurn(): boolean {
    const scheduler = this.host.refusal === undefined ? systemScheduler : anonymousScheduler;
    if (this.#resume !== undefined) return true;
    if (this.#input.bytes.length === 0 || scheduler.hasTime()) return false;
    this.#resume = () => {
      this.#resume = undefined;
      this.#process();
    };
    scheduler.later(this.#resume);
    return true;
  }

  /** Decodes and handles a request in separate steps, because each can take tens of milliseconds. */
  async #handleLarge(frame: Buffer): Promise<void> {
    this.#isHandling = true;
    this.requestBytes = frame.length;
    this.decodedBytes = Math.max(this.decodedBytes, frame.length);
    try {
      this.holdRequests(this.decodedBytes);
      const request = await inSlices(systemScheduler, this.decodeInSteps(frame));
      // Nothing may be awaited from here on, or the next request of a stream could overtake this one.
      this.#endHandling();
      if (this.#isEnded) return;
      this.#handle(request);
      this.#process();
    } catch (error) {
      this.#endHandling();
      this.end(rpcErrorOf(error));
    }
  }

  #handle(request: object): void {
    if (this.host.refusal !== undefined) this.decodedBytes += anonymousCall.bytes;
    if (this.route.kind !== 'bidirectional') {
      this.#endInput();
      this.holdRequests(this.decodedBytes);
    }
    const result =
      this.#listener === undefined
        ? (this.route.handler as Unary<object, object>)(request, this)
        : this.#listener.onMessage(request);
    if (!isPromiseLike(result)) return this.#handled(result);
    this.#isHandling = true;
    result.then(
      (response: unknown) => {
        this.#endHandling();
        this.#handled(response);
        this.#process();
      },
      (error: unknown) => {
        this.#endHandling();
        this.end(rpcErrorOf(error));
      },
    );
  }

  #endHandling(): void {
    this.#isHandling = false;
    if (this.#isEnded) this.host.requests.release(this);
  }

  #handled(response: unknown): void {
    if (this.#isEnded || this.route.kind === 'bidirectional') return;
    try {
      if (this.#listener !== undefined) return this.#listener.onHalfClose?.();
      if (!this.#isShort(response as object)) {
        this.write(response as object);
        return this.end();
      }
      const body = this.encode(response as object);
      if (!this.host.responses.hold(this, body.length)) throw tooManyResponses;
      this.host.traffic.sentBytes += body.length;
      this.responseBytes = body.length;
      this.end(undefined, body);
    } catch (error) {
      this.end(rpcErrorOf(error));
    }
  }

  #handleEnd(): void {
    const request = this.decodeRest(this.#input.take());
    if (request !== undefined) return this.#handle(request);
    this.#endInput();
    this.host.requests.release(this);
    this.#listener?.onHalfClose?.();
  }

  #endInput(): void {
    this.#inputState = 'done';
    this.#input.take();
  }

  #updateUnread(): void {
    if (!this.isDisconnected) this.host.responses.hold(this, this.#output.writableLength);
  }

  #guarded(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.end(rpcErrorOf(error));
    }
  }
}
