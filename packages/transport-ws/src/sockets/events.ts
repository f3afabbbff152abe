/** The events that transports, servers and clients share. */
import type { NodeId } from '@synod/core';

/** Why a connection was rejected without evaluating its hello, the first message of the handshake. */
export type RejectReason =
  /** The client's address exceeded the rate `handshakesPerSecondPerAddress`. */
  | 'RATE_LIMITED_ADDRESS'
  /** All addresses together exceeded the rate `handshakesPerSecond`. */
  | 'RATE_LIMITED'
  /** A new connection exceeded `pendingHandshakesMax`, so the oldest unauthenticated connection was closed. */
  | 'CROWDED_OUT'
  /** An incoming connection did not complete its handshake within `handshakeTimeoutMs`. */
  | 'TIMED_OUT'
  /** The TLS handshake failed: no TLS, an old version, or no certificate signed by the cluster's authority. */
  | 'TLS_FAILED'
  /** The request was not valid HTTP/1.1, its headers were too long, or it was an upgrade with an unfinished body. */
  | 'MALFORMED_HTTP'
  /** The client sent an HTTP request without an upgrade to WebSocket. */
  | 'NOT_WEBSOCKET'
  /** The request came from a web page. */
  | 'ORIGIN'
  /** The client sent more bytes or messages than a handshake needs. */
  | 'TOO_MANY_BYTES'
  /** The client sent a text message, or violated the WebSocket protocol, during the handshake. */
  | 'MALFORMED_FRAME';

/** An event of the listener of a transport or a server. */
export type ListenerEvent =
  /** The listening socket failed. The transport keeps running as far as possible. */
  | { readonly type: 'listenerFailed'; readonly reason: string }
  /**
   * Connections were rejected without evaluating a hello. `times` counts the rejections since the last event with the
   * same reason. Emitted at most once a second for each reason; the statistics hold the exact counts.
   */
  | {
      readonly type: 'connectionRejected';
      readonly reason: RejectReason;
      readonly remote: string;
      /** With `TLS_FAILED`: the code of the error, such as `ERR_SSL_HTTP_REQUEST` or `INVALID_PURPOSE`. */
      readonly tlsError?: string;
      /** Whether `tlsError` says why the caller's certificate was refused. Such rejections are counted separately. */
      readonly isCertificateRefused?: boolean;
      readonly times: number;
    }
  /** An incoming connection ended before it was up, for a reason other than a refusal. */
  | { readonly type: 'handshakeFailed'; readonly remote: string; readonly reason: string };

/** The events that report a failure of the user's code. */
export type CallbackEvent =
  /**
   * A user-supplied function threw, rejected or returned an invalid value. `times` counts its failures since the last
   * such event. Emitted at most once a second for each function. The transport keeps running.
   */
  | {
      readonly type: 'callbackFailed';
      readonly callback: string;
      readonly reason: string;
      /** The stacks of the error and of its causes; `undefined` if it has none. */
      readonly stack: string | undefined;
      readonly times: number;
    }
  /**
   * The handler of a call from `peer` threw `error`, or its result could not be sent. Two kinds of error are expected
   * and emit no event: a `CallRefusedError` or `CallFailedError` that has no `cause`, and the `reason` of the call's
   * aborted signal, whether it is thrown itself or is the `cause` of an error of another class.
   */
  | {
      readonly type: 'handlerFailed';
      readonly peer: NodeId;
      readonly method: string;
      readonly error: unknown;
    };

/** Limits the events of each kind to one per second, so that a flood of failures does not cause a flood of events. */
export class ThrottledCounts<Kind> {
  readonly #byKind = new Map<Kind, { readonly reportedAtMs: number; unreported: number }>();

  /** Counts an occurrence. Returns the number of occurrences to report now, or 0 if no event is due. */
  add(kind: Kind, nowMs: number): number {
    const last = this.#byKind.get(kind);
    if (last !== undefined && Math.abs(nowMs - last.reportedAtMs) < 1000) {
      last.unreported++;
      return 0;
    }
    this.#byKind.set(kind, { reportedAtMs: nowMs, unreported: 0 });
    return (last?.unreported ?? 0) + 1;
  }
}
