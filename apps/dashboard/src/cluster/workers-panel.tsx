/** Panel with the workers of the demo: the registry, the leader, the schedule, and the parts and requests of each. */
import { Panel } from '../components/containers.js';
import { RoleMark } from '../components/marks.js';
import { formatAmount } from '../formatting.js';
import type { WorkerDocument, WorkersDocument } from '../gateway/documents.js';
import type { FaultControl } from './fault-bar.js';

interface WorkersProperties {
  readonly document: WorkersDocument;
  readonly control: FaultControl;
}

/** Panel with one row for each worker. */
export function WorkersPanel({ document, control }: WorkersProperties) {
  const { service, schedule, workers, runs, failures } = document;
  const listed = workers.filter(({ addresses }) => addresses.length > 0).length;
  const note = [
    `${listed} of ${workers.length} registered for "${service}"`,
    `the cron job "${schedule}" has run ${formatAmount(runs, 'time', 'times')}`,
    `${formatAmount(failures, 'request has', 'requests have')} failed`,
  ];
  return (
    <Panel name="workers" title="Workers" note={note.join(' · ')}>
      <ul class="workers">
        {workers.map((worker) => (
          <Worker key={worker.id} worker={worker} document={document} control={control} />
        ))}
      </ul>
    </Panel>
  );
}

function Worker({ worker, document, control }: WorkersProperties & { readonly worker: WorkerDocument }) {
  const { id, process, addresses, requests, parts } = worker;
  const isDown = process.state === 'stopped';
  const token = document.leader?.id === id ? document.leader.token : undefined;
  const percent = Math.round((100 * requests) / Math.max(1, document.requests));
  const [action, label] = isDown ? (['restart', 'Restart'] as const) : (['kill', 'Kill'] as const);
  const listing = isDown ? 'registered until its lease expires' : `registered as ${addresses.join(', ')}`;
  return (
    <li data-worker={id}>
      <RoleMark displayedState={isDown ? 'down' : token === undefined ? 'follower' : 'leader'} />
      <b>{id}</b>
      <span>
        {token === undefined ? isDown ? 'down' : 'follows' : <b>leads, token {token}</b>}
        {` · ${parts} ${document.share}`}
      </span>
      <button
        type="button"
        class={`is-${action}`}
        aria-label={`${label} ${id}`}
        onClick={() => void control.killOrRestart(id, action)}
      >
        {label}
      </button>
      <span class="panel-note">{addresses.length === 0 ? 'not registered' : listing}</span>
      <span class="share-bar" style={{ '--share': `${percent}%` }} />
      <span class="worker-share">{percent} % of requests</span>
    </li>
  );
}
