/** Numbered events in the state, which consumers read in order from a position. */
import { InvalidArgumentError, SynodError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import { plainSize } from '../state/plain-data.js';

/**
 * A part of the state that holds events. A handler appends with `log.events.set(log.next++, event)`, and trims by
 * deleting the oldest positions.
 */
export interface EventLog<Event> {
  /** Position of the next event. */
  next: number;
  /** The events that have not been trimmed, by position. */
  events: Map<number, Event>;
}

/** An event of an {@link EventLog}, as a consumer receives it. */
export interface LoggedEvent<Event> {
  /** Position in the log. To continue after this event, begin at `position + 1`. */
  readonly position: number;
  /** A number that changes with each restore or quorum recovery. A position is valid only within its epoch. */
  readonly epoch: number;
  /** A copy of the event. */
  readonly event: Event;
}

/** Where a consumer of an {@link EventLog} begins. */
export interface EventCursor {
  /** Position of the first event. */
  readonly from: number;
  /**
   * The epoch in which `from` was obtained: the `epoch` of an event, or of a handler's context. A restore from a backup
   * begins a new epoch, in which the same positions can mean other events. Default 0, the epoch of a cluster that was
   * never restored. With `from: 0`, the default is the current epoch.
   */
  readonly epoch?: number | undefined;
}

/** Maximum number of events in a page, and the size in bytes after which a page ends. */
const pageEventsMax = 256;
const pageBytesMax = 256 * 1024;

/**
 * Returns the next events from a position on; none if the consumer has seen them all.
 *
 * @param log - What the application has selected as the log.
 * @throws SynodError with the code `EVENTS_TRIMMED` or `EVENTS_RESTORED`, and InvalidArgumentError.
 */
export function pageOf(log: unknown, cursor: EventCursor, epoch: number): LoggedEvent<unknown>[] {
  const { from, epoch: known = from === 0 ? epoch : 0 } = cursor;
  const { next, events } = (log ?? {}) as Partial<EventLog<unknown>>;
  if (typeof next !== 'number' || !(events instanceof Map))
    throw new InvalidArgumentError(
      `the event log is ${describeValue(log)}: it must have the form { next: number, events: Map }`,
    );
  if (known !== epoch)
    throw new SynodError({
      code: 'EVENTS_RESTORED',
      message: `position ${from} is from epoch ${known}, but a restore or recovery has begun epoch ${epoch}, in which it may mean another event, so the consumer may have handled events that are lost`,
    });
  if (from > next)
    throw new InvalidArgumentError(
      `from is ${from}: it must be at most ${next}, the position of the next event`,
    );
  if (from < next && !events.has(from))
    throw new SynodError({
      code: 'EVENTS_TRIMMED',
      message: `the event at position ${from} is not in the log any more, so the consumer has missed events`,
    });
  const page: LoggedEvent<unknown>[] = [];
  let bytes = 0;
  for (let position = from; position < next && events.has(position); position++) {
    const event = events.get(position);
    bytes += plainSize(event);
    if (page.push({ position, epoch, event }) === pageEventsMax || bytes >= pageBytesMax) break;
  }
  return page;
}
