/** The state that an engine of any protocol has, and the steps that only concern this state. */
import type { SnapshotMeta } from '../contracts/durable.js';
import type { EngineMessage, EngineStart } from '../engine/engine.js';
import { type Entry, entryBytes, type ProposalId } from '../engine/entry.js';
import type { Role } from '../engine/events.js';
import { checkMembership, type Membership, sameMembership } from '../engine/membership.js';
import { InvariantViolation, invariant } from '../errors.js';
import type { LogIndex, LogPosition, NodeId, Term } from '../ids.js';
import { Random } from '../random.js';
import type { Lease } from './lease.js';
import { Memberships } from './memberships.js';
import type { SharedSettings } from './options.js';
import { Outbox } from './outbox.js';
import { ReadBarriers } from './read-barriers.js';
import { endRepairIfComplete, type Repair } from './repair.js';

/** The fields that the state of every engine has. An engine extends them by its log, terms and votes. */
export interface EngineState<Message extends EngineMessage = EngineMessage> {
  readonly id: NodeId;
  settings: SharedSettings;
  readonly random: Random;
  readonly startNumber: number;
  /** Whether `startNumber` is durable. Only then may messages contain it. */
  startNumberDurable: boolean;
  /** Why this node no longer takes part in the protocol: its disk has lost data that it had acknowledged. */
  dataLoss: string | undefined;
  /** Set while the log may lack acknowledged entries. The node then neither votes nor campaigns. */
  repair: Repair | undefined;
  readonly memberships: Memberships;
  membership: Membership;
  /** All other members: voters, outgoing voters and learners. */
  peers: readonly NodeId[];
  /** Index of a committed membership without this node, as a voter reported it; 0 or absent if none did. */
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
  /** Factor on the election timeout; 1 unless elections have been slow since this node last knew a leader. */
  electionBackoff: number;
  /** Value of `ticks` at which that factor is reset. */
  backoffEndTick: number;
  /** The term in which a late vote last doubled that factor. */
  backoffTerm: Term;
  /** Ticks since the engine was started, including missed ones. */
  ticks: number;
  /** Ticks since the last message from a leader of any term, capped at `electionTicks`. */
  ticksSinceLeader: number;
  /** Sequence number of the oldest pending save at the last tick. */
  stalledSave: number;
  /** Number of ticks for which that save has been the oldest. */
  stalledTicks: number;
  /** The leader's lease; `undefined` on other nodes and when leases are off. */
  lease: Lease | undefined;
  transfer: Transfer | undefined;
  /** Bytes of this leader's uncommitted commands, including queued ones. */
  uncommittedBytes: number;
  reads: ReadBarriers;
  /** This node's proposals whose entries were replaced in its log, by index. Another node may still commit them. */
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

/** What the compaction of the log needs from a leader's replication state of one peer. */
export interface CatchUp {
  readonly matchIndex: LogIndex;
  /** Index of the snapshot from which the peer is catching up; `undefined` once it has all committed entries. */
  readonly catchUpIndex: LogIndex | undefined;
}

/** What the shared steps need from the in-memory log of an engine. */
export interface EngineLog {
  /** First index that was not discarded. */
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly durableIndex: LogIndex;
  /** Returns the entry at an index, or `undefined` if the log does not have it. */
  entryAt(index: LogIndex): Entry | undefined;
  /** Returns the term of the entry at an index, or `undefined` if the log does not know it. */
  termAt(index: LogIndex): Term | undefined;
  /** Returns the last discarded position, or `undefined` if there was nothing to discard. */
  discardThrough(index: LogIndex): LogPosition | undefined;
}

/**
 * Returns the shared fields of a follower that has recovered its snapshot. The engine adds what its log contains.
 *
 * @param lastStart - The stored start number; 0 at the first start.
 */
export function initialState<Message extends EngineMessage>(
  { id, seed, membership: founders, recovered: { snapshot, damage }, savesInFlightMax }: EngineStart,
  settings: SharedSettings,
  lastStart: number,
): Omit<EngineState<Message>, 'settings' | 'membership' | 'peers' | 'commitIndex'> {
  const covered = snapshot?.index ?? 0;
  const membership = snapshot?.membership ?? checkMembership(founders);
  const outbox = new Outbox<Message>(savesInFlightMax);
  if (snapshot !== undefined) outbox.addSnapshotWork({ type: 'install', meta: snapshot });
  return {
    id,
    random: new Random(seed),
    startNumber: lastStart + (damage?.starts ?? 0) + 1,
    startNumberDurable: false,
    dataLoss: undefined,
    repair: damage && { reason: damage.reason, through: undefined },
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

/** Counts a tick and the `missed` ones before it, and for how long the oldest pending save has not changed. */
export function countTick(state: EngineState, missed: number): void {
  const { lastSave, durableSave } = state.outbox;
  const oldestSave = lastSave === durableSave ? 0 : durableSave + 1;
  state.ticks += 1 + missed;
  if (state.ticksSinceLeader < state.settings.electionTicks) state.ticksSinceLeader++;
  state.stalledTicks = oldestSave === 0 || oldestSave !== state.stalledSave ? 0 : state.stalledTicks + 1;
  state.stalledSave = oldestSave;
}

/** Whether the oldest save has taken `saveTicksMax` ticks or more. */
export function diskStalls(state: EngineState): boolean {
  return state.stalledTicks >= state.settings.saveTicksMax;
}

/**
 * Whether the host has yet to report entries or a snapshot as applied. It gets no further entries until then: if an
 * exception made it skip some, its state machine must stall and not continue after the gap.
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
  endRepairIfComplete(state);
}

/**
 * Handles the input `snapshotSaved`: discards the entries that this node's own snapshot covers, except some that are kept
 * for slightly lagging nodes. It also keeps those that a peer needs after the snapshot that it was sent: otherwise a peer
 * whose transfer outlasts the interval between snapshots would get snapshots forever. `retainedBytes` limits both.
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
  state.snapshot = meta;
  state.memberships.forgetBefore(meta.index);
  const { retainedEntries, retainedBytes } = state.settings;
  const wanted = retainsNothing ? 0 : Math.max(retainedEntries, entriesToCatchUp(log, peers, meta.index));
  const through = log.discardThrough(retainedAfter(log, meta.index, wanted, retainedBytes));
  if (through !== undefined) state.outbox.report({ type: 'logDiscarded', through });
  return true;
}

/**
 * Returns how many of the entries up to `covered` are needed by peers that catch up from a snapshot. A silent peer counts
 * too, because it may be restoring the snapshot. One whose next entry is already discarded does not.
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

/** Returns the last index that may be discarded, so that the newest entries up to `covered` stay, within both limits. */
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
