import { describe, expect, it } from 'vitest';
import type { Sentence } from './describe-event.js';
import { type TimelineItem, timelineItemsMax, withEvent } from './timeline.js';

const votes: Sentence = { topic: 'elections', text: 'votes for n2 in term 5', severity: 'info' };
const follows: Sentence = {
  topic: 'leadership',
  text: 'follows n2 in term 5',
  pluralText: 'follow n2 in term 5',
  severity: 'info',
};

describe('the timeline', () => {
  it('combines the same event of several nodes within a few seconds in one line', () => {
    const items = withEvent(withEvent([], 'n1', 1000, follows), 'n3', 1400, follows);
    expect(items.map(({ nodes }) => nodes)).toEqual([['n1', 'n3']]);
  });

  it('does not combine the same event if it occurs much later', () => {
    expect(withEvent(withEvent([], 'n1', 1000, follows), 'n3', 60_000, follows)).toHaveLength(2);
  });

  it('does not combine events without a plural text', () => {
    expect(withEvent(withEvent([], 'n1', 1000, votes), 'n3', 1000, votes)).toHaveLength(2);
  });

  it('ignores events that a stream repeats after an interruption', () => {
    const items = withEvent(withEvent([], 'n1', 1000, follows), 'n3', 1400, follows);
    expect(withEvent(items, 'n1', 1000, follows)).toBe(items);
    expect(withEvent(items, 'n3', 1400, follows)).toBe(items);
  });

  it('sorts events by time, even if they arrive late', () => {
    let items: readonly TimelineItem[] = [];
    for (const timeMs of [1000, 3000, 2000])
      items = withEvent(items, 'n1', timeMs, { ...votes, text: `at ${timeMs}` });
    expect(items.map(({ timeMs }) => timeMs)).toEqual([3000, 2000, 1000]);
    expect(new Set(items.map(({ id }) => id)).size).toBe(3);
  });

  it('counts repeats in one line, at the time of the last one', () => {
    const items = withEvent(withEvent([], 'n1', 1000, votes), 'n1', 2000, votes, 9);
    expect(items).toMatchObject([{ firstTimeMs: 1000, timeMs: 2000, count: 10 }]);
  });

  it('keeps a rare event while similar ones fill the list', () => {
    let items = withEvent([], 'n1', 0, follows);
    for (let term = 1; term < 500; term += 1)
      items = withEvent(items, 'n1', term, { ...votes, text: `votes in term ${term}` });
    expect(items.at(-1)?.sentence).toBe(follows);
  });

  it('removes the oldest events above the maximum', () => {
    let items: readonly TimelineItem[] = [];
    for (let at = 0; at < timelineItemsMax + 50; at += 1)
      items = withEvent(items, 'n1', at, { ...votes, text: `${at}` });
    expect(items).toHaveLength(timelineItemsMax);
    expect(items[0]?.timeMs).toBe(timelineItemsMax + 49);
  });
});
