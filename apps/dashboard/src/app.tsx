/** Root component of the page: holds the state, updates it, and arranges the panels. */

import { useEffect, useReducer } from 'preact/hooks';
import { ClusterFeed } from './cluster-feed.js';
import { ClusterHeader } from './cluster-header.js';
import { type DashboardState, initialState, linkOf, reduce } from './dashboard-state.js';
import { EventTimeline } from './event-timeline.js';
import { requestFault } from './gateway-requests.js';
import { KeyBrowserButton } from './key-browser.js';
import { LogLegend, logWindowOf } from './log-strip.js';
import { LogTailPanel } from './log-tail.js';
import { MembersButton } from './members-dialog.js';
import { NodeCard } from './node-card.js';
import { pageTimeMs } from './page-time.js';
import { StrategyChoice } from './strategy-choice.js';
import { ThroughputChart } from './throughput-chart.js';
import { TryBox } from './try-box.js';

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
      <main>
        <Nodes state={state} inject={(node, fault) => void inject(node, fault)} />
        <div class="panels">
          <div class="panel-column">
            <TryBox onLatency={(sample) => dispatch({ type: 'requestSucceeded', sample })} />
            <ThroughputChart commits={state.commits} latencies={state.latencies} />
          </div>
          <LogTailPanel log={state.log} />
          <EventTimeline items={state.timeline} isStreamed={state.streaming} />
        </div>
      </main>
    </div>
  );
}

interface NodesProperties {
  readonly state: DashboardState;
  readonly inject: (node: string, fault: 'kill' | 'restart') => void;
}

function Nodes({ state, inject }: NodesProperties) {
  const { cluster } = state;
  if (cluster === undefined) {
    return <p class="waiting">{state.problem ?? 'Connecting to the gateway…'}</p>;
  }
  const logWindow = logWindowOf(cluster.nodes);
  return (
    <section aria-labelledby="nodes-title">
      <div class="section-line">
        <h2 id="nodes-title">Nodes</h2>
        <MembersButton nodes={cluster.nodes} />
        <KeyBrowserButton />
        <StrategyChoice cluster={cluster} />
        <LogLegend />
      </div>
      <ul class="nodes">
        {cluster.nodes.map((node) => (
          <NodeCard
            key={node.id}
            node={node}
            cluster={cluster}
            logWindow={logWindow}
            pendingFault={state.faultRequests.get(node.id)?.fault}
            faultError={state.faultErrors.get(node.id)}
            onFault={(fault) => inject(node.id, fault)}
          />
        ))}
      </ul>
    </section>
  );
}
