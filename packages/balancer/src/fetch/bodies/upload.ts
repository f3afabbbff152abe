/** What time limits and blame know about a request's body. The declarations for browsers include this file. */

/** The progress of a request body that is a stream. */
export interface Upload {
  /** Whether the caller's stream has failed. */
  readonly hasFailed: boolean;
  /** Whether the request waits for the next chunk of the caller's stream. */
  readonly isStalled: boolean;
  /** When its latest chunk was passed on, on the clock of `performance.now`. */
  readonly movedAtMs?: number | undefined;
  /** Whether all of it has been passed on. Only the proxy says that. */
  readonly isSent?: boolean;
}
