/** Calls to a cluster: the choice of the server, retries that cannot apply a write twice, time limits, and the login. */

import { Balancer, type Endpoint, EndpointHealth, type Pick, RoundRobin } from '@synod/balancer';
import { type Deferred, deferred, describeThrown, invariant, onAbort } from '@synod/core/toolkit';
import { backoffMs, type CallOptions, Scope, waitAtMost } from '../cancellation.js';
import { abortError, EtcdError, isTransient } from '../errors.js';
import type { Channel, ChannelRequest } from '../wire/channel.js';
import type { MessageName, Wire } from '../wire/messages.js';
import { type Decoded, decode, encodeFrame, prefixBytes } from '../wire/protobuf.js';
import { RpcError, status } from '../wire/rpc.js';
import { MessageFactory, type Method, methods } from '../wire/schema.js';
import { failureOf, judge, timeoutOf, type Verdict } from './failures.js';
import { type ClientOptions, type ClientSettings, resolveSettings } from './settings.js';

/** A method, named as its messages are: `Range` has a `RangeRequest` and a `RangeResponse`. */
export type CallName = StemOf<MessageName>;
type StemOf<Name> = Name extends `${infer Stem}Request`
  ? `${Stem}Response` extends MessageName
    ? Stem
    : never
  : never;

/** A message in which every field may be left out. */
export type Sparse<Message> = Message extends Uint8Array | string | number | bigint | boolean | undefined
  ? Message
  : { readonly [Field in keyof Message]?: Sparse<Message[Field]> };

type Request<Name extends CallName> = Sparse<Wire<`${Name}Request` & MessageName>>;
type Response<Name extends CallName> = Decoded<Wire<`${Name}Response` & MessageName>>;

/** How to make a call. */
export interface CallPolicy extends CallOptions {
  /** Whether the request is harmless if it is applied twice, or later than its error is reported. Default false. */
  readonly isRepeatable?: boolean;

  /** Called before each attempt is sent. */
  readonly onAttempt?: () => void;
}

/** The server in use. The pick stays open until the server fails. */
type Route = Pick<Endpoint & { readonly channel: Channel }>;

interface Failure {
  readonly error: RpcError;
  readonly isUnsent: boolean;
}

const methodsByRequest = new Map<string, Method>(methods.map((method) => [method.request.name, method]));

/** The first attempt of a repeatable call gets this share of the time limit. Each timeout doubles it. */
const firstAttempt = { share: 1 / 8, leastMs: 500 };
const unanswered = new RpcError(status.deadlineExceeded, 'no answer');
const cancelled = new RpcError(status.canceled, 'cancelled');
const streamQueueBytesMax = 64 * 1024;
/** How long `close` waits for locks to be released. */
const closeMsMax = 3000;

/** The connection of a client. All calls go to one server until it fails. */
export class Connection {
  readonly settings: ClientSettings;
  readonly #channels: readonly Channel[];
  readonly #balancer: Balancer<Route['endpoint']>;
  readonly #closing = new Scope();
  readonly #cancels = new Set<() => void>();
  readonly #cleanUps = new Set<Promise<unknown>>();
  /** The metadata of calls without a login. */
  readonly #anonymous: ChannelRequest['metadata'];
  #route: Route;
  /** When the first attempt began that the server in use has left unanswered since its last answer. */
  #silentSinceMs: number | undefined;
  /** Undefined while a login is needed. */
  #metadata: ChannelRequest['metadata'] | undefined;
  #login: Promise<void> | undefined;
  #closed: Promise<void> | undefined;
  #isClosed = false;

  /** @param channels - At least one, in the order in which they are tried. */
  constructor(channels: readonly Channel[], options: ClientOptions = {}) {
    this.settings = resolveSettings(options);
    this.#channels = channels;
    const { token } = this.settings;
    // With `hasleader`, a server that is cut off from the majority refuses calls and ends its watches.
    this.#anonymous = {
      hasleader: 'true',
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    };
    this.#metadata = this.settings.user === undefined ? this.#anonymous : undefined;
    const ejection = { consecutiveFailures: 1, intervalMs: 1000, ejectionMs: 2000, ejectionMostMs: 10_000 };
    const endpoints = channels.map((channel, at) => ({ id: String(at), channel }));
    this.#balancer = new Balancer({
      endpoints,
      strategy: new RoundRobin(),
      health: new EndpointHealth({ ejection, trialRequests: undefined }),
    });
    this.#route = this.#pick(endpoints.slice(1).map(({ id }) => id));
  }

  /** Aborted when `close` is called. Calls remain possible while locks are being released. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Makes a call with one response. A request that is not repeatable is sent again only if it has certainly not been
   * applied.
   */
  async call<Name extends CallName>(
    name: Name,
    request: Request<Name>,
    policy: CallPolicy = {},
  ): Promise<Response<Name>> {
    const { signal, timeoutMs = this.settings.timeoutMs, isRepeatable = false } = policy;
    const method = methodOf(name);
    const frame = encodeFrame(method.request, request as object);
    const deadlineMs = performance.now() + timeoutMs;
    let attemptMs = isRepeatable ? Math.max(firstAttempt.leastMs, timeoutMs * firstAttempt.share) : timeoutMs;
    let problem = 'the login has not completed';
    let cause: RpcError | undefined;
    for (let failures = 0; ; ) {
      this.#throwIfEnded(signal, 'none');
      const remainingMs = deadlineMs - performance.now();
      if (remainingMs <= 0)
        throw timeoutOf(
          `${name} failed for ${timeoutMs} ms (${problem})`,
          this.#route.endpoint.channel,
          'none',
          cause,
        );
      const metadata = name === 'Authenticate' ? this.#anonymous : this.#metadata;
      if (metadata === undefined) {
        const failure = await this.#awaitLogin(remainingMs, signal);
        if (failure?.cause instanceof RpcError) [problem, cause] = [failure.message, failure.cause];
        continue;
      }
      const route = this.#route;
      const { channel } = route.endpoint;
      const limitMs = Math.min(attemptMs, remainingMs);
      policy.onAttempt?.();
      const startMs = performance.now();
      const answer = await this.#attempt(channel, { method, frame, metadata }, limitMs, signal);
      const outcome = 'error' in answer ? answer : decodeResponse(name, answer);
      this.#trackSilence(route, outcome, startMs);
      if (!('error' in outcome)) return outcome.response;
      const { error, isUnsent } = outcome;
      const verdict = judge(error, isUnsent);
      const effect = verdict.isDefinite || isRepeatable ? 'none' : 'unknown';
      this.#throwIfEnded(signal, effect);
      const isTimeout = error === unanswered;
      if (isTimeout) attemptMs *= 2;
      // A short time limit says nothing about the server.
      const isCutShort = isTimeout && limitMs < firstAttempt.leastMs;
      if (!isCutShort || failures === 0) [problem, cause] = [`${channel.name}: ${error.message}`, error];
      const canRetry = isCutShort || this.#recover(verdict, route, metadata);
      if (!canRetry || effect === 'unknown') {
        const message = `${name} failed (${problem})`;
        throw isTimeout
          ? timeoutOf(message, channel, effect, cause)
          : failureOf(verdict.code, message, effect, error);
      }
      if (++failures >= this.#channels.length)
        await waitAtMost(Math.min(backoffMs(failures), deadlineMs - performance.now()), signal);
    }
  }

  /**
   * Makes one attempt at a call that only reads and has any number of responses. A slow reader pauses the server. After an
   * error that is `retryable`, the next call goes to another server.
   */
  async *stream<Name extends CallName>(
    name: Name,
    request: Request<Name>,
    signal?: AbortSignal,
  ): AsyncGenerator<Response<Name>> {
    while (this.#metadata === undefined && !signal?.aborted)
      await waitAtMost(Infinity, signal, this.#logIn());
    this.#throwIfEnded(signal, 'none');
    const [method, route, metadata] = [methodOf(name), this.#route, this.#metadata ?? this.#anonymous];
    const { channel } = route.endpoint;
    const inbox = new Inbox();
    const exchange = channel.start(
      { method, frame: encodeFrame(method.request, request as object), metadata },
      inbox,
    );
    const cancel = () => {
      exchange.cancel();
      inbox.onEnd(cancelled);
    };
    const failure = (error: RpcError) => {
      const verdict = judge(error, false);
      const code = this.#recover(verdict, route, metadata) ? 'UNAVAILABLE' : verdict.code;
      return failureOf(code, `${name} failed (${channel.name}: ${error.message})`, 'none', error);
    };
    const stopListening = this.#onCancel(signal, cancel);
    try {
      for (let frames = await inbox.take(); frames.length > 0; frames = await inbox.take()) {
        exchange.resume();
        for (const frame of frames) {
          const outcome = decodeResponse(name, frame);
          if ('error' in outcome) throw failure(outcome.error);
          yield outcome.response;
        }
      }
      this.#throwIfEnded(signal, 'none');
      if (inbox.error !== undefined) throw failure(inbox.error);
    } finally {
      stopListening();
      exchange.cancel();
    }
  }

  /** Makes `close` wait for work that releases something in the store. Returns the same promise. */
  delayClose<Value>(cleanUp: Promise<Value>): Promise<Value> {
    const settled: Promise<unknown> = cleanUp.catch(() => {}).then(() => this.#cleanUps.delete(settled));
    this.#cleanUps.add(settled);
    return cleanUp;
  }

  /** Aborts {@link closing}, waits a limited time for the clean-up that this starts, and cancels all calls. */
  close(): Promise<void> {
    this.#closing.end(new EtcdError('CLOSED', 'the client is closed: connect again'));
    // Deferred, because a listener of a signal can call this before the clean-up that the abort starts is registered.
    this.#closed ??= Promise.resolve().then(async () => {
      await waitAtMost(closeMsMax, undefined, Promise.all(this.#cleanUps));
      this.#isClosed = true;
      for (const cancel of this.#cancels) cancel();
      for (const channel of this.#channels) channel.close();
    });
    return this.#closed;
  }

  #attempt(
    channel: Channel,
    request: ChannelRequest,
    limitMs: number,
    signal?: AbortSignal,
  ): Promise<Buffer | Failure> {
    return new Promise((resolve) => {
      let response: Buffer | undefined;
      const onEnd = (error?: RpcError, isUnsent = false) => {
        clearTimeout(timer);
        stopListening();
        resolve(
          response ?? { error: error ?? new RpcError(status.internal, 'the response is empty'), isUnsent },
        );
      };
      const onFrame = (frame: Buffer) => {
        response = frame;
        return true;
      };
      const exchange = channel.start(request, { onFrame, onEnd });
      const giveUp = (error = cancelled) => {
        onEnd(error, exchange.isUnsent);
        exchange.cancel();
      };
      const timer = setTimeout(giveUp, Math.ceil(limitMs), unanswered);
      const stopListening = this.#onCancel(signal, giveUp);
    });
  }

  /** Calls a function when a signal is aborted or the connection is closed. Returns a function that stops this. */
  #onCancel(signal: AbortSignal | undefined, cancel: () => void): () => void {
    const stopListening = onAbort(signal, cancel);
    this.#cancels.add(cancel);
    return () => {
      stopListening();
      this.#cancels.delete(cancel);
    };
  }

  #throwIfEnded(signal: AbortSignal | undefined, effect: EtcdError['effect']): void {
    if (signal?.aborted) throw abortError(signal, effect);
    if (this.#isClosed) throw abortError(this.closing, effect);
  }

  /** Applies the remedy for a failure, unless a concurrent call has done so. Returns whether there is one. */
  #recover({ remedy }: Verdict, route: Route, metadata: ChannelRequest['metadata']): boolean {
    if (remedy === 'none' || (remedy === 'logIn' && this.settings.user === undefined)) return false;
    if (remedy === 'logIn' && metadata === this.#metadata) this.#metadata = undefined;
    if (remedy === 'failOver') this.#leave(route);
    return true;
  }

  /** Leaves a server that stays silent, even if each caller gives up too early to blame it. */
  #trackSilence(route: Route, outcome: object, startMs: number): void {
    if (route !== this.#route) return;
    const isSilent = 'error' in outcome && (outcome.error === unanswered || outcome.error === cancelled);
    this.#silentSinceMs = isSilent ? (this.#silentSinceMs ?? startMs) : undefined;
    if (performance.now() - (this.#silentSinceMs ?? Infinity) >= firstAttempt.leastMs) this.#leave(route);
  }

  #leave(route: Route): void {
    if (route !== this.#route || this.#channels.length === 1) return;
    this.#balancer.done(route, { result: 'failure', nowMs: performance.now() });
    this.#route = this.#pick([route.endpoint.id]);
    this.#silentSinceMs = undefined;
  }

  #pick(excluded: readonly string[]): Route {
    const pick = this.#balancer.pick({ nowMs: performance.now(), excluded });
    invariant(pick.type === 'picked', 'an ejected server must remain available as the last resort');
    return pick;
  }

  /** Waits for the login, which all calls share. Returns its problem if it is worth another try. */
  async #awaitLogin(limitMs: number, signal?: AbortSignal): Promise<EtcdError | undefined> {
    try {
      return await waitAtMost(
        limitMs,
        signal,
        this.#logIn().then(() => undefined),
      );
    } catch (error) {
      if (!isTransient(error)) throw error;
      return error;
    }
  }

  #logIn(): Promise<void> {
    // Shorter than the time limit of a call, so that a waiting call can report why the login fails.
    const policy = { isRepeatable: true, timeoutMs: Math.max(4000, this.settings.timeoutMs / 2) };
    this.#login ??= this.call('Authenticate', { ...this.settings.user }, policy)
      .then(
        ({ token }) => {
          this.#metadata = { token, ...this.#anonymous };
        },
        (error: unknown) => {
          if (!describeThrown(error).includes('authentication is not enabled')) throw error;
          this.#metadata = this.#anonymous;
        },
      )
      .finally(() => {
        this.#login = undefined;
      });
    return this.#login;
  }
}

/** The responses of a stream that have not been read. */
class Inbox {
  error: RpcError | undefined;
  #frames: Buffer[] = [];
  #bytes = 0;
  #hasEnded = false;
  #arrival: Deferred<void> | undefined;

  onFrame(frame: Buffer): boolean {
    if (this.#hasEnded) return true;
    this.#frames.push(frame);
    this.#bytes += frame.length;
    this.#arrival?.resolve();
    return this.#bytes < streamQueueBytesMax;
  }

  onEnd(error?: RpcError): void {
    this.#hasEnded = true;
    this.error ??= error;
    this.#arrival?.resolve();
  }

  /** Waits for frames and removes them. Returns none when the stream has ended. */
  async take(): Promise<Buffer[]> {
    if (this.#frames.length === 0 && !this.#hasEnded) {
      this.#arrival = deferred();
      await this.#arrival.promise;
    }
    this.#bytes = 0;
    return this.#frames.splice(0);
  }
}

function methodOf(name: CallName): Method {
  const method = methodsByRequest.get(`${name}Request`);
  invariant(method !== undefined, 'a request must belong to a method');
  return method;
}

function decodeResponse<Name extends CallName>(
  name: Name,
  frame: Buffer,
): { readonly response: Response<Name> } | Failure {
  try {
    // One revision can delete any number of keys.
    const factory = new MessageFactory(Number.POSITIVE_INFINITY);
    const response: unknown = decode(`${name}Response` as MessageName, frame, prefixBytes, factory);
    return { response: response as Response<Name> };
  } catch (error) {
    const message = `the answer cannot be decoded: ${describeThrown(error)}`;
    return { error: new RpcError(status.internal, message), isUnsent: false };
  }
}
