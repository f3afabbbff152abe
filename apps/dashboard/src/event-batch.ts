/** Collects the events between two redraws, so that the work of a redraw does not depend on the event rate. */
import type { FeedEvent } from './cluster-view.js';
import { describeEvent } from './describe-event.js';
import { count as readCount } from './untrusted.js';

/** The last of several equal events, and how many there were. */
export interface CountedEvent {
  readonly event: FeedEvent;
  readonly count: number;
}

const typesMax = 100;
const eventsPerTypeMax = 20;

/**
 * Counts equal events, and keeps the newest events of each type. The limit applies per type, so a frequent type never
 * displaces a rare one.
 */
export class EventBatch {
  readonly #types = new Map<string, Map<string, CountedEvent>>();

  /** Adds an event, unless it has no description. */
  add(event: FeedEvent): void {
    const sentence = describeEvent(event);
    if (sentence === undefined || (this.#types.size === typesMax && !this.#types.has(event.type))) return;
    const events = this.#types.get(event.type) ?? new Map<string, CountedEvent>();
    const key = `${sentence.about ?? event.node} ${sentence.text}`;
    // A node reports a frequent event once a minute, with the number of its repeats.
    const count = (events.get(key)?.count ?? 0) + (readCount(event.details, 'repeats') || 1);
    events.delete(key);
    this.#types.set(event.type, events.set(key, { event, count }));
    const [oldest = key] = events.keys();
    if (events.size > eventsPerTypeMax) events.delete(oldest);
  }

  /** Removes and returns the events, in the order of the stream. */
  take(): readonly CountedEvent[] {
    const all = [...this.#types.values()].flatMap((events) => [...events.values()]);
    this.#types.clear();
    return all.sort((a, b) => (a.event.id ?? 0) - (b.event.id ?? 0));
  }
}
