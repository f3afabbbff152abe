/** What calls need from the mesh, the server or the client that carries them. This folder imports none of those. */
import type { Clock, NodeId } from '@synod/core';
import type { CallbackGuard } from '@synod/core/toolkit';
import type { CallOptions } from './call-arguments.js';
import type { CallHandler, IncomingCall } from './call-handler.js';
import type { Exchange } from './exchange.js';
import type { ExchangeItem } from './exchange-items.js';
import type { ServedCall } from './served-call.js';

/** Result of queueing a payload. */
export type PushResult = 'queued' | 'too-large' | 'lane-full';

/** The connection that calls use. */
export interface ExchangeLink {
  /** The peer. */
  readonly peer: NodeId;
  /** Who the peer is, if it is a client. Handlers receive it. */
  readonly identity?: unknown;
  /** While this is `true`, no handler starts. It must be `false` when {@link room} resolves with `true`. */
  readonly isFull?: boolean;
  /**
   * Adds an item to the send queue.
   *
   * @param item - The item. Its payload is copied.
   * @param bound - With `bounded`, the item may be refused as `lane-full`. `forced` is for small items that answer the
   * peer. They may exceed the queue's limit, but the connection is eventually closed if the peer keeps sending requests
   * without reading the answers.
   */
  push(item: ExchangeItem, bound: 'bounded' | 'forced'): PushResult;
  /** Resolves with `true` once the send queue has room for any item, or with `false` when the connection ends. */
  room(): Promise<boolean>;
  /** Writes everything that is queued to the socket, and accepts no further payloads. */
  flush(): void;
}

/** The limits that each side announces, so that the other side's typed calls can wait instead of being refused. */
export interface PeerCallLimits {
  /** Maximum number of open calls and streams, in each direction. */
  readonly callsOpenMax: number;
  /** Maximum total size of the inputs of the peer's open calls and streams, in bytes. */
  readonly callBytesMax: number;
}

/** The limits of the calls on one connection. */
export interface CallLimits extends PeerCallLimits {
  /** Default timeout of this side's calls, in milliseconds. */
  readonly callTimeoutMs: number;
  /** Maximum time that a call of the peer may take, in milliseconds. Streams are exempt. Default: no limit. */
  readonly deadlineMsMax?: number;
  /** Maximum number of entries of a received `Map` or `Set`. Default: no limit. */
  readonly entriesMax?: number;
  /** Maximum nesting depth of a received value; at most 500, which is the default. */
  readonly depthMax?: number;
}

/** A method, as its connection runs it. */
export interface Handler {
  /** Whether it may answer with a stream. */
  readonly hasStreams: boolean;
  /** Runs the method in its turn, and sends its answer. Returns a promise unless that has happened already. */
  serve(call: ServedCall): Promise<void> | undefined;
}

/** What all connections of one transport, server or client share. */
export interface ExchangeSettings {
  /** Name of this side, for error messages. */
  readonly id: string;
  /** The clock. */
  readonly clock: Clock;
  /** The limits. */
  readonly limits: CallLimits;
  /** Handlers by method name. A map and not an object, because `__proto__` is a valid name. */
  readonly handlers: Map<string, Handler>;
  /** Reports the failures of the user's code. */
  readonly callbacks: {
    readonly guard: CallbackGuard;
    /** Creates the controller of a handler's signal. An exception in one of its listeners must not end the process. */
    createController(): AbortController;
    handlerFailed(call: IncomingCall, error: unknown): void;
  };
  /** Whether the peer learns only of a `CallRefusedError` or `CallFailedError`, and nothing of other errors. */
  readonly hidesErrors?: boolean;
  /** Whether the memory of a received message is never reused, so that large bytes in it need no copy. */
  readonly keepsMessages?: boolean;
}

/** What `typedCalls` uses of a transport, server or client. They have it as their property `~calls`. */
export interface CallPort<Role = 'mesh' | 'server' | 'client'> {
  /** The calls of a `client` name no peer. */
  readonly role: Role;
  /** The settings of all connections. */
  readonly settings: ExchangeSettings;
  /**
   * Returns the exchange on which a new call is made.
   *
   * @throws ExchangeError when there is none.
   */
  exchangeWith(peer: NodeId, method: string): Exchange;
}

/** A transport of the mesh, as `typedCalls` accepts it. Streams and waiting for room need the transport itself. */
export interface CallMesh {
  /** Calls a method of a peer with bytes. */
  call(peer: NodeId, method: string, payload?: Uint8Array, options?: CallOptions): Promise<Uint8Array>;
  /** Registers a handler for bytes. */
  handle(method: string, handler: CallHandler): unknown;
}

/** A server, as `typedCalls` accepts it. */
export interface CallServer<Identity> {
  /** For `typedCalls` only. `identity` carries a type, and never has a value. */
  readonly '~calls': { readonly role: 'server'; readonly identity?: Identity };
}

/** A client, as `typedCalls` accepts it. */
export interface CallClient {
  /** For `typedCalls` only. */
  readonly '~calls': { readonly role: 'client' };
}
