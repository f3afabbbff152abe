/** The page of the live cluster: holds the state, updates it, and arranges the panels. */

import { useEffect, useReducer } from 'preact/hooks';
import { BalancerPanel } from './balancer-panel.js';
import { ChartsPanel } from './charts-panel.js';
import { ClientsPanel } from './clients-panel.js';
import { ClusterFeed } from './cluster-feed.js';
import { ClusterHeader } from './cluster-header.js';
import type { ClusterView } from './cluster-view.js';
import { type DashboardState, initialState, linkOf, reduce } from './dashboard-state.js';
import { EventTimeline } from './event-timeline.js';
import { FaultBar } from './fault-bar.js';
import { type FaultControl, useFaultControl } from './fault-control.js';
import { requestFault } from './gateway-requests.js';
import { KeyBrowserButton } from './key-browser.js';
import { LogLegend, logWindowOf } from './log-strip.js';
import { LogTailPanel } from './log-tail.js';
import { MembersButton } from './members-dialog.js';
import { NetworkMap } from './network-map.js';
import { NodeCard } from './node-card.js';
import { pageTimeMs } from './page-time.js';
import { TryBox } from './try-box.js';
import { VerdictBanner } from './verdict-banner.js';

/** The dashboard. */
export function App() {
  const [state, dispatch] = useReducer(reduce, initialState);

  useEffect(() => {
    const feed = new ClusterFeed(dispatch);
    feed.start();
    return () => feed.stop();
  }, []);

  async function inject(node: string, fault: 'kill' | 'restart'): Promise<void> {
    dispatch({ type: 'faultRequested', node, request: { fault, requestedAtMs: pageTimeMs() } });
    const problem = await requestFault(node, fault);
    if (problem !== undefined) dispatch({ type: 'faultRefused', node, problem });
  }

  return (
    <div class={`page ${linkOf(state) === 'lost' ? 'is-lost' : ''}`}>
      <ClusterHeader state={state} />
      <p class="visually-hidden" role="status" aria-live="polite">
        {state.announcement}
      </p>
      {state.cluster === undefined ? (
        <main class="waiting">{state.problem ?? 'Connecting to the gateway…'}</main>
      ) : (
        <Panels state={state} cluster={state.cluster} inject={(node, fault) => void inject(node, fault)} />
      )}
    </div>
  );
}

interface PanelsProperties {
  readonly state: DashboardState;
  readonly cluster: ClusterView;
  readonly inject: (node: string, fault: 'kill' | 'restart') => void;
}

function Panels({ state, cluster, inject }: PanelsProperties) {
  const { diagnosis, samples } = state;
  const control = useFaultControl(cluster);
  const local = cluster.nodes.filter(({ process }) => process !== undefined);
  return (
    <main class="panels">
      <VerdictBanner diagnosis={diagnosis} />
      <ClientsPanel />
      <Nodes state={state} cluster={cluster} inject={inject} control={control} />
      {cluster.faultsEnabled && <FaultBar nodes={local.map(({ id }) => id)} control={control} />}
      <NetworkMap cluster={cluster} findings={diagnosis?.findings ?? []} control={control} />
      <ChartsPanel samples={samples} nodes={cluster.nodes.map(({ id }) => id)} />
      <EventTimeline items={state.timeline} isStreamed={state.streaming} />
      <BalancerPanel cluster={cluster} samples={samples} />
      <TryBox verdict={diagnosis?.verdict} />
      <LogTailPanel log={state.log} />
    </main>
  );
}

function Nodes({ state, cluster, inject, control }: PanelsProperties & { readonly control: FaultControl }) {
  const logWindow = logWindowOf(cluster.nodes);
  return (
    <section class="is-nodes" aria-labelledby="nodes-title">
      <div class="section-line">
        <h2 id="nodes-title">Nodes</h2>
        <MembersButton nodes={cluster.nodes} />
        <KeyBrowserButton />
        <LogLegend />
      </div>
      <ul class="nodes">
        {cluster.nodes.map((node) => (
          <NodeCard
            key={node.id}
            node={node}
            cluster={cluster}
            logWindow={logWindow}
            findings={state.diagnosis?.findings ?? []}
            control={control}
            pendingFault={state.faultRequests.get(node.id)?.fault}
            faultError={state.faultErrors.get(node.id)}
            onFault={(fault) => inject(node.id, fault)}
          />
        ))}
      </ul>
    </section>
  );
}
