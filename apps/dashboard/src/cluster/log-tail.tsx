/** Panel with the newest committed entries, newest first. */

import type { EngineKind } from '@synod/core';
import { formatBallot } from '@synod/paxos';
import { useState } from 'preact/hooks';
import { type Columns, Panel, ScrollBox, Table } from '../components/containers.js';
import { Checkbox } from '../components/fields.js';
import { WholeText } from '../components/whole-text.js';
import { formatCount, formatTimeOfDay } from '../formatting.js';
import { engineOf, mayRead } from '../gateway/cluster-view.js';
import type { ClusterDocument, LogDocument, LogEntryDocument } from '../gateway/documents.js';
import { type Polled, read, usePolled } from '../gateway/polling.js';
import { isBookkeeping, rowsMax, withEarlier } from './log-filter.js';

/** The timeout is short, because a request to a paused node blocks one of the browser's six connections per host. */
const timeoutMs = 2000;
/** The first request asks for all entries that a node keeps for display, because most may be bookkeeping. */
const requestedEntries = { first: 1000, later: 100 };

/** Panel with the log of the leader, or else of any healthy node. */
export function LogTailPanel({ cluster }: { readonly cluster: ClusterDocument }) {
  const node = mayRead(cluster) && (cluster.leader ?? cluster.nodes.find(({ healthy }) => healthy)?.id);
  const url = `v1/log?node=${encodeURIComponent(node || '')}`;
  const { body: log, problem } = usePolled<LogDocument>(url, async (before) =>
    node ? await readLog(url, before, cluster) : {},
  );
  const [showsAll, setShowsAll] = useState(false);
  const entries = log?.entries.filter((entry) => showsAll || !isBookkeeping(entry, cluster.workers)) ?? [];
  const columns = columnsOf(engineOf(cluster), url);
  const state = problem === undefined ? 'applied' : 'last known';
  return (
    <Panel name="log" title="Committed log" note={log ? `${state} on ${log.node}` : 'not available'}>
      <Checkbox
        label="show leases and bookkeeping"
        hint="Also shows the entries of leases, of jobs, and of the demo's workers."
        state={[showsAll, setShowsAll]}
      />
      <ScrollBox labelledBy="log-title">
        <Table rows={entries.slice(-rowsMax).reverse()} columns={columns} keyOf={({ index }) => index} />
      </ScrollBox>
    </Panel>
  );
}

async function readLog(
  url: string,
  before: LogDocument | undefined,
  { workers }: ClusterDocument,
): Promise<Polled<LogDocument>> {
  const count = before === undefined ? requestedEntries.first : requestedEntries.later;
  const { body, problem } = await read<LogDocument>(`${url}&last=${count}`, timeoutMs);
  if (body === undefined) return { problem };
  return { body: { ...body, entries: withEarlier(body.entries, before?.entries ?? [], workers) } };
}

/** Returns an entry with its whole keys and values, or else its summary and the reason. */
async function readWhole(url: string, { index, summary }: LogEntryDocument): Promise<string> {
  const { body, problem } = await read<LogDocument>(`${url}&index=${index}`);
  const reason = problem?.message ?? 'the node keeps only a summary of older entries';
  return body?.entries[0]?.summary ?? `${summary}\n\nThe rest is not available: ${reason}`;
}

function columnsOf(engine: EngineKind | undefined, url: string): Columns<LogEntryDocument> {
  const [termNoun, termNumber] = engine === 'paxos' ? ['ballot', formatBallot] : ['term', formatCount];
  return {
    index: ({ index }) => formatCount(index),
    [termNoun]: ({ term }) => term && termNumber(term),
    entry: (entry) => (
      <span class="log-entry">
        {entry.kind !== 'command' && <span class="kind">{entry.kind === 'noop' ? 'no-op' : entry.kind}</span>}
        <WholeText
          title="Entry"
          text={entry.summary}
          hasQuotes
          load={entry.summary.includes('…') ? () => readWhole(url, entry) : undefined}
        />
      </span>
    ),
    time: ({ timeMs }) => formatTimeOfDay(timeMs),
  };
}
