/**
 * Bounded list of the newest events, newest first. Repeats of an event are counted in one line, and so are reports of the
 * same event by several nodes within a few seconds.
 */
import type { Sentence } from './describe-event.js';

/** One line of the timeline. */
export interface TimelineItem {
  /** Unique number of the line; increases in the order of arrival. */
  readonly id: number;
  /** Time of the last repeat. */
  readonly timeMs: number;
  readonly firstTimeMs: number;
  readonly count: number;
  /** Nodes that reported the event, in the order of their reports. */
  readonly nodes: readonly string[];
  readonly sentence: Sentence;
  /** The text without its numbers and without the reason after the colon. Similar events have the same `kind`. */
  readonly kind: string;
}

/** Maximum number of lines. */
export const timelineItemsMax = 200;

const combineWithinMs = 5000;
const repeatWithinMs = 90_000;

/**
 * Returns the timeline with an event added. An event that is already in the timeline is ignored, because the event
 * stream may send its newest events again after an interruption.
 *
 * @param items - The current timeline; not modified.
 * @param count - Number of times that the event occurred, from `firstTimeMs` to `timeMs`.
 */
export function withEvent(
  items: readonly TimelineItem[],
  node: string,
  timeMs: number,
  sentence: Sentence,
  count = 1,
  firstTimeMs = timeMs,
): readonly TimelineItem[] {
  const same = items.filter(
    (item) => item.sentence.text === sentence.text && item.sentence.topic === sentence.topic,
  );
  const own = same.filter(({ nodes }) => nodes.includes(node));
  if (own.some((item) => item.firstTimeMs <= timeMs && timeMs <= item.timeMs)) return items;
  const combined =
    sentence.pluralText === undefined
      ? undefined
      : same.find((item) => Math.abs(item.timeMs - timeMs) <= combineWithinMs);
  if (combined !== undefined) {
    if (combined.nodes.includes(node)) return items;
    return items.map((item) => (item === combined ? { ...item, nodes: [...item.nodes, node] } : item));
  }
  const repeated = own.find(
    (item) => item.nodes.length === 1 && timeMs > item.timeMs && timeMs - item.timeMs <= repeatWithinMs,
  );
  if (repeated !== undefined)
    return insert(items, { ...repeated, timeMs, count: repeated.count + count }, repeated);
  const id = items.reduce((greatest, item) => Math.max(greatest, item.id), 0) + 1;
  const kind = sentence.text.replace(/\d+|:.*/g, '');
  const added = { id, timeMs, firstTimeMs, count, nodes: [node], sentence, kind };
  return insert(items, added, items.length < timelineItemsMax ? undefined : oldestOfCommonestKind(items));
}

function insert(
  items: readonly TimelineItem[],
  added: TimelineItem,
  removed: TimelineItem | undefined,
): readonly TimelineItem[] {
  return [added, ...items.filter((item) => item !== removed)].sort((a, b) => b.timeMs - a.timeMs);
}

/**
 * Selects the line to remove from a full timeline: the oldest line of the most frequent `kind`. If the oldest of all
 * lines were removed, a flood of similar events, such as failed elections, would push out the event that caused them.
 */
function oldestOfCommonestKind(items: readonly TimelineItem[]): TimelineItem | undefined {
  const counts = new Map<string, number>();
  let found: TimelineItem | undefined;
  for (const item of items) {
    const count = (counts.get(item.kind) ?? 0) + 1;
    counts.set(item.kind, count);
    if (found === undefined || count >= (counts.get(found.kind) ?? 0)) found = item;
  }
  return found;
}
