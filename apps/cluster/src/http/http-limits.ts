/** Limits of the resources that clients can use on a server: memory, connections and time. */
import { defaultKvLimits } from '@synod/kv';

/** Limits of the resources that clients can use. */
export interface HttpLimits {
  /** Maximum number of bytes in one request body. */
  readonly bodyBytesMax: number;
  /** Maximum number of bytes in all request bodies that are being received or processed. */
  readonly bodiesBytesMax: number;
  /** Maximum number of connections. */
  readonly connectionsMax: number;
  /** Maximum time until the headers of a request are complete, in milliseconds. */
  readonly headersTimeoutMs: number;
  /** Maximum time until a whole request has arrived, in milliseconds. */
  readonly requestTimeoutMs: number;
  /** Time after which an idle connection is closed, in milliseconds. */
  readonly keepAliveMs: number;
  /**
   * How long the server keeps reading and discarding a refused body, in milliseconds. This gives the client time to
   * receive the error.
   */
  readonly discardMs: number;
}

/** Maximum size of everything in a body besides the values. */
const bodyHeadBytes = 8 * 1024;

/**
 * Maximum length of a body that can contain a valid command. JSON contains bytes as base64, which needs 4 characters
 * for 3 bytes. Commands that are too long but fit into this limit are refused with a specific code, such as
 * `VALUE_TOO_LARGE`.
 */
const bodyBytesMax = Math.ceil((defaultKvLimits.requestBytesMax * 4) / 3) + bodyHeadBytes;

/**
 * Defaults: a little more than 2 MiB per body, 64 MiB for all bodies, 1024 connections, 10 s for headers, 30 s for a
 * request, 60 s idle time, 5 s for the rest of a refused body.
 */
export const httpLimits: HttpLimits = {
  bodyBytesMax,
  bodiesBytesMax: 64 * 1024 * 1024,
  connectionsMax: 1024,
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 30_000,
  keepAliveMs: 60_000,
  discardMs: 5_000,
};
