/** Types of the engine conformance suite. */
import type { ConsensusEngine, EngineKind, EngineMessage, EngineStart, MessageCodec } from '@synod/core';

/** Engine limits that some test cases set to small values. Omitted limits have the engine's default. */
export interface ConformanceLimits {
  /** Maximum length of a command in bytes. */
  readonly entryBytesMax?: number;
  /** Maximum total size of uncommitted commands in bytes. */
  readonly uncommittedBytesMax?: number;
  /** Maximum number of reads that wait for a barrier. */
  readonly pendingReadsMax?: number;
  /** Number of entries that are kept in the log after a snapshot covers them. */
  readonly retainedEntries?: number;
}

/** The engine under test. */
export interface EngineUnderTest<Message extends EngineMessage> {
  readonly kind: EngineKind;
  /**
   * Makes an engine.
   *
   * @param start - Id, membership and recovered state.
   * @param limits - Limits; all others have their default.
   */
  createEngine(start: EngineStart, limits: ConformanceLimits): ConsensusEngine<Message>;
  readonly codec: MessageCodec<Message>;
  /** Features that the engine does not have and refuses as `UNSUPPORTED`. Default: none. */
  readonly lacks?: readonly ('changeMembership' | 'transferLeadership')[];
}

/** One test case for an engine. */
export interface ConformanceCase {
  /** The tested requirement, as a phrase that completes the sentence "The engine ...". */
  readonly name: string;
  /** Runs the case; throws a {@link ConformanceError} that describes the failure. */
  readonly run: () => void;
}
