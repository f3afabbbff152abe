/**
 * Frequent events that are not kept in the bounded history. Events that occur for every batch or heartbeat would
 * displace the rare ones.
 */

const routine: ReadonlySet<string> = new Set([
  // Engine events.
  'entriesAppended',
  'commitAdvanced',
  'readConfirmed',
  // Runtime events.
  'saved',
  'applied',
  // Storage events.
  'synced',
  // Transport events, which the runtime also reports.
  'connecting',
  'retrying',
  'up',
  'down',
  'refused',
  'handshakeFailed',
]);

/**
 * Returns whether an event is rare enough to be shown individually.
 *
 * @param type - Type of the event.
 */
export function isNoteworthy(type: string): boolean {
  return !routine.has(type);
}
