/**
 * Compares the states of a group's replicas while they run. The leader periodically announces its last log index. Each
 * member computes the digest of its state at this index and sends it to all others. A replica that differs from the
 * majority, or from the leader if there is no majority, must stop serving requests. A bug, damaged memory or a
 * nondeterministic state machine has changed that replica's state, so neither its reads nor its snapshots can be
 * trusted.
 *
 * Without a majority, one member must remain in service, or no state would be left to repair the others from. So a
 * leader that has diverged is not the reference: the first voter that has not diverged is. If all voters have diverged,
 * the state of the first one is declared correct.
 */
import type { LogIndex, NodeId } from '@synod/core';
import type { StateMessage } from '../host/host-payload.js';

/** Time between two comparisons, in milliseconds. */
const compareEveryMs = 10_000;

/** Number of ticks after which a comparison is evaluated even if members have not answered. */
const answerTicksMax = 20;

/** Number of ticks between two requests for a comparison. */
const verifyTicks = 5;

/**
 * Number of log entries in a window. The digest of the commands is reset at the start of each window, so that a replica
 * that was restored from a snapshot can compute the digest again, starting with the next window.
 */
const windowEntries = 4_096;

/** Maximum number of bytes of a command that are included in the digest. */
const samplesMax = 16;

/** Result of a comparison that found a difference. */
export interface StateDifference {
  /** Index at which the states were compared. */
  readonly index: LogIndex;
  /** Members whose state differs, in ascending order. */
  readonly differing: readonly NodeId[];
  /** Whether this node is one of them. */
  readonly isOwn: boolean;
}

/** Components that a state check needs. */
export interface StateCheckParts {
  readonly id: NodeId;
  readonly tickMs: number;
  /**
   * Returns the digest of the state; `undefined` for a state machine without one. In that case the applied commands are
   * compared instead.
   */
  readonly digest: (() => string | undefined) | undefined;
  /** Returns `false` between the steps of a command. */
  readonly isReadable: () => boolean;
  /** Returns the current members. Only voters count towards the majority. */
  readonly members: () => readonly { readonly id: NodeId; readonly role: 'voter' | 'learner' }[];
  readonly leader: () => NodeId | undefined;
  /** Returns the last index of the log. */
  readonly lastIndex: () => LogIndex;
  readonly sendState: (to: NodeId, message: StateMessage) => void;
  readonly found: (difference: StateDifference) => void;
  /** Called when the state of this replica equals that of a majority of the voters. */
  readonly confirmed: () => void;
}

/** The comparison in progress, or a recent one. */
interface Round {
  readonly index: LogIndex;
  readonly digests: Map<NodeId, string>;
  /** Members that counted as diverged when they sent their digest. */
  readonly diverged: Set<NodeId>;
  isTaken: boolean;
  ticks: number;
  isEvaluated: boolean;
}

/** State comparisons of one replica. */
export class StateCheck {
  readonly #parts: StateCheckParts;
  readonly #everyTicks: number;
  #ticks = 0;
  #round: Round | undefined;
  /** Index of the state; infinite during a restore, so that no comparison starts. */
  #applied: LogIndex = 0;
  /** Window of the last command, or of the restored snapshot. */
  #window = 0;
  /** Digest of the commands since the start of the window; `undefined` if some of them were not applied here. */
  #log: number | undefined = 0;
  /** Whether this replica counts as diverged. Set by the replica. */
  isDiverged = false;
  /** Whether to ask for comparisons until one has either confirmed or rejected this replica's state. */
  needsResult = false;
  /** Members that counted as diverged after their last comparison. */
  readonly divergedMembers = new Set<NodeId>();

  constructor(parts: StateCheckParts) {
    this.#parts = parts;
    this.#everyTicks = Math.max(4, Math.ceil(compareEveryMs / parts.tickMs));
  }

  /** Must be called before a command is applied, while the state is still that of the previous entry. */
  beforeCommand(index: LogIndex, command: Uint8Array): void {
    const round = this.#round;
    if (round?.isTaken === false && index > round.index) this.#take(round);
    if (this.#parts.digest === undefined) this.#addToLog(index, command);
  }

  /** Records that all entries up to an index have been applied. */
  applied(through: LogIndex): void {
    this.#applied = through;
    if (this.#round?.isTaken === false && through >= this.#round.index) this.#take(this.#round);
  }

  /** Suspends comparisons until the next call of `applied`, because a snapshot is replacing the state. */
  restoring(): void {
    this.#applied = Number.POSITIVE_INFINITY;
    this.#round = undefined;
  }

  /** Records that the snapshot through an index has replaced the state. */
  restored(index: LogIndex): void {
    this.#log = undefined;
    this.#window = Math.floor(index / windowEntries);
  }

  /** Advances the time by one tick. */
  tick(): void {
    const round = this.#round;
    if (round?.isTaken === true) {
      // A round must end before the next one starts. In an idle group both rounds have the same index, so the new one
      // would otherwise be ignored as a duplicate.
      const isOver = ++round.ticks >= this.#everyTicks / 2;
      if (isOver || round.ticks >= answerTicksMax) this.#compareDigests(round, true);
      if (isOver) this.#round = undefined;
    }
    if (++this.#ticks % this.#everyTicks === 0) this.#announce();
    if (!this.needsResult || this.#ticks % verifyTicks !== 0 || this.#parts.digest === undefined) return;
    this.#broadcast({ type: 'verify' });
    if (this.#round?.isEvaluated !== false) this.#announce();
  }

  /** Processes a message from another member. */
  receive(from: NodeId, message: StateMessage): void {
    if (message.type === 'verify') return this.#answerRequest(from);
    if (message.type === 'compare') {
      if (from === this.#parts.leader()) this.#begin(message.index);
      return;
    }
    if (this.#round === undefined || this.#round.index < message.index) this.#begin(message.index);
    const round = this.#round;
    if (round?.index !== message.index) return;
    round.digests.set(from, message.digest);
    if (message.isDiverged === true) round.diverged.add(from);
    this.#compareDigests(round, false);
  }

  /** Starts a comparison if this replica is the leader. */
  #announce(): void {
    const { id, leader, lastIndex } = this.#parts;
    if (leader() !== id) return;
    const index = lastIndex();
    if (index === 0 || index === this.#round?.index) return;
    this.#broadcast({ type: 'compare', index });
    this.#begin(index);
  }

  /** In an idle group no comparison starts while the last one is recent, so its digest is sent again. */
  #answerRequest(from: NodeId): void {
    if (this.#round?.isEvaluated !== false) this.#announce();
    const round = this.#round;
    const digest = round?.digests.get(this.#parts.id);
    if (round === undefined || digest === undefined) return;
    this.#parts.sendState(from, { type: 'digest', index: round.index, digest, isDiverged: this.isDiverged });
  }

  #broadcast(message: StateMessage): void {
    const { id, members, sendState } = this.#parts;
    for (const member of members()) if (member.id !== id) sendState(member.id, message);
  }

  #begin(index: LogIndex): void {
    // If the state has already advanced beyond this index, the digest at the index can no longer be computed.
    if (index < this.#applied || this.#round?.index === index) return;
    if (index === this.#applied && !this.#parts.isReadable()) return;
    this.#round = {
      index,
      digests: new Map(),
      diverged: new Set(),
      isTaken: false,
      ticks: 0,
      isEvaluated: false,
    };
    if (index === this.#applied) this.#take(this.#round);
  }

  /**
   * Adds a command to the digest. Windows start at the same indexes on all replicas, regardless of the entries between
   * commands.
   */
  #addToLog(index: LogIndex, command: Uint8Array): void {
    const window = Math.floor(index / windowEntries);
    if (window !== this.#window) this.#log = 0;
    this.#window = window;
    if (this.#log === undefined) return;
    let digest = Math.imul(this.#log ^ index, 0x01000193) ^ command.length;
    const step = Math.ceil(command.length / samplesMax);
    for (let at = command.length - 1; at >= 0; at -= step)
      digest = Math.imul(digest ^ (command[at] ?? 0), 0x01000193);
    this.#log = digest;
  }

  #take(round: Round): void {
    round.isTaken = true;
    const { id } = this.#parts;
    const digest = this.#parts.digest === undefined ? this.#log : this.#parts.digest();
    if (digest === undefined) return;
    round.digests.set(id, String(digest));
    if (this.isDiverged) round.diverged.add(id);
    this.#broadcast({
      type: 'digest',
      index: round.index,
      digest: String(digest),
      isDiverged: this.isDiverged,
    });
    this.#compareDigests(round, false);
  }

  #compareDigests(round: Round, isLate: boolean): void {
    const { id, members, leader, found } = this.#parts;
    const own = round.digests.get(id);
    if (own === undefined || round.isEvaluated) return;
    if (!isLate && !members().every((member) => round.digests.has(member.id))) return;
    round.isEvaluated = true;
    const voters = members()
      .flatMap((member) => (member.role === 'voter' ? [member.id] : []))
      .sort();
    const decided = decidedDigest(round, voters);
    const right = decided ?? referenceDigest(round, voters, leader() ?? id) ?? own;
    const differing = [...round.digests.keys()]
      .filter((member) => round.digests.get(member) !== right)
      .sort();
    for (const member of round.digests.keys()) {
      const staysDiverged = decided === undefined && round.diverged.has(member);
      if (staysDiverged || differing.includes(member)) this.divergedMembers.add(member);
      else this.divergedMembers.delete(member);
    }
    // Only a digest of the state itself can confirm the state. The digest of the commands covers just the current
    // window.
    if (own === decided && this.#parts.digest !== undefined) this.#parts.confirmed();
    if (own !== right) this.needsResult = false;
    if (differing.length > 0) found({ index: round.index, differing, isOwn: own !== right });
  }
}

/** Returns the digest that confirms a state: that of a majority, or of the first voter if all have diverged. */
function decidedDigest({ digests, diverged }: Round, voters: readonly NodeId[]): string | undefined {
  const ofVoters = voters.flatMap((voter) => digests.get(voter) ?? []);
  const common = ofVoters.find(
    (digest) => ofVoters.filter((other) => other === digest).length * 2 > voters.length,
  );
  return common ?? (voters.every((voter) => diverged.has(voter)) ? ofVoters[0] : undefined);
}

/** Returns the digest that the members are compared with when no majority agrees. */
function referenceDigest(
  { digests, diverged }: Round,
  voters: readonly NodeId[],
  leader: NodeId,
): string | undefined {
  if (!diverged.has(leader)) return digests.get(leader);
  return voters.flatMap((voter) => (diverged.has(voter) ? [] : (digests.get(voter) ?? [])))[0];
}
