/**
 * Ensures that a command is skipped on all nodes or on none. An operator lists the commands that make the state machine
 * throw on every node. A node that reaches such a command asks the others before it skips it:
 *
 * - A node agrees if it has listed the command before its snapshot covered it, even if the snapshot covers it now.
 *   Otherwise a node that was down while the others skipped could never continue. A snapshot does not record which
 *   commands were skipped, so the list is stored as a mark. A command that is listed too late is refused.
 * - A node disagrees if it has applied the command. The state of the asking node would diverge, so the asking node
 *   stops instead of skipping.
 * - A node whose restored snapshot covers the command cannot tell whether it was applied. If so many nodes give this
 *   answer that no majority can agree, the asking node stops.
 * - Other nodes do not answer yet.
 *
 * The command is skipped once a majority of the voters at its index agrees. Later voters do not count, because they need
 * not overlap with a majority that has applied it. The remaining nodes are asked until each has answered.
 * If one of them has applied the command in the meantime, that node stops, because its state differs from that of the
 * majority. A node that cannot tell does not answer calls until its state has been compared.
 *
 * The voters at that index may leave before a lagging, restarted or new node gets there, and even before it lists the
 * command. So every node stores each decision that it learns of, and tells it to its peers without being asked. It does
 * so before it processes a peer's engine messages. The nodes that acknowledge a change of members are therefore told
 * before that change lets the others leave.
 */
import {
  type ByteReader,
  ByteWriter,
  DecodeError,
  InvalidArgumentError,
  type LogIndex,
  type LogPosition,
  MajorityQuorum,
  type Membership,
  type NodeId,
  type Term,
  type Transport,
} from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import { SkipTooLateError } from '../errors.js';
import type { Marks } from '../host/marks.js';
import type { ApplyLoop } from './apply-loop.js';
import { payloadKinds } from './payload.js';

/** Number of ticks between two questions about a decided command to a node that has not answered. */
const askTicks = 20;

/** Encoding of the answers. */
const answers = { applied: 0, agrees: 1, inSnapshot: 2, decided: 3 } as const;

/** Components that a skip agreement needs. */
export interface SkipParts {
  /** This node. */
  readonly id: NodeId;
  readonly group: number;
  readonly transport: Transport;
  /** Commands to skip. */
  readonly skips: readonly LogPosition[];
  readonly marks: Marks;
  /** Returns the newest membership that this node knows. */
  readonly currentMembership: () => Membership;
  /** Progress of the state machine. */
  readonly applied: Pick<ApplyLoop<unknown>, 'index' | 'hasApplied'>;
  /** Called when a command may be skipped. */
  readonly agreed: (index: LogIndex) => void;
  /** Called when a majority skips a command that this node has applied, or that it may have applied. */
  readonly missed: (index: LogIndex) => Promise<void>;
  /** Whether the state can be confirmed by a comparison. */
  readonly hasDigest: boolean;
  /** Called when the states of the nodes would diverge. */
  readonly failed: (cause: unknown) => void;
}

interface Question {
  readonly at: LogPosition;
  /** The membership at the command's index. */
  readonly membership: Membership;
  readonly agreeing: Set<NodeId>;
  /** Nodes whose snapshot covers the command. */
  readonly inSnapshot: Set<NodeId>;
}

/**
 * Checks and records the commands that a group skips.
 *
 * @param listed - The option `skipCommands`.
 * @param snapshotIndex - Last index that the stored snapshot covers.
 * @returns The listed commands, with those that were skipped in the snapshot, and a promise that resolves when they are
 * recorded. No snapshot may be stored before that.
 * @throws {@link SkipTooLateError} when the snapshot covers a command that was not listed before.
 */
export function recordSkips(
  marks: Marks,
  group: number,
  listed: readonly LogPosition[],
  snapshotIndex: LogIndex,
): { readonly skips: readonly LogPosition[]; readonly recorded: Promise<void> } {
  const stored = loadPositions(marks, `skipped-${group}`);
  const ahead = listed.filter(({ index }) => index > snapshotIndex);
  const skips = [...stored.filter(({ index }) => index <= snapshotIndex), ...ahead];
  const late = listed.find(({ index }) => !skips.some((skip) => skip.index === index));
  if (late !== undefined) throw new SkipTooLateError(group, late.index, snapshotIndex);
  return { skips, recorded: storePositions(marks, `skipped-${group}`, skips) };
}

function loadPositions(marks: Marks, name: string): LogPosition[] {
  const matches = [...(marks.get(name) ?? '').matchAll(/(\d+)@(\d+)/g)];
  return matches.map(([, index, term]) => ({ index: Number(index), term: Number(term) }));
}

function storePositions(marks: Marks, name: string, positions: readonly LogPosition[]): Promise<void> {
  const text = positions.map(({ index, term }) => `${index}@${term}`).join(' ');
  return marks.set(name, text === '' ? undefined : text);
}

/** Commands that one replica skips. */
export class SkipAgreement {
  readonly #parts: SkipParts;
  readonly #skips: ReadonlyMap<LogIndex, LogPosition>;
  /** Commands that a majority of the voters at their index has agreed to skip, whether or not this node lists them. */
  readonly #decided: LogPosition[];
  /** Peers that were recently told all decisions. */
  readonly #told = new Set<NodeId>();
  readonly #questions = new Map<LogIndex, Question>();
  /** Indexes of the commands that a majority skips, and that were reported as missed. */
  readonly #missed = new Set<LogIndex>();
  /** Resolves when the decisions are durable, or the disk has refused them. */
  #stored = Promise.resolve();
  #ticks = 0;

  constructor(parts: SkipParts) {
    this.#parts = parts;
    this.#skips = new Map(parts.skips.map((skip) => [skip.index, skip]));
    this.#decided = loadPositions(parts.marks, `decided-${parts.group}`);
  }

  /** Explains what the state machine waits for; `undefined` if it does not wait. */
  get waitsFor(): string | undefined {
    for (const { at, agreeing } of this.#questions.values()) {
      // A snapshot may have covered the command in the meantime.
      if (this.#isDecided(at) || at.index <= this.#parts.applied.index) continue;
      return (
        `the command at index ${at.index} will be skipped once a majority of the ` +
        `voters list it in skipCommands: so far only ${[...agreeing].join(', ')}`
      );
    }
    return undefined;
  }

  /** Returns the term of the command to skip at an index; `undefined` if there is none. */
  termAt(index: LogIndex): Term | undefined {
    return this.#skips.get(index)?.term;
  }

  /** Asks the other nodes, because the state machine has reached a command to skip. */
  ask(index: LogIndex, membership: Membership): void {
    const at = this.#skips.get(index);
    invariant(at !== undefined, `the command at index ${index} must be listed`);
    const question = { at, membership, agreeing: new Set([this.#parts.id]), inSnapshot: new Set<NodeId>() };
    this.#questions.set(index, question);
    this.#send(at);
    if (this.#isDecided(at)) this.#skipWhenStored(index);
    else this.#count(question);
  }

  /** Advances the time by one tick. */
  tick(): void {
    // A voter that is about to leave may be connected only briefly.
    for (const { at } of this.#questions.values())
      if (!this.#isDecided(at) && at.index > this.#parts.applied.index) this.#send(at);
    if (++this.#ticks % askTicks !== 0) return;
    // A payload can be dropped, so the decisions are repeated.
    this.#told.clear();
    for (const at of this.#skips.values())
      if (this.#questions.has(at.index) || at.index <= this.#parts.applied.index) this.#send(at);
  }

  /** Tells a peer the decisions if it may lack them. Must be called before its engine messages are processed. */
  heardFrom(peer: NodeId): void {
    if (this.#decided.length === 0 || this.#told.has(peer)) return;
    this.#told.add(peer);
    for (const at of this.#decided) this.#tell(peer, at);
  }

  /** Records that the connection to a peer was lost. The peer may come back without the decisions. */
  peerDown(peer: NodeId): void {
    this.#told.delete(peer);
  }

  /** Processes a decision that a peer passes on. */
  decision(reader: ByteReader): void {
    const at = { index: reader.varint(), term: reader.varint() };
    reader.end();
    this.#decide(at);
  }

  /** Processes a question from a peer. */
  question(from: NodeId, reader: ByteReader): void {
    const at = { index: reader.varint(), term: reader.varint() };
    const isDecided = reader.boolean();
    reader.end();
    const { applied, failed, missed, hasDigest } = this.#parts;
    const skip = this.#skips.get(at.index);
    if (skip?.term === at.term) {
      if (isDecided) this.#decide(skip);
      return this.#answer(from, at, this.#isDecided(skip) ? answers.decided : answers.agrees);
    }
    if (applied.index < at.index) return;
    const hasApplied = applied.hasApplied(at.index);
    if (!isDecided) return this.#answer(from, at, hasApplied ? answers.applied : answers.inSnapshot);
    if (this.#missed.has(at.index) || !(hasApplied || hasDigest)) return;
    this.#missed.add(at.index);
    const recorded = missed(at.index);
    if (!hasApplied) return;
    const message =
      `${from} and a majority skip the command at index ${at.index} (term ${at.term}), but this node has applied it: ` +
      'restart this node with the same skipCommands only if its snapshot is older than this index. Otherwise replace the node';
    void recorded.then(() => failed(new InvalidArgumentError(message)));
  }

  /** Processes an answer from a peer. */
  answer(from: NodeId, reader: ByteReader): void {
    const index = reader.varint();
    const answer = reader.u8();
    reader.end();
    if (answer > answers.decided) throw new DecodeError(`${answer} is not an answer about a command to skip`);
    const question = this.#questions.get(index);
    if (answer === answers.inSnapshot) question?.inSnapshot.add(from);
    else if (answer !== answers.applied) question?.agreeing.add(from);
    const at = this.#skips.get(index);
    if (at === undefined || this.#isDecided(at)) return;
    if (answer === answers.decided) return this.#decide(at);
    if (question === undefined) return;
    if (answer !== answers.applied) return this.#count(question);
    const message =
      `${from} has applied the command at index ${index}, so it must not be skipped here: ` +
      'start this node without skipCommands. If it stops at the command again, its code or platform differs from the others';
    this.#parts.failed(new InvalidArgumentError(message));
  }

  #count(question: Question): void {
    const { agreeing, inSnapshot, membership, at } = question;
    const vote = new MajorityQuorum(membership).voteResult(
      (id) => agreeing.has(id) || (inSnapshot.has(id) ? false : undefined),
    );
    if (vote === 'lost' && at.index > this.#parts.applied.index) {
      const message =
        `the snapshots of ${[...inSnapshot].join(', ')} cover the command at index ${at.index}, and it is not in their skipCommands. ` +
        'If they applied it, start this node without skipCommands. If they skipped it, start them with skipCommands again';
      return this.#parts.failed(new InvalidArgumentError(message));
    }
    if (vote !== 'won') return;
    this.#decide(at);
  }

  #isDecided(at: LogPosition): boolean {
    return this.#decided.some(({ index, term }) => index === at.index && term === at.term);
  }

  #decide(at: LogPosition): void {
    if (this.#isDecided(at)) return;
    const { marks, group, currentMembership } = this.#parts;
    this.#decided.push(at);
    this.#stored = storePositions(marks, `decided-${group}`, this.#decided);
    this.#told.clear();
    for (const { id } of currentMembership().members) if (id !== this.#parts.id) this.#tell(id, at);
    if (this.termAt(at.index) !== at.term) return;
    this.#send(at);
    this.#skipWhenStored(at.index);
  }

  /** The next command may stop this node, and those who could tell it the decision again may be gone by its restart. */
  #skipWhenStored(index: LogIndex): void {
    void this.#stored.then(() => this.#parts.agreed(index));
  }

  /** Asks the members at the command's index that have not agreed, and the current members until it is decided. */
  #send(at: LogPosition): void {
    const { transport, currentMembership } = this.#parts;
    const question = this.#questions.get(at.index);
    const silent = question?.membership.members.filter(({ id }) => !question.agreeing.has(id)) ?? [];
    const isDecided = this.#isDecided(at);
    const asked = isDecided ? silent : [...silent, ...currentMembership().members];
    for (const id of new Set(asked.map((member) => member.id))) {
      if (id === this.#parts.id) continue;
      const writer = new ByteWriter();
      writer.u8(payloadKinds.skipQuestion);
      writer.varint(at.index);
      writer.varint(at.term);
      writer.boolean(isDecided);
      transport.send(id, writer.take());
    }
  }

  #tell(to: NodeId, { index, term }: LogPosition): void {
    const writer = new ByteWriter();
    writer.u8(payloadKinds.skipDecision);
    writer.varint(index);
    writer.varint(term);
    this.#parts.transport.send(to, writer.take());
  }

  #answer(to: NodeId, { index }: LogPosition, answer: number): void {
    const writer = new ByteWriter();
    writer.u8(payloadKinds.skipAnswer);
    writer.varint(index);
    writer.u8(answer);
    this.#parts.transport.send(to, writer.take());
  }
}
