/**
 * The state that the Raft and Paxos engines have in common, and the functions that work on it. An engine does no I/O.
 * The runtime passes it inputs, executes its saves (atomic disk writes), and applies its committed entries.
 */

import {
  type EngineMessage,
  type EngineStart,
  type Entry,
  type Fingerprint,
  InvariantViolation,
  type LogIndex,
  type LogPosition,
  type Membership,
  type NodeId,
  type ProposalId,
  Random,
  type Role,
  type SnapshotMeta,
  type Term,
} from '@synod/core';
import { entryBytes, invariant, sameMembership } from '@synod/core/toolkit';
import { type ForeignPeers, fingerprintOfFounders, type GroupStamp, groupStamp } from './group.js';
import { type Lease, leaseTermsOf } from './lease.js';
import { copySnapshotMeta, Memberships } from './memberships.js';
import type { SharedSettings } from './options.js';
import { Outbox } from './outbox.js';
import { ReadBarriers } from './read-barriers.js';
import type { Repair } from './repair.js';

/** The fields that the state of every engine has. An engine extends them by its log, terms and votes. */
export interface EngineState<Message extends EngineMessage = EngineMessage> {
  readonly id: NodeId;
  settings: SharedSettings;
  readonly sharesBytes: boolean;
  readonly hostChecksGroup: boolean;
  /** Fingerprint of the founding members, for the hard state. */
  readonly foundersFingerprint: Fingerprint;
  /** The stamp for messages. Checkpoints of recordings store it under this name. */
  readonly mark: GroupStamp;
  readonly foreignPeers: ForeignPeers;
  readonly random: Random;
  readonly startNumber: number;
  /**
   * Whether `startNumber`, which counts this node's starts, is durable. Messages may contain the number only once it is
   * durable, because a crash could otherwise cause it to be used twice.
   */
  startNumberDurable: boolean;
  /** If set, the reason why this node has stopped taking part in the protocol, such as a loss of acknowledged data. */
  dataLoss: string | undefined;
  /** Set while the log may lack acknowledged entries. The node then neither votes nor campaigns. */
  repair: Repair | undefined;
  readonly memberships: Memberships;
  membership: Membership;
  /** All other members: voters, outgoing voters and learners. */
  peers: readonly NodeId[];
  /** Log index of a committed membership that excludes this node, as reported by a voter. 0 or absent if none. */
  notMemberAt?: LogIndex;
  role: Role;
  leader: NodeId | undefined;
  /** All entries up to this one are committed (in Paxos: decided), and are in the log or the snapshot. */
  commitIndex: LogIndex;
  /** Last index up to which committed entries were passed to the runtime. */
  emittedIndex: LogIndex;
  appliedIndex: LogIndex;
  snapshot: SnapshotMeta | undefined;
  /** Whether the next save must include the hard state, for example because a vote or a promise changed. */
  hardStateChanged: boolean;
  /** Ticks since the election timer was last reset. */
  electionElapsed: number;
  heartbeatElapsed: number;
  /** Current election timeout in ticks, drawn at each reset of the timer. */
  electionTimeout: number;
  /** Multiplier of `electionTimeout`. It is 1 unless saves or votes were slow since this node last knew a leader. */
  electionBackoff: number;
  /** Value of `ticks` at which `electionBackoff` is reset to 1. */
  backoffEndTick: number;
  /** The term in which `electionBackoff` was last doubled because a vote arrived after its campaign had ended. */
  backoffTerm: Term;
  /** Ticks since the engine was started, including those missed while the process was suspended. */
  ticks: number;
  /** Ticks since the last message from a leader of any term, capped at `electionTicks`. */
  ticksSinceLeader: number;
  /** Remaining ticks of a lease that this node may have granted before a restart with shorter leases or none. */
  formerLeaseTicks: number;
  /** Sequence number of the oldest pending save at the last tick. */
  stalledSave: number;
  /** Number of ticks for which `stalledSave` has been the oldest pending save. */
  stalledTicks: number;
  /** The leader's lease; `undefined` on other nodes and when leases are off. */
  lease: Lease | undefined;
  transfer: Transfer | undefined;
  /** Bytes of this leader's uncommitted commands, including queued ones. */
  uncommittedBytes: number;
  reads: ReadBarriers;
  /**
   * This node's proposals whose log entries another leader has overwritten, by index. They have not failed yet, because
   * a copy on another node may still be committed.
   */
  readonly replaced: Map<LogIndex, { readonly term: Term; readonly proposal: ProposalId }>;
  readonly outbox: Outbox<Message>;
}

/** A leadership transfer in progress. */
export interface Transfer {
  readonly to: NodeId;
  /** Ticks since the transfer started. */
  ticks: number;
  /** Whether the target was asked to campaign. */
  targetAsked: boolean;
}

/** The fields of a leader's replication state for one peer that `compactLog` reads. */
export interface CatchUp {
  readonly matchIndex: LogIndex;
  /** Index of the snapshot from which the peer is catching up; `undefined` once it has all committed entries. */
  readonly catchUpIndex: LogIndex | undefined;
}

/** The part of an engine's in-memory log that the protocol-independent functions use. */
export interface EngineLog {
  /** First index that was not discarded. */
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly durableIndex: LogIndex;
  /** Returns the entry at an index, or `undefined` if the log does not have it. */
  entryAt(index: LogIndex): Entry | undefined;
  /** Returns the term of the entry at an index, or `undefined` if the log does not know it. */
  termAt(index: LogIndex): Term | undefined;
  /** Discards the entries up to `index`. Returns the last discarded position, or `undefined` if none was discarded. */
  discardThrough(index: LogIndex): LogPosition | undefined;
}

/**
 * Returns the shared fields of an engine that starts as a follower, based on the recovered snapshot if there is one.
 * The caller adds the fields that depend on the recovered log.
 *
 * @param saved - From the hard state: the start number, which is 0 at the first start, and the length of leases.
 * @param rule - Fingerprint of the quorum rule; absent for majorities.
 */
export function initialState<Message extends EngineMessage>(
  start: EngineStart,
  settings: SharedSettings,
  saved: { readonly startNumber: number; readonly leaseTicks?: number | undefined },
  rule?: Fingerprint,
): Omit<EngineState<Message>, 'settings' | 'membership' | 'peers' | 'commitIndex'> {
  const { id, seed, membership: founders, savesInFlightMax } = start;
  const { snapshot, damage } = start.recovered;
  const { startNumber: lastStart, leaseTicks = 0 } = saved;
  const covered = snapshot?.index ?? 0;
  const membership = snapshot?.membership ?? founders;
  const foundersFingerprint = fingerprintOfFounders(founders);
  const outbox = new Outbox<Message>(savesInFlightMax);
  if (snapshot !== undefined) outbox.addSnapshotWork({ type: 'install', meta: snapshot });
  return {
    id,
    sharesBytes: start.sharesBytes === true,
    hostChecksGroup: start.hostChecksGroup === true,
    foundersFingerprint,
    mark: groupStamp(foundersFingerprint, rule, leaseTermsOf(settings)),
    foreignPeers: new Map(),
    random: new Random(seed),
    startNumber: Math.max(lastStart, damage?.starts ?? 0) + 1,
    startNumberDurable: false,
    dataLoss: undefined,
    repair: damage && { reason: damage.reason, through: undefined, save: undefined },
    memberships: new Memberships({ index: covered, membership }),
    role: 'follower',
    leader: undefined,
    emittedIndex: covered,
    appliedIndex: 0,
    snapshot,
    hardStateChanged: true,
    electionElapsed: 0,
    heartbeatElapsed: 0,
    electionTimeout: settings.electionTicks,
    electionBackoff: 1,
    backoffTerm: 0,
    backoffEndTick: 0,
    ticks: 0,
    // Treat a restart as if a leader had just been heard from. Before the restart, this node may have answered a leader
    // whose lease depends on that answer.
    formerLeaseTicks: leaseTicks > (leaseTermsOf(settings)?.electionTicks ?? 0) ? leaseTicks : 0,
    ticksSinceLeader: lastStart === 0 ? settings.electionTicks : 0,
    stalledSave: 0,
    stalledTicks: 0,
    lease: undefined,
    transfer: undefined,
    uncommittedBytes: 0,
    reads: new ReadBarriers(),
    replaced: new Map(),
    outbox,
  };
}

/** Advances the tick counters. Ticks that were `missed` while the process was suspended are added only to `ticks`. */
export function countTick(state: EngineState, missed: number): void {
  const { lastSave, durableSave } = state.outbox;
  const oldestSave = lastSave === durableSave ? 0 : durableSave + 1;
  state.ticks += 1 + missed;
  if (state.ticksSinceLeader < state.settings.electionTicks) state.ticksSinceLeader++;
  if (state.formerLeaseTicks > 0) state.formerLeaseTicks--;
  state.stalledTicks = oldestSave === 0 || oldestSave !== state.stalledSave ? 0 : state.stalledTicks + 1;
  state.stalledSave = oldestSave;
}

/** Whether the oldest save has taken `saveTicksMax` ticks or more. */
export function diskStalls(state: EngineState): boolean {
  return state.stalledTicks >= state.settings.saveTicksMax;
}

/**
 * Whether the engine is waiting for the runtime to report that entries or a snapshot were applied. Meanwhile the engine
 * passes on no further entries. So if an exception makes the runtime skip entries, the state machine stalls instead of
 * continuing after a gap.
 */
export function isApplying({ appliedIndex, emittedIndex }: EngineState): boolean {
  return appliedIndex < emittedIndex;
}

/** Handles the input `applied`. */
export function markApplied(state: EngineState, through: LogIndex): void {
  if (through > state.emittedIndex)
    throw new InvariantViolation(
      `applied index ${through} must not exceed the last index passed to the runtime`,
    );
  if (through > state.appliedIndex) state.appliedIndex = through;
}

/**
 * Handles the input `snapshotSaved`: discards the entries that this node's own snapshot covers. Unless `retainsNothing`
 * is set, it keeps the following entries, up to `retainedBytes` in total:
 * - The last `retainedEntries` entries, for slightly lagging nodes.
 * - The entries after an older snapshot from which a peer is catching up. Without them, the peer would need another
 *   snapshot, and would never catch up if each transfer takes longer than the interval between snapshots.
 *
 * @returns `false` if the snapshot is outdated, and was ignored.
 */
export function compactLog(
  state: EngineState,
  log: EngineLog,
  peers: Iterable<CatchUp>,
  meta: SnapshotMeta,
  retainsNothing = false,
): boolean {
  invariant(
    meta.index <= state.emittedIndex,
    `snapshot index ${meta.index} must not exceed the last index passed to the runtime`,
  );
  const newest = state.snapshot?.index ?? -1;
  if (meta.index < newest || (meta.index === newest && !retainsNothing)) return false;
  const term = log.termAt(meta.index) ?? meta.term;
  invariant(
    meta.term === term,
    `the snapshot through index ${meta.index} must have the term of that entry, ${term}, not ${meta.term}`,
  );
  const effective = state.memberships.at(meta.index);
  invariant(
    effective === undefined || sameMembership(effective, meta.membership),
    `the snapshot through index ${meta.index} must contain the membership in effect at that index`,
  );
  state.snapshot = copySnapshotMeta(meta);
  state.memberships.forgetBefore(meta.index);
  const { retainedEntries, retainedBytes } = state.settings;
  const wanted = retainsNothing ? 0 : Math.max(retainedEntries, entriesToCatchUp(log, peers, meta.index));
  const through = log.discardThrough(retainedAfter(log, meta.index, wanted, retainedBytes));
  if (through !== undefined) state.outbox.report({ type: 'logDiscarded', through });
  return true;
}

/**
 * Returns how many entries to keep for peers that are catching up from an older snapshot, counted back from `covered`,
 * the index of the new snapshot. Unresponsive peers are included, because they may be busy restoring the snapshot. A
 * peer is skipped if the next entry that it needs is already discarded.
 */
function entriesToCatchUp(log: EngineLog, peers: Iterable<CatchUp>, covered: LogIndex): number {
  let entries = 0;
  for (const { catchUpIndex, matchIndex } of peers) {
    if (catchUpIndex === undefined) continue;
    const held = Math.max(catchUpIndex, matchIndex);
    if (held + 1 >= log.firstIndex) entries = Math.max(entries, covered - held);
  }
  return entries;
}

/**
 * Returns the last index to discard. Of the entries that the snapshot covers (up to `covered`), the log keeps the
 * newest ones, within the limits `entriesMax` and `bytesMax`.
 */
function retainedAfter(log: EngineLog, covered: LogIndex, entriesMax: number, bytesMax: number): LogIndex {
  const least = Math.max(covered - entriesMax, log.firstIndex - 1);
  let bytes = 0;
  for (let index = covered; index > least; index--) {
    const entry = log.entryAt(index);
    if (entry !== undefined) bytes += entryBytes(entry.data.length);
    if (bytes > bytesMax) return index;
  }
  return least;
}
