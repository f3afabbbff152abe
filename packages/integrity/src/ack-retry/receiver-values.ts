/** Inputs, effects and status of a receiver, as plain data. */
import type { Segment } from './segments.js';

/** Inputs of a receiver. `nowMs` is the time of a monotonic clock, in milliseconds. */
export type ReceiverInput =
  /** Bytes were received: one or more segments. */
  | { readonly type: 'receive'; readonly nowMs: number; readonly bytes: Uint8Array }
  /** The time `wakeAtMs` has come. */
  | { readonly type: 'tick'; readonly nowMs: number };

/** An event of a receiver. */
export type ReceiverEvent =
  /** A sender opened a new session. `lost` counts the blocks that were still missing from the previous session. */
  | {
      readonly type: 'sessionOpened';
      readonly senderEpoch: number;
      readonly first: number;
      readonly previousEpoch: number;
      readonly lost: number;
    }
  /** The same sender reconnected. It continues from `next`. */
  | { readonly type: 'sessionResumed'; readonly senderEpoch: number; readonly next: number }
  /** The last block of the session was delivered. */
  | { readonly type: 'ended'; readonly next: number }
  /** A segment with a valid checksum was dropped because its content is invalid. */
  | { readonly type: 'segmentRefused'; readonly reason: string };

/**
 * Effects that the receiver has produced since the last call of `takeEffects`. Execute them in this order: deliver the
 * blocks, persist the state that must survive a crash, and only then send. If blocks are acknowledged before they are
 * durable, a crash can lose them.
 */
export interface ReceiverEffects {
  /**
   * Blocks to deliver to the application. Each block appears exactly once. Blocks received in order are views of the
   * bytes passed to `step`.
   */
  readonly deliver: readonly Uint8Array[];
  /** Segments to send, in order. */
  readonly send: readonly Segment[];
  /** Events to report. At most 64 of them are `segmentRefused` events. */
  readonly events: readonly ReceiverEvent[];
}

/** Status of a receiver. Counters start when the receiver is created. */
export interface ReceiverStatus {
  readonly epoch: number;
  /** 0 when no sender has connected yet. */
  readonly senderEpoch: number;
  /** Sequence number of the next block in order. */
  readonly next: number;
  /** Blocks that arrived out of order and still follow a missing block. */
  readonly heldBlocks: number;
  readonly heldBytes: number;
  readonly delivered: number;
  /** Blocks received more than once. */
  readonly duplicates: number;
  /** Total number of blocks received out of order. */
  readonly outOfOrder: number;
  /** Blocks dropped because the window had no room for them, or because out-of-order blocks are not kept. */
  readonly unheld: number;
  readonly acknowledgements: number;
  /** Number of `receive` inputs whose bytes failed a checksum. */
  readonly corrupt: number;
  /** Segments with a valid checksum but invalid content. */
  readonly refused: number;
  /** Segments of another session, or of a session that must be reopened first. */
  readonly stale: number;
}
