/** Inputs and effects of a register node. */
import type { Effect, Term } from '@synod/core';
import type { RegisterChange } from './changes.js';
import type { RegisterMessage } from './messages.js';

/** Number that the caller chooses to match a change with its answer. It must be unique among pending changes. */
export type ChangeId = number;

/** An input of a register node. */
export type RegisterInput =
  /** Change or read a register. Pending changes of the same key are applied in one round. */
  | {
      readonly type: 'change';
      readonly id: ChangeId;
      readonly key: string;
      readonly change: RegisterChange;
    }
  /**
   * A message arrived. The transport has authenticated its sender as `message.from`, and it is addressed to this node.
   */
  | { readonly type: 'receive'; readonly message: RegisterMessage }
  /** A {@link RegisterSave} and all earlier ones are durable. */
  | { readonly type: 'saved'; readonly sequence: number }
  /** One tick has passed. The caller chooses its length. */
  | { readonly type: 'tick' };

/** The durable state of one register on one node. */
export interface RegisterRecord {
  /** Key of the register. */
  readonly key: string;
  /** The encoded state. It replaces the stored state of this key. */
  readonly state: Uint8Array;
}

/** An atomic write that must become durable. */
export interface RegisterSave {
  /** Sequence number: 1, 2, 3 and so on since the node was started. */
  readonly sequence: number;
  /** The highest ballot round that this node may use; replaces the previously saved value. `undefined` if unchanged. */
  readonly roundsThrough: number | undefined;
  /** The registers that changed. */
  readonly records: readonly RegisterRecord[];
}

/** State that the storage recovered. */
export interface RecoveredRegisters {
  /** The last saved `roundsThrough`; 0 if there is none. */
  readonly roundsThrough: number;
  /** The last saved state of every register. */
  readonly records: Iterable<RegisterRecord>;
}

/** The outcome of a change. */
export type RegisterAnswer =
  /** The change took effect exactly once. */
  | {
      readonly type: 'changed';
      readonly id: ChangeId;
      /** The value before the change. */
      readonly before: Uint8Array | undefined;
      /** The value after the change. */
      readonly after: Uint8Array | undefined;
    }
  /** The change did not take effect, or its outcome is unknown. */
  | {
      readonly type: 'refused';
      readonly id: ChangeId;
      /**
       * Error code. `CHANGE_FAILED`: the change function threw. `TOO_LARGE`: the key or value is too long.
       * `OVERLOADED`: too many changes are pending. `OUTCOME_UNKNOWN`: another proposer changed the register in the
       * meantime, and this node cannot tell whether its own change was applied first.
       */
      readonly code: 'CHANGE_FAILED' | 'TOO_LARGE' | 'OVERLOADED' | 'OUTCOME_UNKNOWN';
      /** Whether the change may have taken effect. */
      readonly effect: Effect;
      /** Human-readable explanation. */
      readonly reason: string;
    };

/** The effects since the last `takeEffects` call. Execute them in the order that {@link SynodEffects} describes. */
export interface RegisterEffects {
  /** The write to make durable. */
  readonly save: RegisterSave | undefined;
  /** Messages that may be sent while the save is in progress. */
  readonly sendNow: readonly RegisterMessage[];
  /** Messages to send only once `save` and all earlier saves are durable. */
  readonly sendAfterSave: readonly RegisterMessage[];
  /** Outcomes of changes that this node's callers requested. */
  readonly answers: readonly RegisterAnswer[];
}

/** Status of one register on a node. */
export interface RegisterStatus {
  /** Highest ballot that the acceptor has promised; 0 for none. */
  readonly promised: Term;
  /** Whether the next change by this node can skip phase 1. */
  readonly hasPromise: boolean;
  /** Number of changes that are queued or in progress. */
  readonly pending: number;
}
