/** How far the state machine has got, and whether its state can be used. The parts in `applying/` write this, and others read it. */
import type { LogIndex, Membership, SnapshotMeta, Term } from '@synod/core';
import type { StateDisputedError, StateDivergedError } from '../contracts/errors.js';

/** What is known about the state machine of one node. */
export class AppliedState {
  /** Position of the last applied entry, and the membership after it. */
  index: LogIndex = 0;
  term: Term = 0;
  membership: Membership;
  /** Number of entries that were applied here, and the bytes of their data. */
  readonly total = { entries: 0, bytes: 0 };
  /** Whether the state machine still has the kept state from before the start, which does not belong to `index`. */
  isLeftOver = false;
  /** Whether the state machine is being restored from a snapshot. */
  isRestoring = false;
  /** Whether a command is being applied. Functions that the state machine calls at this time must not read the state. */
  isApplying = false;
  /**
   * Set while a long command is being applied in several steps, and resolves when that command ends. The next command
   * begins in a later turn of the event loop, so code that awaits this promise runs between the two.
   */
  longCommand: Promise<void> | undefined;
  /** Set while this node's state is considered to differ from that of the other nodes. Calls fail with this error. */
  divergence: StateDivergedError | StateDisputedError | undefined;

  constructor(foundingMembership: Membership) {
    this.membership = foundingMembership;
  }

  /** Describes the current state: the metadata of a snapshot taken now. */
  get state(): SnapshotMeta {
    return { index: this.index, term: this.term, membership: this.membership };
  }

  /** Whether the state can be read: it is neither left over nor being restored, and no command is being applied. */
  get isReadable(): boolean {
    return !this.isLeftOver && !this.isRestoring && !this.isApplying;
  }
}
