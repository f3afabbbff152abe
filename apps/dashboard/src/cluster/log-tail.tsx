/** Panel with the newest committed entries, newest first. */

import { Panel, ScrollBox } from '../components/containers.js';
import { formatCount, formatTimeOfDay } from '../formatting.js';
import type { LogDocument, LogEntryDocument } from '../gateway/documents.js';

/** Panel with the newest committed entries. */
export function LogTailPanel({ log }: { readonly log: LogDocument | undefined }) {
  return (
    <Panel name="log" title="Committed log" note={log && `applied on ${log.node}`}>
      {log === undefined || log.entries.length === 0 ? (
        <p class="empty">Nothing is committed yet. Put a key to see its entry here.</p>
      ) : (
        <ScrollBox labelledBy="log-title">
          <table class="log">
            <thead>
              <tr>
                <th scope="col">index</th>
                <th scope="col">term</th>
                <th scope="col" class="is-wide">
                  entry
                </th>
                <th scope="col">time</th>
              </tr>
            </thead>
            <tbody>
              {[...log.entries].reverse().map((entry) => (
                <Row key={entry.index} entry={entry} />
              ))}
            </tbody>
          </table>
        </ScrollBox>
      )}
    </Panel>
  );
}

function Row({ entry }: { readonly entry: LogEntryDocument }) {
  return (
    <tr class={`is-${entry.kind}`}>
      <td class="number">{formatCount(entry.index)}</td>
      <td class="number">{entry.term === undefined ? '' : formatCount(entry.term)}</td>
      <td class="is-wide" title={entry.summary}>
        {entry.kind !== 'command' && <span class="kind">{entry.kind === 'noop' ? 'no-op' : entry.kind}</span>}
        <span class="summary">{entry.summary}</span>
      </td>
      <td class="number">{formatTimeOfDay(entry.timeMs)}</td>
    </tr>
  );
}
