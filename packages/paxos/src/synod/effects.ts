/** Inputs and effects of a Synod node. */
import type { SynodMessage } from './messages.js';

/** An input of a Synod node. */
export type SynodInput =
  /** Propose a value. If this node has already proposed one, the first is kept. */
  | { readonly type: 'propose'; readonly value: Uint8Array }
  /**
   * Learn the chosen value without proposing one. Concurrent requests share one outcome, which is at least as recent as
   * the last request. Each further request can delay the outcome `nothing` by one round trip.
   */
  | { readonly type: 'learn' }
  /**
   * A message arrived. The transport has authenticated its sender as `message.from`, and it is addressed to this node.
   */
  | { readonly type: 'receive'; readonly message: SynodMessage }
  /** A {@link SynodSave} and all earlier ones are durable. */
  | { readonly type: 'saved'; readonly sequence: number }
  /** One tick has passed. The caller chooses its length. */
  | { readonly type: 'tick' }
  /**
   * Try a higher ballot immediately, without backoff; for operators and tests. Has no effect while the proposer is
   * idle.
   */
  | { readonly type: 'retry' };

/** A write that must become durable. It replaces the previous record. */
export interface SynodSave {
  /** Sequence number: 1, 2, 3 and so on since the node was started. */
  readonly sequence: number;
  /** The complete record of the node. */
  readonly record: Uint8Array;
}

/** The outcome of `propose` or `learn`. */
export type SynodOutcome =
  /** This value is chosen and will never change. Reported once, and again for each later `propose` or `learn`. */
  | { readonly type: 'decided'; readonly value: Uint8Array }
  /** No value was chosen at the time of the latest `learn`. One may have been chosen since. */
  | { readonly type: 'nothing' };

/**
 * The effects since they were last taken. The order is mandatory: make `save` durable and send `sendNow` in parallel.
 * Once this save and all earlier ones are durable, pass the input `saved` to the node and send `sendAfterSave`. If
 * there is no `save`, `sendAfterSave` must still wait for all earlier saves.
 */
export interface SynodEffects {
  /** The write to make durable. */
  readonly save: SynodSave | undefined;
  /** Messages that may be sent while the save is in progress. */
  readonly sendNow: readonly SynodMessage[];
  /** Messages that depend on durable state, such as promises and votes. */
  readonly sendAfterSave: readonly SynodMessage[];
  /** Outcomes of this node's `propose` and `learn` inputs. */
  readonly outcomes: readonly SynodOutcome[];
}

/** Status of a Synod node. */
export interface SynodStatus {
  /** Phase of the proposer. */
  readonly phase: 'idle' | 'prepare' | 'accept' | 'waiting';
  /** Current or last ballot of the proposer; 0 before the first. */
  readonly ballot: number;
  /** Highest ballot that the acceptor has promised; 0 for none. */
  readonly promised: number;
  /** The chosen value, if the node knows it. */
  readonly decided: Uint8Array | undefined;
}
