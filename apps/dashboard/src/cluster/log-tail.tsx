/** Panel with the newest committed entries, newest first. */

import type { EngineKind } from '@synod/core';
import { formatBallot } from '@synod/paxos';
import { type Columns, Panel, ScrollBox, Table } from '../components/containers.js';
import { formatCount, formatTimeOfDay } from '../formatting.js';
import { engineOf, mayRead } from '../gateway/cluster-view.js';
import type { ClusterDocument, LogDocument, LogEntryDocument } from '../gateway/documents.js';
import { read, usePolled } from '../gateway/polling.js';

/** The timeout is short, because a request to a paused node blocks one of the browser's six connections per host. */
const timeoutMs = 1000;

/** Panel with the log of the leader, or else of any healthy node. */
export function LogTailPanel({ cluster }: { readonly cluster: ClusterDocument }) {
  const node = mayRead(cluster) && (cluster.leader ?? cluster.nodes.find(({ healthy }) => healthy)?.id);
  const url = `v1/log?last=30&node=${encodeURIComponent(node || '')}`;
  const { body: log, problem } = usePolled<LogDocument>(url, async () =>
    node ? await read(url, timeoutMs) : {},
  );
  const columns = columnsOf(engineOf(cluster));
  const state = problem === undefined ? 'applied' : 'last known';
  return (
    <Panel name="log" title="Committed log" note={log ? `${state} on ${log.node}` : 'not available'}>
      <ScrollBox labelledBy="log-title">
        <Table rows={[...(log?.entries ?? [])].reverse()} columns={columns} keyOf={({ index }) => index} />
      </ScrollBox>
    </Panel>
  );
}

function columnsOf(engine: EngineKind | undefined): Columns<LogEntryDocument> {
  const [termNoun, termNumber] = engine === 'paxos' ? ['ballot', formatBallot] : ['term', formatCount];
  return {
    index: ({ index }) => formatCount(index),
    [termNoun]: ({ term }) => term && termNumber(term),
    entry: ({ kind, summary }) => (
      <code title={summary}>
        {kind !== 'command' && <span class="kind">{kind === 'noop' ? 'no-op' : kind}</span>}
        {summary}
      </code>
    ),
    time: ({ timeMs }) => formatTimeOfDay(timeMs),
  };
}
