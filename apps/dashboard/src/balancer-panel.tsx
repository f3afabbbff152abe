/** Panel with the load balancing strategy, and the share of the recent reads that each node has answered. */
import type { BalanceState, ClusterView } from './cluster-view.js';
import { formatAmount } from './formatting.js';
import { pointsOf, type Sample } from './samples.js';
import { StrategyChoice } from './strategy-choice.js';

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
