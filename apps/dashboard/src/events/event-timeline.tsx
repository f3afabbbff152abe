/** Panel with the events of the cluster and their reasons, newest first, with a filter by topic. */

import { useMemo, useState } from 'preact/hooks';
import { Panel, ScrollBox } from '../components/containers.js';
import { Sentence } from '../components/sentence.js';
import { formatCount, formatTimeOfDay } from '../formatting.js';
import { type Topic, topics } from './describe-event.js';
import type { TimelineItem } from './timeline.js';

interface EventTimelineProperties {
  readonly items: readonly TimelineItem[];
  /** Whether the event stream is open. */
  readonly isStreamed: boolean;
}

/** Panel with the events. */
export function EventTimeline({ items, isStreamed }: EventTimelineProperties) {
  const [hidden, setHidden] = useState<ReadonlySet<Topic>>(new Set());
  const shown = items.filter((item) => !hidden.has(item.sentence.topic));

  function toggle(topic: Topic): void {
    const next = new Set(hidden);
    if (!next.delete(topic)) next.add(topic);
    setHidden(next);
  }

  return (
    <Panel name="events" title="Events" note={!isStreamed && 'the event stream is not connected'}>
      <fieldset class="filter" aria-label="Topics shown">
        {topics.map(({ topic, label }) => (
          <button key={topic} type="button" aria-pressed={!hidden.has(topic)} onClick={() => toggle(topic)}>
            {label}
          </button>
        ))}
      </fieldset>
      {shown.length === 0 ? (
        <p class="empty">
          {items.length === 0
            ? 'No events yet. Kill the leader to see an election.'
            : 'No events on the selected topics.'}
        </p>
      ) : (
        <ScrollBox labelledBy="events-title">
          <ol class="events">
            {shown.map((item) => (
              <EventLine key={item.id} item={item} />
            ))}
          </ol>
        </ScrollBox>
      )}
    </Panel>
  );
}

function EventLine({ item }: { readonly item: TimelineItem }) {
  const { sentence, timeMs, nodes, count } = item;
  // Memoize the line, because most lines do not change between two redraws.
  return useMemo(
    () => (
      <li class={`event is-${sentence.severity} on-${sentence.topic}`}>
        <time dateTime={new Date(timeMs).toISOString()}>
          {formatTimeOfDay(timeMs)}
          <small>.{String(Math.floor(timeMs % 1000)).padStart(3, '0')}</small>
        </time>
        <p>
          <b>{joinNames(nodes)}</b>{' '}
          <Sentence text={(nodes.length > 1 && sentence.pluralText) || sentence.text} />
          {count > 1 && ' '}
          {count > 1 && (
            <span class="repeats">
              {formatCount(count)}× since {formatTimeOfDay(item.firstTimeMs)}
            </span>
          )}
        </p>
      </li>
    ),
    [item],
  );
}

function joinNames(names: readonly string[]): string {
  const sorted = [...names].sort();
  return sorted.length < 2 ? sorted.join('') : `${sorted.slice(0, -1).join(', ')} and ${sorted.at(-1)}`;
}
