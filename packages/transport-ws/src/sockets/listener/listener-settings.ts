/** The settings of a listener. Public declarations reach this file, so it names no type of `ws`: users lack those. */

import type { Clock } from '@synod/core';
import type { CallbackGuard } from '@synod/core/toolkit';
import type { HttpHandler, InputPacing, ListenSettings } from '../listen-options.js';
import type { HandshakeRateLimits } from './listener-limits.js';

/** What a listener needs, for the mesh or for a server of clients. */
export interface ListenerSettings {
  readonly listen: ListenSettings;
  readonly clock: Clock;
  readonly onRequest?: HttpHandler | undefined;
  readonly pacing?: InputPacing | undefined;
  readonly limits: HandshakeRateLimits & { readonly handshakeTimeoutMs: number };
  readonly guard: CallbackGuard;
  /** The origins of the web pages that may connect. */
  readonly origins: readonly string[];
  /** Maximum size of a request's headers on the listener's own port. */
  readonly headerBytesMax: number;
  /** Options for the `WebSocketServer` of `ws`. */
  readonly socketOptions: { readonly maxPayload: number };
}
