/**
 * The state machine as the parts of a node call it. `@synod/checked-machine` implements this interface, and is not
 * published, so the node's declarations cannot name its class.
 */
import type { Entry, LogPosition, StateMachineRestore, Steps } from '@synod/core';

/** A state machine whose results are checked. Each method throws `StateMachineError` if the machine breaks its contract. */
export interface CheckedMachine<Result> {
  /** Applies a committed command. */
  apply(entry: Entry): Result;
  /** Starts to apply a committed command in steps. Returns `undefined` if the caller must use `apply`. */
  applyInSteps(entry: Entry): Steps<Result> | undefined;
  /** Returns the chunks of the whole state, which can be iterated once. */
  snapshot(at: LogPosition): Iterable<Uint8Array>;
  /** Starts to replace the state with a snapshot. */
  restore(at: LogPosition): StateMachineRestore;
}
