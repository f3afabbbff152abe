/**
 * Collects an engine's effects (its outputs) until the host, the code that runs the engine, takes them. Effects that
 * are not safe yet are held back. A message waits until the save (disk write) that it depends on is durable, and a read
 * waits until the state machine has caught up. So if the host loses a save or forgets an input, the node stalls, but
 * safety is preserved.
 */
import type {
  DurableWrite,
  Effects,
  EngineEvent,
  EngineMessage,
  Entry,
  LogIndex,
  ReadReady,
  Refusal,
  SnapshotWork,
} from '@synod/core';

/** Messages that wait for one save and all earlier ones. */
export interface HeldMessages<Message> {
  /** Sequence number of the save. */
  readonly sequence: number;
  /** The messages, in order. */
  readonly messages: Message[];
}

const nothing: readonly never[] = Object.freeze([]);

/**
 * The effects that were not taken yet. Empty lists are `undefined`, so that only lists that are needed are allocated.
 */
export class Outbox<Message extends EngineMessage> {
  /** Messages that may be sent. */
  ready: Message[] | undefined;
  /** Messages that depend on the current state being durable. They move to `held` once that state is being saved. */
  dependent: Message[] | undefined;
  /** Messages that wait for saves in flight, oldest first. */
  held: HeldMessages<Message>[] | undefined;
  committed: readonly Entry[] | undefined;
  /** Confirmed reads, including those whose index is not applied yet. */
  reads: ReadReady[] | undefined;
  /** The lowest index in `reads`. */
  lowestReadIndex: LogIndex = 0;
  refused: Refusal[] | undefined;
  snapshots: SnapshotWork<Message>[] | undefined;
  events: EngineEvent[] | undefined;
  /** Sequence number of the last save that was taken. */
  lastSave = 0;
  /** All saves up to this sequence number are durable. */
  durableSave = 0;
  /** Sequence numbers of saves whose receipt (confirmation of durability) arrived before that of an earlier save. */
  earlyReceipts: number[] | undefined;
  readonly savesInFlightMax: number;

  constructor(savesInFlightMax = 1) {
    this.savesInFlightMax = savesInFlightMax;
  }

  /** Whether the host may get another save. */
  allowsSave(): boolean {
    return this.lastSave - this.durableSave < this.savesInFlightMax;
  }

  /** Adds a message that may be sent immediately. */
  send(message: Message): void {
    this.ready = withItem(this.ready, message);
  }

  /** Adds a message that may be sent only after the current state is durable. */
  sendWhenSaved(message: Message): void {
    this.dependent = withItem(this.dependent, message);
  }

  /** Adds committed entries to apply. */
  addCommitted(entries: readonly Entry[]): void {
    this.committed = this.committed === undefined ? entries : [...this.committed, ...entries];
  }

  /** Adds a read whose read index is confirmed. `take` returns it once that index is applied. */
  answer(read: ReadReady): void {
    if (this.reads === undefined || read.index < this.lowestReadIndex) this.lowestReadIndex = read.index;
    this.reads = withItem(this.reads, read);
  }

  /** Adds a refusal of a proposal, read or transfer. */
  refuse(refusal: Refusal): void {
    this.refused = withItem(this.refused, refusal);
  }

  /** Adds a snapshot to send or install. */
  addSnapshotWork(snapshot: SnapshotWork<Message>): void {
    this.snapshots = withItem(this.snapshots, snapshot);
  }

  /** Adds an event. */
  report(event: EngineEvent): void {
    this.events = withItem(this.events, event);
  }

  /** Removes messages that the host has not taken yet. */
  removeUnsent(isObsolete: (message: Message) => boolean): void {
    const keep = (messages: readonly Message[]) => messages.filter((message) => !isObsolete(message));
    this.ready = unlessEmpty(keep(this.ready ?? nothing));
    this.dependent = unlessEmpty(keep(this.dependent ?? nothing));
    this.held = this.held?.map(({ sequence, messages }) => ({ sequence, messages: keep(messages) }));
  }

  /**
   * Handles the receipt of a save, and releases the messages that waited for it. A save contains only changes, so it
   * counts as durable only when all earlier ones have their receipts too. Unknown and repeated receipts are ignored.
   *
   * @returns Whether `durableSave` has advanced.
   */
  saved(sequence: number): boolean {
    if (sequence <= this.durableSave || sequence > this.lastSave) return false;
    if (sequence > this.durableSave + 1) {
      if (!this.earlyReceipts?.includes(sequence))
        this.earlyReceipts = withItem(this.earlyReceipts, sequence);
      return false;
    }
    this.durableSave = sequence;
    if (this.earlyReceipts !== undefined) {
      while (this.earlyReceipts.includes(this.durableSave + 1)) this.durableSave++;
      this.earlyReceipts = unlessEmpty(this.earlyReceipts.filter((early) => early > this.durableSave));
    }
    this.#releaseHeld();
    return true;
  }

  /**
   * Removes and returns the effects that are safe to execute.
   *
   * @param save - The next durable write, if there is one and {@link Outbox.allowsSave} holds.
   * @param hasMore - Whether unsaved changes remain after this save. If so, the messages in `dependent` wait for a
   * later save, because they may depend on those changes.
   */
  take(
    save: DurableWrite | undefined,
    hasMore: boolean,
    appliedIndex: LogIndex,
  ): Effects<Message> | undefined {
    if (save !== undefined) this.lastSave = save.receipt.sequence;
    if (!hasMore) this.#holdDependent();
    const reads = this.#takeReads(appliedIndex);
    const { ready, committed, refused, snapshots, events } = this;
    const first = save ?? ready ?? committed ?? reads ?? refused ?? snapshots ?? events;
    if (first === undefined) return undefined;
    this.ready = undefined;
    this.committed = undefined;
    this.refused = undefined;
    this.snapshots = undefined;
    this.events = undefined;
    return {
      save,
      hasMore,
      send: ready ?? nothing,
      committed: committed ?? nothing,
      reads: reads ?? nothing,
      refused: refused ?? nothing,
      snapshots: snapshots ?? nothing,
      events: events ?? nothing,
    };
  }

  /** Makes the dependent messages wait for the last save, which contains everything that they depend on. */
  #holdDependent(): void {
    const messages = this.dependent;
    if (messages === undefined) return;
    this.dependent = undefined;
    if (this.lastSave === this.durableSave) this.#release(messages);
    else this.held = withItem(this.held, { sequence: this.lastSave, messages });
  }

  #releaseHeld(): void {
    const { held } = this;
    if (held === undefined) return;
    let released = 0;
    for (const { sequence, messages } of held) {
      if (sequence > this.durableSave) break;
      this.#release(messages);
      released++;
    }
    this.held = released === held.length ? undefined : held.slice(released);
  }

  #release(messages: Message[]): void {
    if (this.ready === undefined) this.ready = unlessEmpty(messages);
    else for (const message of messages) this.ready.push(message);
  }

  #takeReads(appliedIndex: LogIndex): readonly ReadReady[] | undefined {
    const { reads } = this;
    if (reads === undefined || this.lowestReadIndex > appliedIndex) return undefined;
    this.reads = undefined;
    this.lowestReadIndex = 0;
    let due: ReadReady[] | undefined;
    for (const read of reads) {
      if (read.index > appliedIndex) this.answer(read);
      else due = withItem(due, read);
    }
    return due;
  }
}

function unlessEmpty<Item>(list: Item[]): Item[] | undefined {
  return list.length === 0 ? undefined : list;
}

/**
 * Adds an item to a list. Lists of one or two items are created as literals, because `push` on an empty array reserves
 * room for 17 items and most lists have only one or two.
 */
function withItem<Item>(list: Item[] | undefined, item: Item): Item[] {
  if (list === undefined) return [item];
  const first = list[0];
  if (list.length === 1 && first !== undefined) return [first, item];
  list.push(item);
  return list;
}
