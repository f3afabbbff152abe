/**
 * The hard state of an acceptor, stored beside its entries (Paxos Made Simple §2.5): the highest ballot that it
 * promised, and the ballots of some of its votes. An entry carries the ballot in which its value was first proposed,
 * and most votes are cast in that ballot, so they need no extra record. But a later proposer may propose the same value
 * again in a higher ballot. The hard state stores that higher ballot, per range of slots, until the slots are decided.
 */

import { ByteReader, type Bytes, ByteWriter, DecodeError, type LogIndex, type Term } from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import { readSavedRule, type SavedRule, writeSavedRule } from '../saved-group.js';
import type { SlotRange } from './slot-ranges.js';

/** Votes in one ballot for values that were first proposed in earlier ballots. */
export interface VotesAgain extends SlotRange {
  readonly ballot: Term;
}

/** The durable record that is stored beside the entries. */
export interface HardState extends SavedRule {
  /** Highest ballot that this node has promised or has voted in. */
  readonly promised: Term;
  /** All slots up to this one are decided, and their values are in the stored entries or the snapshot. */
  readonly decided: LogIndex;
  /** Start number: how many times the engine has been started on this storage. */
  readonly startNumber: number;
  /** Votes in a later ballot than the one that first proposed the value, in ascending order of slots. */
  readonly votesAgain: readonly VotesAgain[];
  /** Ticks for which a leader's lease may still rely on this node after a restart; absent without leases. */
  readonly leaseTicks?: number | undefined;
}

/** First byte of the record. Raft uses other values, so that each engine refuses the storage of the other. */
const formatVersion = 0x51;
const firstFormatVersion = 0x50;
const raftFormatVersions = [1, 2];

/** The hard state of a node that was never started. */
export const blankHardState: HardState = { promised: 0, decided: 0, startNumber: 0, votesAgain: [] };

/** Maximum number of ranges in a record. */
const rangesMax = 1_000_000;

const writer = new ByteWriter(128);

/**
 * Encodes a hard state.
 *
 * @param state - The hard state. It is not validated.
 * @returns The bytes for `hardState` in a DurableWrite or a RecoveredState.
 */
export function encodeHardState(state: HardState): Bytes {
  parseObject(state, 'state');
  writer.clear();
  writer.u8(formatVersion);
  writer.varint(state.promised);
  writer.varint(state.decided);
  writer.varint(state.startNumber);
  writer.varint(state.votesAgain.length);
  for (const { from, through, ballot } of state.votesAgain) {
    writer.varint(from);
    writer.varint(through - from);
    writer.varint(ballot);
  }
  writeSavedRule(writer, state);
  writer.varint(state.leaseTicks ?? 0);
  return writer.copy();
}

/**
 * Decodes the `hardState` of a durable write, for tools and checks that inspect a node's promise and votes.
 *
 * @param bytes - The `hardState` of a write or of a recovered state.
 * @returns The promised ballot, the decided index, the start number, the votes for values that were first proposed
 * in an earlier ballot, and the fingerprints of the founding members and the quorum rule.
 * @throws DecodeError when the bytes are not a hard state of a known version.
 */
export function decodeHardState(bytes: Uint8Array): HardState {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (raftFormatVersions.includes(version))
    throw new DecodeError(
      'the hard state was saved by Raft, and Multi-Paxos cannot read it: start this node with Raft',
    );
  if (version < firstFormatVersion || version > formatVersion) {
    throw new DecodeError(
      `paxos hard state has format version ${version}: this release reads versions ${firstFormatVersion} to ${formatVersion}`,
    );
  }
  const promised = reader.varint();
  const decided = reader.varint();
  const startNumber = reader.varint();
  const votesAgain: VotesAgain[] = [];
  const count = reader.count(rangesMax, 'ranges of votes');
  for (let position = 0; position < count; position++) {
    const from = reader.varint();
    const through = from + reader.varint();
    votesAgain.push({ from, through, ballot: reader.varint() });
  }
  const rule = readSavedRule(reader, version === firstFormatVersion);
  const leaseTicks = version === firstFormatVersion ? 0 : reader.varint();
  reader.end();
  return { promised, decided, startNumber, votesAgain, ...rule, ...(leaseTicks > 0 && { leaseTicks }) };
}
