/** The hard state of a Raft node (figure 2: currentTerm and votedFor), saved as one record. */

import {
  ByteReader,
  type Bytes,
  ByteWriter,
  DecodeError,
  type Fingerprint,
  isNodeId,
  type LogIndex,
  type NodeId,
  type Term,
} from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import { readFingerprint } from '@synod/engine-parts';

/** The durable record that is stored beside the log. */
export interface HardState {
  /** Highest term that the node has seen. */
  readonly term: Term;
  /** Candidate that received this node's vote in that term. */
  readonly votedFor: NodeId | undefined;
  /** The commit index known at the time of the save. It saves work after a restart; safety does not depend on it. */
  readonly commitIndex: LogIndex;
  /** Start number: how many times the engine has been started on this storage. */
  readonly startNumber: number;
  /** Fingerprint of the founding members. If it is absent, the engine adopts those of its options. */
  readonly foundersFingerprint?: Fingerprint | undefined;
  /** Ticks for which a leader's lease may still rely on this node after a restart; absent without leases. */
  readonly leaseTicks?: number | undefined;
}

/** First byte of the record. Version 1 ends before the fingerprint. */
const formatVersion = 2;
/** First bytes of the hard states of `@synod/paxos`. */
const paxosFormatVersions = [0x50, 0x51];

/** The hard state of a node that was never started. */
export const blankHardState: HardState = { term: 0, votedFor: undefined, commitIndex: 0, startNumber: 0 };

const writer = new ByteWriter(128);

/**
 * Encodes a hard state, for tools that build or rewrite a node's storage. The engine itself uses `writeHardState`.
 *
 * @param state - The hard state. It is not validated.
 * @returns The bytes for `hardState` in a DurableWrite or a RecoveredState.
 */
export function encodeHardState(state: HardState): Bytes {
  const {
    term,
    votedFor,
    commitIndex,
    startNumber,
    foundersFingerprint,
    leaseTicks = 0,
  } = parseObject(state, 'state');
  return writeHardState(term, votedFor, commitIndex, startNumber, foundersFingerprint, leaseTicks);
}

/**
 * Encodes a hard state from separate arguments. The engine saves its hard state very often, and separate arguments
 * avoid an object allocation.
 */
export function writeHardState(
  term: Term,
  votedFor: NodeId | undefined,
  commitIndex: LogIndex,
  startNumber: number,
  foundersFingerprint: Fingerprint | undefined,
  leaseTicks: number,
): Bytes {
  writer.clear();
  writer.u8(formatVersion);
  writer.varint(term);
  writer.string(votedFor ?? '');
  writer.varint(commitIndex);
  writer.varint(startNumber);
  writer.string(foundersFingerprint ?? '');
  writer.varint(leaseTicks);
  return writer.copy();
}

/**
 * Decodes the `hardState` of a durable write, for tools and checks that inspect a node's term and vote.
 *
 * @param bytes - The `hardState` of a write or of a recovered state.
 * @returns The term, the vote, the commit index known at the time of the save, the start number of the engine, and
 * the fingerprint of the founding members.
 * @throws DecodeError when the bytes are not a hard state of a known version.
 *
 * @example
 * ```ts
 * const engine = createRaftEngine({ id: 'n1', members: ['n1'] });
 * engine.step({ type: 'campaign' });
 * const bytes = engine.takeEffects()?.save?.hardState;
 * if (bytes !== undefined) console.log(decodeHardState(bytes).votedFor); // prints: n1
 * ```
 */
export function decodeHardState(bytes: Uint8Array): HardState {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (paxosFormatVersions.includes(version))
    throw new DecodeError(
      'the hard state was saved by Multi-Paxos, and Raft cannot read it: start this node with Multi-Paxos',
    );
  if (version < 1 || version > formatVersion) {
    throw new DecodeError(
      `raft hard state has format version ${version}: this release reads versions 1 to ${formatVersion}`,
    );
  }
  const term = reader.varint();
  const votedFor = reader.string();
  if (votedFor !== '' && !isNodeId(votedFor))
    throw new DecodeError('the vote in the raft hard state is malformed');
  const commitIndex = reader.varint();
  const startNumber = reader.varint();
  const foundersFingerprint = version === 1 ? undefined : readFingerprint(reader, 'the founding members');
  const leaseTicks = version === 1 ? 0 : reader.varint();
  reader.end();
  return {
    term,
    votedFor: votedFor === '' ? undefined : votedFor,
    commitIndex,
    startNumber,
    foundersFingerprint,
    ...(leaseTicks > 0 && { leaseTicks }),
  };
}
