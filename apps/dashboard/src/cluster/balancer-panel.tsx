/** Panel with the load balancing strategy, and the share of the recent reads that each node has answered. */

import { useState } from 'preact/hooks';
import { formatAmount } from '../formatting.js';
import type { BalanceState, ClusterView } from '../gateway/cluster-view.js';
import { chooseStrategy } from '../gateway/gateway-requests.js';
import { pointsOf, type Sample } from '../gateway/samples.js';

const recentSeconds = 10;
const stateNotes: Readonly<Record<BalanceState, string>> = {
  fit: '',
  starting: 'slow start',
  trial: 'trial reads only',
  ejected: 'ejected',
  unhealthy: 'not used',
};

/** Panel with the distribution of reads. */
export function BalancerPanel({
  cluster,
  samples,
}: {
  readonly cluster: ClusterView;
  readonly samples: readonly Sample[];
}) {
  const readsOf = (id: string) => sum(pointsOf(samples.slice(-recentSeconds), 'reads', id));
  const total = sum(cluster.nodes.map(({ id }) => readsOf(id)));
  return (
    <section class="panel" aria-labelledby="balancer-title">
      <div class="panel-head">
        <h2 id="balancer-title">Balancer</h2>
        <span class="panel-note">
          {formatAmount(total, 'read', 'reads')} in the last {recentSeconds} s
        </span>
      </div>
      <ul class="shares">
        {cluster.nodes.map(({ id, balance = 'fit' }) => {
          const percent = Math.round((100 * readsOf(id)) / Math.max(1, total));
          return (
            <li key={id}>
              <b>{id}</b>
              <span class="share-bar" style={{ '--share': `${percent}%` }} />
              <span>{percent} %</span>
              <span class="panel-note">{stateNotes[balance]}</span>
            </li>
          );
        })}
      </ul>
      <StrategyChoice cluster={cluster} />
    </section>
  );
}

function sum(values: readonly (number | null)[]): number {
  return values.reduce<number>((total, value) => total + (value ?? 0), 0);
}

interface StrategyChoiceProperties {
  readonly cluster: ClusterView;
}

/** List of strategies if the gateway offers a choice; otherwise the name of the current one. */
function StrategyChoice({ cluster: { strategy, strategies } }: StrategyChoiceProperties) {
  const [problem, setProblem] = useState<string>();
  if (strategy === undefined) return null;
  if (strategies.length === 0) return <span class="panel-note">load balancing of reads: {strategy}</span>;
  return (
    <span class="panel-note">
      <label>
        load balancing of reads:{' '}
        <select
          value={strategy}
          onChange={(event) => void chooseStrategy(event.currentTarget.value).then(setProblem)}
        >
          {strategies.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      </label>
      {problem !== undefined && <span role="alert"> {problem}</span>}
    </span>
  );
}
