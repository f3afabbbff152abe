/**
 * Draws a node's log as a strip of entries. All nodes show the same range of indexes, so a node that lags behind is
 * visible immediately, as in figures 6 and 7 of the Raft paper.
 */

import type { EngineStatus } from '@synod/core';
import { formatCount } from '../formatting.js';

/** Range of indexes, both ends included. */
export interface LogWindow {
  readonly from: number;
  readonly to: number;
}

/** State of an entry on one node. */
export type EntryState = 'applied' | 'committed' | 'appended' | 'in-snapshot' | 'absent';

const windowEntries = 48;
const cellWidth = 10;

/** Returns the range that all strips show: `windowEntries` indexes that include the end of the longest log. */
export function logWindowOf(statuses: readonly (EngineStatus | undefined)[]): LogWindow {
  const lastIndex = Math.max(0, ...statuses.map((status) => status?.lastIndex ?? 0));
  const to = Math.max(lastIndex, windowEntries);
  return { from: to - windowEntries + 1, to };
}

/** Returns the state of the entry at an index on one node. */
export function entryStateOf(index: number, status: EngineStatus): EntryState {
  if (index > status.lastIndex && index > status.snapshot.index) return 'absent';
  if (index < status.firstIndex) return 'in-snapshot';
  if (index <= status.appliedIndex) return 'applied';
  return index <= status.commitIndex ? 'committed' : 'appended';
}

/** Log strip of one node. */
export function LogStrip({ status, shown }: { readonly status: EngineStatus; readonly shown: LogWindow }) {
  const cells = Array.from({ length: windowEntries }, (_, at) => entryStateOf(shown.from + at, status));
  const label = `Log through index ${formatCount(status.lastIndex)}, committed through ${formatCount(status.commitIndex)}`;
  return (
    <svg
      class="strip"
      viewBox={`0 0 ${windowEntries * cellWidth} 16`}
      preserveAspectRatio="none"
      role="img"
      aria-label={label}
    >
      {cells.map((state, at) => (
        <rect
          key={at}
          class={`entry is-${state}`}
          x={at * cellWidth + 1}
          y="1"
          width={cellWidth - 2}
          height="14"
        />
      ))}
    </svg>
  );
}

const legend: readonly { readonly state: EntryState; readonly label: string }[] = [
  { state: 'in-snapshot', label: 'in snapshot' },
  { state: 'applied', label: 'applied' },
  { state: 'committed', label: 'committed' },
  { state: 'appended', label: 'not yet committed' },
  { state: 'absent', label: 'missing' },
];

/** Legend of the log strips. */
export function LogLegend() {
  return (
    <ul class="legend" aria-label="Legend of the log strips">
      {legend.map(({ state, label }) => (
        <li key={state}>
          <svg viewBox="0 0 10 16" aria-hidden="true">
            <rect class={`entry is-${state}`} x="1" y="1" width="8" height="14" />
          </svg>
          {label}
        </li>
      ))}
    </ul>
  );
}
