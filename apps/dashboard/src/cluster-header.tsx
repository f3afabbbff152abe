/** Header: name of the cluster, its state in one sentence, and whether the page is up to date. */
import { type ClusterView, commitIndexOf, leaderOf } from './cluster-view.js';
import { type DashboardState, type Link, linkOf } from './dashboard-state.js';
import { formatTerm } from './format-term.js';
import { formatCount } from './formatting.js';
import { PageHeader } from './page-header.js';

const linkTexts: Readonly<Record<Link, { readonly label: string; readonly hint: string }>> = {
  connecting: { label: 'Connecting', hint: 'The gateway has not responded yet.' },
  live: { label: 'Live', hint: 'Polls twice a second and receives events as they happen.' },
  polling: { label: 'Polling', hint: 'Polls twice a second. The event stream is not connected.' },
  lost: { label: 'Disconnected', hint: 'The gateway does not respond. The page shows old data.' },
};

const engineNames: Readonly<Record<string, string>> = { raft: 'Raft', paxos: 'Multi-Paxos' };

/** The header of the page. */
export function ClusterHeader({ state }: { readonly state: DashboardState }) {
  const { cluster } = state;
  const link = linkOf(state);
  const engine = cluster?.engine;
  return (
    <PageHeader page="cluster">
      {cluster?.name !== undefined && <span class="cluster-name">{cluster.name}</span>}
      {engine !== undefined && <span class="chip">{engineNames[engine] ?? engine}</span>}
      <p class="health">{state.problem ?? (cluster && healthOf(cluster))}</p>
      <span class={`link is-${link}`} title={linkTexts[link].hint}>
        <span class="link-dot" aria-hidden="true" />
        {linkTexts[link].label}
      </span>
    </PageHeader>
  );
}

/** Returns the state of the cluster in one sentence. */
function healthOf(cluster: ClusterView): string {
  const up = cluster.nodes.filter((node) => node.reachable).length;
  const leader = leaderOf(cluster);
  const commitIndex = commitIndexOf(cluster);
  const leadership =
    leader === undefined
      ? 'No leader'
      : `Leader ${leader.id}, ${formatTerm(cluster.engine, leader.status?.term)}`;
  const nodes = `${up} of ${cluster.nodes.length} nodes up`;
  const committed = commitIndex === undefined ? [] : [`commit index ${formatCount(commitIndex)}`];
  return [leadership, nodes, ...committed].join(' · ');
}
