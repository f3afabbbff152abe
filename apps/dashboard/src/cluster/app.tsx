/** The page of the live cluster: holds the state, updates it, and arranges the panels. */
import type { RenderableProps } from 'preact';
import { useEffect, useErrorBoundary, useReducer, useState } from 'preact/hooks';
import { DialogButton } from '../components/containers.js';
import { PackageName } from '../components/marks.js';
import { PageHeader } from '../components/page-header.js';
import { EventTimeline } from '../events/event-timeline.js';
import { formatCount, formatTerm } from '../formatting.js';
import { followEvents, pollCluster } from '../gateway/cluster-feed.js';
import { commitIndexOf, engineOf, needsLogin } from '../gateway/cluster-view.js';
import type { ClusterDocument } from '../gateway/documents.js';
import { BalancerPanel } from './balancer-panel.js';
import { ChartsPanel } from './charts-panel.js';
import { ClientsPanel } from './clients-panel.js';
import { type DashboardState, initialState, type Link, linkOf, reduce } from './dashboard-state.js';
import { FaultBar, type FaultControl, useFaultControl } from './fault-bar.js';
import { Jobs, KeyBrowser } from './key-browser.js';
import { useKeyCopies } from './key-copies.js';
import { LogLegend, logWindowOf } from './log-strip.js';
import { LogTailPanel } from './log-tail.js';
import { LoginForm } from './login-form.js';
import { MembersButton } from './members-dialog.js';
import { NetworkMap } from './network-map.js';
import { NodeCard } from './node-card.js';
import { TryRow } from './try-row.js';
import { VerdictBanner } from './verdict-banner.js';
import { WorkersPanel } from './workers-panel.js';

/** The dashboard. */
export function App() {
  const [state, dispatch] = useReducer(reduce, initialState);
  const isPolled = state.cluster !== undefined;
  useEffect(() => pollCluster(dispatch), []);
  // Subscribe to events only after the first poll, because their wording depends on whether the cluster runs Raft or
  // Paxos, and the poll reports which.
  useEffect(() => (isPolled ? followEvents(dispatch) : undefined), [isPolled]);

  return (
    <div class={`page ${linkOf(state) === 'lost' ? 'is-lost' : ''}`}>
      <ClusterHeader state={state} />
      <p class="visually-hidden" role="status" aria-live="polite">
        {state.announcement}
      </p>
      {state.cluster === undefined ? (
        <main class="waiting">{state.problem ?? 'Connecting to the gateway…'}</main>
      ) : (
        <ErrorBoundary state={state}>
          <Panels state={state} cluster={state.cluster} />
        </ErrorBoundary>
      )}
    </div>
  );
}

/**
 * Shows an error message if rendering the children throws, for example on the status of a node that runs another
 * release. Tries again whenever `state` changes.
 */
function ErrorBoundary({ state, children }: RenderableProps<{ readonly state: DashboardState }>) {
  const [error, reset] = useErrorBoundary();
  useEffect(() => void (error && reset()), [state]);
  return error ? (
    <main class="waiting">The state of the cluster cannot be shown: {String(error)}</main>
  ) : (
    children
  );
}

interface PanelsProperties {
  readonly state: DashboardState;
  readonly cluster: ClusterDocument;
}

function Panels({ state, cluster }: PanelsProperties) {
  const { diagnosis, samples } = state;
  const control = useFaultControl(cluster);
  const isLost = linkOf(state) === 'lost';
  const isOutdated = isLost || cluster.leader === undefined || diagnosis?.verdict === 'unavailable';
  const hasKeys = state.store === 'served';
  const local = cluster.nodes.filter(({ process }) => process !== undefined);
  return (
    <main class="panels">
      <VerdictBanner diagnosis={diagnosis} cluster={cluster} isLost={isLost} />
      {hasKeys && <ClientsPanel />}
      {needsLogin(cluster) && <LoginForm />}
      <Nodes state={state} cluster={cluster} control={control} />
      {cluster.workers && (
        <WorkersPanel document={cluster.workers} control={control} isOutdated={isOutdated} />
      )}
      {cluster.gateway.faultsEnabled && (
        <FaultBar nodes={local.map(({ id }) => id)} control={control.at('faults')} />
      )}
      <NetworkMap cluster={cluster} findings={diagnosis?.findings ?? []} control={control.at('map')} />
      <ChartsPanel samples={samples} nodes={cluster.nodes.map(({ id }) => id)} />
      <EventTimeline items={state.timeline} isStreamed={state.streaming} />
      <BalancerPanel cluster={cluster} samples={samples} />
      {hasKeys && <LogTailPanel cluster={cluster} />}
    </main>
  );
}

function Nodes({ state, cluster, control }: PanelsProperties & { readonly control: FaultControl }) {
  const logWindow = logWindowOf(cluster.nodes.map(({ status }) => status?.engine));
  const hasKeys = state.store === 'served';
  const [key, setKey] = useState('colour');
  const [allowedReads, setAllowedReads] = useState(0);
  const copies = useKeyCopies(cluster, hasKeys ? key : undefined, allowedReads);
  return (
    <section class="is-nodes" aria-labelledby="nodes-title">
      <div class="section-line">
        <h2 id="nodes-title">Nodes</h2>
        <MembersButton cluster={cluster} />
        {hasKeys && (
          <DialogButton label="Keys…" title="Key browser">
            <KeyBrowser />
          </DialogButton>
        )}
        {state.store !== 'none' && (
          <DialogButton label="Jobs…" title="Jobs and locks">
            <Jobs />
          </DialogButton>
        )}
        <LogLegend />
      </div>
      {cluster.workers && <NodePackages engine={engineOf(cluster) ?? 'raft'} />}
      {hasKeys && (
        <TryRow
          verdict={state.diagnosis?.verdict}
          initialKey={key}
          onKey={setKey}
          onRead={() => setAllowedReads(allowedReads + 1)}
        />
      )}
      <ul class="nodes">
        {cluster.nodes.map((node) => (
          <NodeCard
            key={node.id}
            node={node}
            cluster={cluster}
            logWindow={logWindow}
            copies={copies}
            isLost={linkOf(state) === 'lost'}
            findings={state.diagnosis?.findings ?? []}
            control={control.at(node.id)}
          />
        ))}
      </ul>
    </section>
  );
}

/** Tells a visitor of the demo which Synod packages the nodes are built from. */
function NodePackages({ engine }: { readonly engine: string }) {
  const other = engine === 'paxos' ? 'raft' : 'paxos';
  return (
    <p class="panel-note node-packages">
      They agree on a log with <PackageName name={engine} />, over <PackageName name="transport-ws" />. Start
      the demo with <code>--engine {other}</code> to run <PackageName name={other} /> instead. All share the
      types of <PackageName name="core" />.
    </p>
  );
}

const linkTexts: Readonly<Record<Link, { readonly label: string; readonly hint: string }>> = {
  connecting: { label: 'Connecting', hint: 'The gateway has not responded yet.' },
  live: { label: 'Live', hint: 'Polls twice a second and receives events as they happen.' },
  polling: { label: 'Polling', hint: 'Polls twice a second. The event stream is not connected.' },
  lost: { label: 'Disconnected', hint: 'The gateway does not respond. The page shows old data.' },
};

const engineNames: Readonly<Record<string, string>> = { raft: 'Raft', paxos: 'Multi-Paxos' };

/** Header: name of the cluster, its state in one sentence, and whether the page is up to date. */
function ClusterHeader({ state }: { readonly state: DashboardState }) {
  const { cluster } = state;
  const link = linkOf(state);
  const engine = cluster && engineOf(cluster);
  return (
    <PageHeader page="cluster">
      {cluster?.cluster !== undefined && <bdi class="cluster-name">{cluster.cluster}</bdi>}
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
function healthOf(cluster: ClusterDocument): string {
  const up = cluster.nodes.filter((node) => node.reachable).length;
  const { leader, term } = cluster;
  const commitIndex = commitIndexOf(cluster);
  const leadership =
    leader === undefined ? 'No leader' : `Leader ${leader}, ${formatTerm(engineOf(cluster), term)}`;
  const nodes = `${up} of ${cluster.nodes.length} nodes up`;
  const committed = commitIndex === undefined ? [] : [`commit index ${formatCount(commitIndex)}`];
  return [leadership, nodes, ...committed].join(' · ');
}
