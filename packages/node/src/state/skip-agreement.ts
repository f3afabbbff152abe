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
  ByteReader,
  ByteWriter,
  DecodeError,
  InvalidArgumentError,
  type LogIndex,
  type LogPosition,
  MajorityQuorum,
  type Membership,
  type NodeId,
  type Term,
} from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import type { Marks } from '../disk/marks.js';
import { SkipTooLateError } from '../errors.js';
import type { LoopCore } from '../loop/loop-core.js';
import { payloadKinds } from '../loop/payloads.js';
import type { Divergence } from './divergence.js';

interface Loop extends LoopCore {
  readonly marks: Marks;
  readonly divergence: Divergence;
}

/** Number of ticks between two questions about a decided command to a node that has not answered. */
const askTicks = 20;

/** The messages. Each is sent as its position in this list, with the index and the term of the command. */
const messages = [
  // Questions: does the receiver skip the command? The second says that a majority has already agreed.
  'question',
  'decidedQuestion',
  // Answers: the sender has applied the command, skips it too, has it in its snapshot, or knows that a majority agrees.
  'applied',
  'agrees',
  'inSnapshot',
  'decided',
  // Sent without a question.
  'decision',
] as const;
type SkipMessage = (typeof messages)[number];

interface Question {
  readonly at: LogPosition;
  /** The membership at the command's index. */
  readonly membership: Membership;
  readonly agreeing: Set<NodeId>;
  /** Nodes whose snapshot covers the command. */
  readonly inSnapshot: Set<NodeId>;
  /** Whether the command is decided, and the decision is stored. */
  maySkip: boolean;
}

/**
 * Returns the commands to skip: those of the option `skipCommands`, and those that were skipped in the snapshot.
 *
 * @param snapshotIndex - Last index that the stored snapshot covers.
 * @throws {@link SkipTooLateError} when the snapshot covers a command that was not listed before.
 */
export function resolveSkips(
  listed: readonly LogPosition[],
  marks: ReadonlyMap<string, string>,
  snapshotIndex: LogIndex,
): readonly LogPosition[] {
  const covered = readPositions(marks.get('skipped')).filter(({ index }) => index <= snapshotIndex);
  const skips = [...covered, ...listed.filter(({ index }) => index > snapshotIndex)];
  const late = listed.find(({ index }) => !skips.some((skip) => skip.index === index));
  if (late !== undefined) throw new SkipTooLateError(late.index, snapshotIndex);
  return skips;
}

/** Commands that one node skips. */
export class SkipAgreement {
  /** Resolves when the list of the commands is durable. No snapshot may be stored before that. */
  readonly recorded: Promise<void>;
  readonly #loop: Loop;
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

  constructor(loop: Loop, skips: readonly LogPosition[]) {
    this.#loop = loop;
    this.#skips = new Map(skips.map((skip) => [skip.index, skip]));
    this.#decided = readPositions(loop.marks.get('decided'));
    this.recorded = loop.marks.set('skipped', writePositions(skips));
  }

  /** Explains what the state machine waits for; `undefined` if it does not wait. */
  get waitsFor(): string | undefined {
    for (const { at, agreeing } of this.#questions.values()) {
      // A snapshot may have covered the command in the meantime.
      if (this.#isDecided(at) || at.index <= this.#loop.applier.index) continue;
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

  /** Returns whether a listed command that the state machine has reached may be skipped. The first call asks the others. */
  maySkip(index: LogIndex, membership: Membership): boolean {
    const asked = this.#questions.get(index);
    if (asked !== undefined) return asked.maySkip;
    const at = this.#skips.get(index);
    invariant(at !== undefined, `the command at index ${index} must be listed`);
    const question = {
      at,
      membership,
      agreeing: new Set([this.#loop.id]),
      inSnapshot: new Set<NodeId>(),
      maySkip: false,
    };
    this.#questions.set(index, question);
    this.#send(at);
    if (this.#isDecided(at)) this.#skipWhenStored(index);
    else this.#count(question);
    return false;
  }

  /** Advances the time by one tick. */
  tick(): void {
    // A voter that is about to leave may be connected only briefly.
    for (const { at } of this.#questions.values())
      if (!this.#isDecided(at) && at.index > this.#loop.applier.index) this.#send(at);
    if (++this.#ticks % askTicks !== 0) return;
    // A payload can be dropped, so the decisions are repeated.
    this.#told.clear();
    for (const at of this.#skips.values())
      if (this.#questions.has(at.index) || at.index <= this.#loop.applier.index) this.#send(at);
  }

  /** Tells a peer the decisions if it may lack them. Must be called before its engine messages are processed. */
  heardFrom(peer: NodeId): void {
    if (this.#decided.length === 0 || this.#told.has(peer)) return;
    this.#told.add(peer);
    for (const at of this.#decided) this.#post(peer, at, 'decision');
  }

  /** Records that the connection to a peer was lost. The peer may come back without the decisions. */
  peerDown(peer: NodeId): void {
    this.#told.delete(peer);
  }

  /**
   * Processes a payload from a peer.
   *
   * @throws DecodeError when the bytes are not such a message.
   */
  receive(from: NodeId, payload: Uint8Array): void {
    const reader = new ByteReader(payload.subarray(1));
    const message = messages[reader.u8()];
    const at = { index: reader.varint(), term: reader.varint() };
    reader.end();
    if (message === undefined)
      throw new DecodeError('the message about a command to skip has an unknown type');
    if (message === 'decision') this.#decide(at);
    else if (message === 'question' || message === 'decidedQuestion')
      this.#asked(from, at, message !== 'question');
    else this.#answered(from, at.index, message);
  }

  #asked(from: NodeId, at: LogPosition, isDecided: boolean): void {
    const { applier, digest, divergence } = this.#loop;
    const skip = this.#skips.get(at.index);
    if (skip?.term === at.term) {
      if (isDecided) this.#decide(skip);
      return this.#post(from, at, this.#isDecided(skip) ? 'decided' : 'agrees');
    }
    if (applier.index < at.index) return;
    const hasApplied = applier.hasApplied(at.index);
    if (!isDecided) return this.#post(from, at, hasApplied ? 'applied' : 'inSnapshot');
    if (this.#missed.has(at.index) || !(hasApplied || digest !== undefined)) return;
    this.#missed.add(at.index);
    const recorded = divergence.suspect(at.index);
    if (!hasApplied) return;
    const message =
      `${from} and a majority skip the command at index ${at.index} (term ${at.term}), but this node has applied it: ` +
      'restart this node with the same skipCommands only if its snapshot is older than this index. Otherwise replace the node';
    void recorded.then(() => this.#loop.fail(new InvalidArgumentError(message)));
  }

  #answered(from: NodeId, index: LogIndex, answer: SkipMessage): void {
    const question = this.#questions.get(index);
    if (answer === 'inSnapshot') question?.inSnapshot.add(from);
    else if (answer !== 'applied') question?.agreeing.add(from);
    const at = this.#skips.get(index);
    if (at === undefined || this.#isDecided(at)) return;
    if (answer === 'decided') return this.#decide(at);
    if (question === undefined) return;
    if (answer !== 'applied') return this.#count(question);
    const message =
      `${from} has applied the command at index ${index}, so it must not be skipped here: ` +
      'start this node without skipCommands. If it stops at the command again, its code or platform differs from the others';
    this.#loop.fail(new InvalidArgumentError(message));
  }

  #count(question: Question): void {
    const { agreeing, inSnapshot, membership, at } = question;
    const vote = new MajorityQuorum(membership).voteResult(
      (id) => agreeing.has(id) || (inSnapshot.has(id) ? false : undefined),
    );
    if (vote === 'lost' && at.index > this.#loop.applier.index) {
      const message =
        `the snapshots of ${[...inSnapshot].join(', ')} cover the command at index ${at.index}, and it is not in their skipCommands. ` +
        'If they applied it, start this node without skipCommands. If they skipped it, start them with skipCommands again';
      return this.#loop.fail(new InvalidArgumentError(message));
    }
    if (vote !== 'won') return;
    this.#decide(at);
  }

  #isDecided(at: LogPosition): boolean {
    return this.#decided.some(({ index, term }) => index === at.index && term === at.term);
  }

  #decide(at: LogPosition): void {
    if (this.#isDecided(at)) return;
    const { marks, members } = this.#loop;
    this.#decided.push(at);
    this.#stored = marks.set('decided', writePositions(this.#decided));
    this.#told.clear();
    for (const { id } of members.membership.members) if (id !== this.#loop.id) this.#post(id, at, 'decision');
    if (this.termAt(at.index) !== at.term) return;
    this.#send(at);
    this.#skipWhenStored(at.index);
  }

  /** The next command may stop this node, and those who could tell it the decision again may be gone by its restart. */
  #skipWhenStored(index: LogIndex): void {
    const question = this.#questions.get(index);
    if (question === undefined) return;
    void this.#stored.then(() => {
      question.maySkip = true;
      this.#loop.schedule();
    });
  }

  /** Asks the members at the command's index that have not agreed, and the current members until it is decided. */
  #send(at: LogPosition): void {
    const question = this.#questions.get(at.index);
    const silent = question?.membership.members.filter(({ id }) => !question.agreeing.has(id)) ?? [];
    const isDecided = this.#isDecided(at);
    const asked = isDecided ? silent : [...silent, ...this.#loop.members.membership.members];
    for (const id of new Set(asked.map((member) => member.id)))
      if (id !== this.#loop.id) this.#post(id, at, isDecided ? 'decidedQuestion' : 'question');
  }

  #post(to: NodeId, { index, term }: LogPosition, message: SkipMessage): void {
    const writer = new ByteWriter();
    writer.u8(payloadKinds.skip);
    writer.u8(messages.indexOf(message));
    writer.varint(index);
    writer.varint(term);
    this.#loop.transport.send(to, writer.take());
  }
}

function readPositions(mark = ''): LogPosition[] {
  return [...mark.matchAll(/(\d+)@(\d+)/g)].map(([, index, term]) => ({
    index: Number(index),
    term: Number(term),
  }));
}

function writePositions(positions: readonly LogPosition[]): string | undefined {
  return positions.length === 0
    ? undefined
    : positions.map(({ index, term }) => `${index}@${term}`).join(' ');
}
