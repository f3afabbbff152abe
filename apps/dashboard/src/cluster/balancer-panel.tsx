/** Panel with the load balancing strategy, and the share of the recent reads that each node has answered. */

import { useState } from 'preact/hooks';
import { Panel } from '../components/containers.js';
import { Refusal, Select } from '../components/fields.js';
import { TrafficReason } from '../components/traffic-reason.js';
import { formatAmount } from '../formatting.js';
import { storeOf } from '../gateway/cluster-view.js';
import type { ClusterDocument, SampleDocument } from '../gateway/documents.js';
import { type RequestProblem, send } from '../gateway/gateway-requests.js';

const recentSeconds = 10;

/** Panel with the distribution of reads. */
export function BalancerPanel({
  cluster,
  samples,
}: {
  readonly cluster: ClusterDocument;
  readonly samples: readonly SampleDocument[];
}) {
  const recent = samples.slice(-recentSeconds).flatMap(({ nodes }) => nodes);
  const readsOf = (id: string) => sum(recent.map((node) => (node.id === id ? node.reads : 0)));
  const total = sum(cluster.nodes.map(({ id }) => readsOf(id)));
  return (
    <Panel
      name="balancer"
      title="Balancer"
      packageName="balancer"
      note={`${formatAmount(total, 'read', 'reads')} in the last ${recentSeconds} s`}
    >
      <ul class="shares">
        {cluster.nodes.map(({ id, balance }) => {
          const percent = Math.round((100 * readsOf(id)) / Math.max(1, total));
          return (
            <li key={id}>
              <b>{id}</b>
              <span class="share-bar" style={{ '--share': `${percent}%` }} />
              <span>{percent} %</span>
              <TrafficReason text={balance?.reason} />
            </li>
          );
        })}
      </ul>
      <StrategyChoice {...cluster.gateway} />
      {total === 0 && (
        <p class="empty">
          No client has read through this gateway recently, so all shares are 0.
          {storeOf(cluster) === 'served' && ' Press Get, or select “steady traffic” at the top.'}
        </p>
      )}
    </Panel>
  );
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function StrategyChoice({ strategy, strategies }: ClusterDocument['gateway']) {
  const [problem, setProblem] = useState<RequestProblem>();
  async function choose(strategy: string): Promise<void> {
    const sent = await send('v1/balancer', { method: 'POST', body: JSON.stringify({ strategy }) });
    setProblem(sent.type === 'problem' ? sent : undefined);
  }
  return (
    <div class="toolbar panel-note">
      load balancing of reads:
      <Select
        label="load balancing of reads"
        options={strategies}
        state={[strategy, (name) => void choose(name)]}
      />
      <Refusal problem={problem} />
    </div>
  );
}
