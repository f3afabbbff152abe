/**
 * Publishes events to many readers. The newest events stay in a bounded history, so that a new or reconnecting reader
 * gets what it missed.
 */

import type { EventDocument } from '../documents/status-documents.js';

/** An event to publish. */
export type FeedEvent = Omit<EventDocument, 'id'>;

/** A numbered stream of events with a bounded history. */
export class EventFeed {
  readonly #eventsMax: number;
  readonly #history: EventDocument[] = [];
  readonly #readers = new Set<(event: EventDocument) => void>();
  #lastId: number;

  /**
   * @param startedAtMs - Start time of the process in milliseconds since 1970. Event ids begin at this time in
   * microseconds, so the ids of a restarted process are greater than all earlier ones and readers can resume. If the
   * clock was set back between the two starts, the new ids can be smaller; see {@link EventFeed.since}.
   * @param eventsMax - Maximum number of events in the history. Default 1000.
   */
  constructor(startedAtMs: number, eventsMax = 1000) {
    this.#eventsMax = eventsMax;
    this.#lastId = startedAtMs * 1000;
  }

  /** Adds an event and passes it to the readers. */
  publish(event: FeedEvent): void {
    this.#lastId += 1;
    const numbered: EventDocument = { id: this.#lastId, ...event };
    this.#history.push(numbered);
    // Remove old events in batches, because each removal from the front shifts the whole array.
    if (this.#history.length >= this.#eventsMax * 2)
      this.#history.splice(0, this.#history.length - this.#eventsMax);
    for (const reader of this.#readers) reader(numbered);
  }

  /**
   * Returns the events in the history after a given one, oldest first.
   *
   * @param id - Id of the last event that the reader has; 0 for all. An id that this process never assigned is from an
   * earlier process, so the reader gets the whole history.
   */
  since(id: number): readonly EventDocument[] {
    const after = id > this.#lastId ? 0 : id;
    const missed = Math.min(this.#lastId - after, this.#eventsMax, this.#history.length);
    return missed > 0 ? this.#history.slice(this.#history.length - missed) : [];
  }

  /**
   * Subscribes to later events.
   *
   * @param reader - Called with each event. Must not throw.
   * @returns A function that ends the subscription.
   */
  subscribe(reader: (event: EventDocument) => void): () => void {
    this.#readers.add(reader);
    return () => this.#readers.delete(reader);
  }

  /** Like {@link EventFeed.subscribe}, but passes the events in the history first. */
  follow(reader: (event: EventDocument) => void): () => void {
    for (const event of this.since(0)) reader(event);
    return this.subscribe(reader);
  }

  /** Number of readers. */
  get readers(): number {
    return this.#readers.size;
  }
}
