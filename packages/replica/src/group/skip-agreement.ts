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
 * The command is skipped once a majority of the voters agrees. The remaining nodes are asked until each has answered.
 * If one of them has applied the command in the meantime, that node stops, because its state differs from that of the
 * majority. A node that cannot tell does not answer calls until its state has been compared.
 */
import {
  type ByteReader,
  ByteWriter,
  DecodeError,
  type GroupId,
  InvalidArgumentError,
  type LogIndex,
  type LogPosition,
  MajorityQuorum,
  type Membership,
  type NodeId,
  type Term,
  type Transport,
} from '@synod/core';
import { SkipTooLateError } from '../errors.js';
import type { Marks } from '../host/marks.js';
import type { ApplyLoop } from './apply-loop.js';
import { payloadKinds } from './payload.js';

/** Number of ticks between two questions to a node that has not answered. */
const askTicks = 20;

/** Encoding of the answers. */
const answers = { applied: 0, agrees: 1, inSnapshot: 2 } as const;

/** Components that a skip agreement needs. */
export interface SkipParts {
  /** This node. */
  readonly id: NodeId;
  readonly group: GroupId;
  readonly transport: Transport;
  /** Commands to skip. */
  readonly skips: readonly LogPosition[];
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
  readonly membership: Membership;
  readonly agreeing: Set<NodeId>;
  /** Nodes whose snapshot covers the command. */
  readonly inSnapshot: Set<NodeId>;
  isDecided: boolean;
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
  group: GroupId,
  listed: readonly LogPosition[],
  snapshotIndex: LogIndex,
): { readonly skips: readonly LogPosition[]; readonly recorded: Promise<void> } {
  const name = `skipped-${group}`;
  const covered = [...(marks.get(name) ?? '').matchAll(/(\d+)@(\d+)/g)]
    .map(([, index, term]) => ({ index: Number(index), term: Number(term) }))
    .filter(({ index }) => index <= snapshotIndex);
  const skips = [...covered, ...listed.filter(({ index }) => index > snapshotIndex)];
  const late = listed.find(({ index }) => !skips.some((skip) => skip.index === index));
  if (late !== undefined) throw new SkipTooLateError(group, late.index, snapshotIndex);
  const text = skips.map(({ index, term }) => `${index}@${term}`).join(' ');
  return { skips, recorded: marks.set(name, text === '' ? undefined : text) };
}

/** Commands that one replica skips. */
export class SkipAgreement {
  readonly #parts: SkipParts;
  readonly #terms: ReadonlyMap<LogIndex, Term>;
  readonly #questions = new Map<LogIndex, Question>();
  /** Indexes of the commands that a majority skips, and that were reported as missed. */
  readonly #missed = new Set<LogIndex>();
  #ticks = 0;

  constructor(parts: SkipParts) {
    this.#parts = parts;
    this.#terms = new Map(parts.skips.map(({ index, term }) => [index, term]));
  }

  /** Explains what the state machine waits for; `undefined` if it does not wait. */
  get waitsFor(): string | undefined {
    for (const { at, agreeing, isDecided } of this.#questions.values()) {
      // A snapshot may have covered the command in the meantime.
      if (isDecided || at.index <= this.#parts.applied.index) continue;
      return (
        `the command at index ${at.index} will be skipped once a majority of the ` +
        `voters list it in skipCommands: so far only ${[...agreeing].join(', ')}`
      );
    }
    return undefined;
  }

  /** Returns the term of the command to skip at an index; `undefined` if there is none. */
  termAt(index: LogIndex): Term | undefined {
    return this.#terms.get(index);
  }

  /** Asks the other nodes, because the state machine has reached a command to skip. */
  ask(at: LogPosition, membership: Membership): void {
    const question = {
      at,
      membership,
      agreeing: new Set([this.#parts.id]),
      inSnapshot: new Set<NodeId>(),
      isDecided: false,
    };
    this.#questions.set(at.index, question);
    this.#send(question);
    this.#count(question);
  }

  /** Advances the time by one tick. */
  tick(): void {
    if (this.#questions.size === 0 || ++this.#ticks % askTicks !== 0) return;
    for (const question of this.#questions.values()) this.#send(question);
  }

  /** Processes a question from a peer. */
  question(from: NodeId, reader: ByteReader): void {
    const at = { index: reader.varint(), term: reader.varint() };
    const isDecided = reader.boolean();
    reader.end();
    const { applied, failed, missed, hasDigest } = this.#parts;
    if (this.#terms.get(at.index) === at.term) return this.#answer(from, at, answers.agrees);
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
    if (answer > answers.inSnapshot)
      throw new DecodeError(`${answer} is not an answer about a command to skip`);
    const question = this.#questions.get(index);
    if (question === undefined) return;
    if (answer !== answers.applied) {
      (answer === answers.agrees ? question.agreeing : question.inSnapshot).add(from);
      return this.#count(question);
    }
    if (question.isDecided) return;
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
    if (question.isDecided) return;
    if (vote === 'lost' && at.index > this.#parts.applied.index) {
      const message =
        `the snapshots of ${[...inSnapshot].join(', ')} cover the command at index ${at.index}, and it is not in their skipCommands. ` +
        'If they applied it, start this node without skipCommands. If they skipped it, start them with skipCommands again';
      return this.#parts.failed(new InvalidArgumentError(message));
    }
    if (vote !== 'won') return;
    question.isDecided = true;
    this.#send(question);
    this.#parts.agreed(at.index);
  }

  #send({ at, membership, agreeing, isDecided }: Question): void {
    const { transport, group } = this.#parts;
    for (const { id } of membership.members) {
      if (agreeing.has(id)) continue;
      const writer = new ByteWriter();
      writer.u8(payloadKinds.skipQuestion);
      writer.varint(at.index);
      writer.varint(at.term);
      writer.boolean(isDecided);
      transport.send(id, group, writer.take());
    }
  }

  #answer(to: NodeId, { index }: LogPosition, answer: number): void {
    const writer = new ByteWriter();
    writer.u8(payloadKinds.skipAnswer);
    writer.varint(index);
    writer.u8(answer);
    this.#parts.transport.send(to, this.#parts.group, writer.take());
  }
}
