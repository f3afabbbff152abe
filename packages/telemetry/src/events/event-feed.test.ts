import { describe, expect, it } from 'vitest';
import { EventFeed } from './event-feed.js';

function publish(feed: EventFeed, count: number): void {
  for (let number = 1; number <= count; number++) {
    feed.publish({ node: 'n1', timeMs: number, event: { type: 'tested', number } });
  }
}

describe('an event feed', () => {
  it('returns the events after the last one that a reader has', () => {
    const feed = new EventFeed(1_000, 10);
    publish(feed, 5);
    const seen = feed.since(0);
    expect(seen.map(({ event }) => event.number)).toEqual([1, 2, 3, 4, 5]);
    publish(feed, 3);
    expect(feed.since(seen.at(-1)?.id ?? 0).map(({ event }) => event.number)).toEqual([1, 2, 3]);
    expect(feed.since(feed.since(0).at(-1)?.id ?? 0)).toEqual([]);
  });

  it('keeps at most eventsMax events', () => {
    const feed = new EventFeed(1_000, 10);
    publish(feed, 10_000);
    expect(feed.since(0).map(({ event }) => event.number)).toEqual([
      9991, 9992, 9993, 9994, 9995, 9996, 9997, 9998, 9999, 10000,
    ]);
  });

  it('assigns higher ids after a restart of the process', () => {
    const before = new EventFeed(1_000, 10);
    publish(before, 500);
    const after = new EventFeed(1_001, 10);
    publish(after, 1);
    expect(after.since(before.since(0).at(-1)?.id ?? 0)).toHaveLength(1);
  });

  it('returns all events if the process was restarted with its clock set back', () => {
    const before = new EventFeed(3_600_000, 10);
    publish(before, 5);
    const after = new EventFeed(1_000, 10);
    publish(after, 3);
    expect(after.since(before.since(0).at(-1)?.id ?? 0)).toHaveLength(3);
  });

  it('calls subscribers until they unsubscribe', () => {
    const feed = new EventFeed(1_000, 10);
    const ids: number[] = [];
    const unsubscribe = feed.subscribe(({ id }) => ids.push(id));
    publish(feed, 2);
    unsubscribe();
    publish(feed, 2);
    expect(ids).toEqual([1_000_001, 1_000_002]);
    expect(feed.readers).toBe(0);
  });
});
