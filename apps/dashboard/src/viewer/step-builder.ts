/** Groups the inputs of one node's consensus engine, and their effects (outputs), into steps for the viewer. */
import type { Effects, EngineEvent, EngineInput, EngineStatus, Entry } from '@synod/core';
import type { DisplayedState } from '../components/marks.js';
import type { Message } from './protocols.js';
import { type Flight, fields, type Mark, type NodeState, type Step } from './trace.js';

const none: readonly never[] = [];

/** Builds the steps of one node, one after another. */
export class StepBuilder {
  readonly sent: Flight[] = [];
  readonly received: Flight[] = [];
  readonly #inputs: Step['inputs'][number][] = [];
  readonly #events: EngineEvent[] = [];
  readonly #saved: Entry[] = [];
  readonly #notes: string[] = [];
  #mark: Mark | undefined;
  #state: NodeState | undefined;

  /** Adds an input. Incoming messages are ignored here: the caller must add them to `received`. */
  input({ type }: EngineInput<Message>): void {
    if (type !== 'receive' && !this.#inputs.includes(type)) this.#inputs.push(type);
  }

  /** Adds effects. Outgoing messages are ignored here: the caller must add each to `sent` when it leaves the node. */
  effects({ events, save, refused }: Effects<Message>): void {
    for (const event of events) {
      this.#events.push(event);
      this.#mark ??= markOf(event);
    }
    for (const entry of save?.entries ?? none) this.#saved.push(entry);
    for (const { subject, effect, reason } of refused) {
      const verb = effect === 'none' ? 'refuses' : 'does not know the outcome of';
      this.note(`${verb} a ${subject.type === 'proposal' ? 'write' : subject.type}: ${reason}`, 'note');
    }
  }

  /** Adds a sentence to the step's description, unless it is already there. `mark` flags the step as important. */
  note(text: string, mark?: Mark): void {
    if (!this.#notes.includes(text)) this.#notes.push(text);
    this.#mark ??= mark;
  }

  /** Completes the step. Returns `undefined` if nothing visible happened, as with most ticks. */
  finish(
    status: EngineStatus,
    place: Pick<Step, 'atUs' | 'cause'> & { recordedStep?: number; role?: DisplayedState | undefined },
  ): Step | undefined {
    const { term, leader, commitIndex, appliedIndex, firstIndex, lastIndex } = status;
    const before = this.#state;
    // Equal strings and states are shared between steps, to save memory.
    const explanation = before?.explanation === status.explanation ? before.explanation : status.explanation;
    const state = {
      role: place.role ?? status.role,
      term,
      leader,
      commitIndex,
      appliedIndex,
      firstIndex,
      lastIndex,
      explanation,
    };
    const isSame =
      before?.firstIndex === firstIndex && fields.every((field) => before[field] === state[field]);
    const inputs = take(this.#inputs);
    const lists = [this.sent, this.received, this.#events, this.#saved, this.#notes];
    if (isSame && lists.every(({ length }) => length === 0)) return undefined;
    this.#state = isSame && before.explanation === explanation ? before : state;
    const step: Step = {
      node: status.id,
      position: -1,
      atUs: place.atUs,
      recordedStep: place.recordedStep,
      cause: place.cause,
      state: this.#state,
      inputs,
      received: take(this.received),
      sent: take(this.sent),
      events: take(this.#events),
      saved: take(this.#saved),
      notes: take(this.#notes),
      mark: this.#mark,
    };
    this.#mark = undefined;
    for (const flight of step.sent) flight.sent = step;
    for (const flight of step.received) flight.received = step;
    return step;
  }
}

/**
 * Returns an extra step that has the same node and state as the given step. Use it to show something, such as a log
 * message, without completing the step that a `StepBuilder` is still building.
 */
export function stepAfter(
  { node, state }: Step,
  content: Pick<Step, 'atUs' | 'recordedStep'> & Partial<Step>,
): Step {
  const step = {
    node,
    state,
    position: -1,
    inputs: none,
    received: none,
    sent: none,
    events: none,
    saved: none,
    notes: none,
    mark: undefined,
    ...content,
  };
  for (const flight of step.sent) flight.sent = step;
  return step;
}

function markOf(event: EngineEvent): Mark | undefined {
  if (event.type === 'roleChanged' && event.to === 'leader') return 'leader';
  if (event.type === 'roleChanged' && event.from === 'leader') return 'election';
  if (event.type === 'campaignStarted') return 'election';
  if (event.type === 'dataLossFound') return 'fault';
  return ['logTruncated', 'snapshotInstalled', 'membershipChanged'].includes(event.type) ? 'note' : undefined;
}

function take<Item>(items: Item[]): readonly Item[] {
  return items.length === 0 ? none : items.splice(0);
}
