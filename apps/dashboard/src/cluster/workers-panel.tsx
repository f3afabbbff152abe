/**
 * Panel with the workers, the processes of the example application in `synod demo`. It shows their service registry,
 * leader, cron job and load balancing strategy. For each worker, it shows the number of work items that the worker
 * owns, its share of the requests, and the results that it has sent back.
 */

import { Button, onSingleClick } from '../components/button.js';
import { Panel } from '../components/containers.js';
import { Refusal, Select } from '../components/fields.js';
import { PackageName, RoleMark } from '../components/marks.js';
import { TrafficReason } from '../components/traffic-reason.js';
import { WholeText } from '../components/whole-text.js';
import { formatAmount, formatCount, formatLatency } from '../formatting.js';
import type {
  ResultsDocument,
  WorkerDocument,
  WorkerStrategy,
  WorkersDocument,
} from '../gateway/documents.js';
import { type FaultControl, ProcessButton } from './fault-bar.js';
import { isDrained } from './worker-findings.js';

interface WorkersProperties {
  readonly document: WorkersDocument;
  readonly control: FaultControl;
}

interface RegistryProperties extends WorkersProperties {
  /** Whether the store cannot be read at present. The workers' registrations are then labelled "last known". */
  readonly isOutdated: boolean;
}

const strategies: readonly (readonly [strategy: WorkerStrategy, label: string, effect: string])[] = [
  ['round-robin', 'Round robin', 'Takes turns. Ignores slowness, and weights other than 0.'],
  ['smooth-weighted-round-robin', 'Weighted', 'Follows the weights exactly. Ignores slowness.'],
  ['least-request', 'Least request', 'Picks the fewest requests in flight, relative to the weight.'],
  ['adaptive', 'Default', 'Follows the weights, but avoids a worker that is over twice as slow.'],
];
const weights = [0, 1, 2, 3, 5, 10];
const delaysMs = [0, 50, 300, 1000, 3000];

const packetFaults = [
  ['drop-results', 'Drop packets'],
  ['corrupt-results', 'Corrupt packets'],
] as const;
const faultPercent = 20;

/** Panel with one row for each worker. */
export function WorkersPanel({ document: polled, control, isOutdated }: RegistryProperties) {
  const document = { ...polled, balancing: control.balancing ?? polled.balancing };
  const { service, schedule, workers, runs, failures } = document;
  const listed = workers.filter(({ addresses }) => addresses.length > 0).length;
  const note = [
    `${isOutdated ? 'last known: ' : ''}${listed} of ${workers.length} registered for "${service}"`,
    `the cron job "${schedule}" has run ${formatAmount(runs, 'time', 'times')}`,
    `${formatAmount(failures, 'request has', 'requests have')} failed`,
  ];
  return (
    <Panel name="workers" title="Workers" note={note.join(' · ')}>
      <Strategies document={document} control={control.at('strategies')} />
      <ul class="workers">
        {workers.map((worker) => (
          <Worker
            key={worker.id}
            worker={worker}
            isOutdated={isOutdated}
            document={document}
            control={control.at(worker.id)}
          />
        ))}
      </ul>
      <Results document={document} control={control.at('results')} />
    </Panel>
  );
}

function Strategies({ document: { balancing, workers }, control }: WorkersProperties) {
  const [, , effect] = strategies.find(([strategy]) => strategy === balancing.strategy) ?? [];
  return (
    <section class="strategies" aria-labelledby="strategies-title">
      <h3 id="strategies-title">Load balancing</h3>
      <PackageName name="balancer" />
      <div class="toolbar">
        {strategies.map(([strategy, label]) => (
          <Button
            key={strategy}
            aria-pressed={strategy === balancing.strategy}
            isDisabled={!control.isEnabled}
            onClick={() => void control.balance({ strategy })}
          >
            {label}
          </Button>
        ))}
      </div>
      {isDrained({ balancing, workers }) ? (
        <p role="alert">
          Every request fails: all running workers have the weight 0. Raise one, or restart a worker.
        </p>
      ) : (
        <p aria-live="polite">{effect}</p>
      )}
      <Refusal problem={control.problem} />
    </section>
  );
}

function Worker({
  worker,
  document,
  control,
  isOutdated,
}: RegistryProperties & { readonly worker: WorkerDocument }) {
  const { id, process, requests, latencyMs, parts, results } = worker;
  const isDown = process.state === 'stopped';
  const token = document.leader?.id === id ? document.leader.token : undefined;
  const percent = Math.round((100 * requests) / Math.max(1, document.requests));
  const role = document.leader === undefined ? 'no leader' : 'follows';
  return (
    <li data-worker={id}>
      <div class="worker-head">
        <RoleMark displayedState={isDown ? 'down' : token === undefined ? 'follower' : 'leader'} />
        <b>{id}</b>
        <span>
          {token === undefined ? isDown ? 'down' : role : <b>leads, token {token}</b>}
          {` · ${parts} ${document.share}`}
        </span>
        <ProcessButton id={id} process={process} control={control} />
      </div>
      <WholeText
        class={`panel-note ${isOutdated ? 'is-outdated' : ''}`}
        title="Registration"
        text={describeRegistration(worker, isOutdated)}
        isProse
      />
      <span class="worker-share">
        {latencyMs === undefined ? 'no answers' : `${formatLatency(latencyMs)} latency`}
      </span>
      <WorkerSettings id={id} document={document} control={control} />
      <span class="share-bar" style={{ '--share': `${percent}%` }} />
      <span class="worker-share">
        <b>{percent} %</b> of requests
      </span>
      <TrafficReason text={worker.reason} />
      <span class="packets" aria-hidden="true">
        {results.recent.map((outcome, at) => (
          <i key={at} class={`packet is-${outcome}`} />
        ))}
      </span>
      <span class="worker-share">{formatAmount(results.delivered, 'result')}</span>
      <Refusal problem={control.problem} />
    </li>
  );
}

function describeRegistration({ process, addresses }: WorkerDocument, isOutdated: boolean): string {
  const isDown = process.state === 'stopped';
  if (isOutdated && !isDown && addresses.length === 0) return 'cannot register: the cluster is unavailable';
  const listing = isDown ? 'registered until its lease expires' : `registered as ${addresses.join(', ')}`;
  return `${isOutdated ? 'last known: ' : ''}${addresses.length === 0 ? 'not registered' : listing}`;
}

/** Controls for a worker's weight and added delay. The delay is injected as a fault, so "Heal all" removes it. */
function WorkerSettings({
  id,
  document: { balancing },
  control,
}: WorkersProperties & { readonly id: string }) {
  const weight = balancing.weights[id] ?? 1;
  // Offer the weight 0 only if another worker has a positive weight, because the demo refuses to set all weights to 0.
  const hasOthers = Object.entries(balancing.weights).some(([other, value]) => other !== id && value > 0);
  const allowed = weights.filter((value) => value > 0 || hasOthers);
  const slowness = control.active.find(({ type, nodes }) => type === 'slow-worker' && nodes.includes(id));
  const delayMs = slowness?.amount ?? 0;
  const setDelay = (amount: number) => {
    if (amount > 0) void control.inject({ type: 'slow-worker', nodes: [id], amount });
    else if (slowness !== undefined) void control.heal(slowness.id);
  };
  return (
    <div class="worker-settings">
      <span>
        weight
        <Select
          label={`Weight of ${id}`}
          options={including(allowed, weight)}
          state={[weight, (value) => void control.balance({ weights: { [id]: value } })]}
          disabled={!control.isEnabled}
        />
        {balancing.strategy === 'round-robin' && weight > 0 && <em>ignored</em>}
      </span>
      <span>
        slower by
        <Select
          label={`Slowness of ${id}`}
          options={including(delaysMs, delayMs)}
          textOf={(ms) => `${ms} ms`}
          state={[delayMs, setDelay]}
          disabled={!control.isEnabled}
        />
      </span>
    </div>
  );
}

/** Returns the sorted `choices` plus the current `value`, since the REST interface can set values outside the list. */
function including(choices: readonly number[], value: number): readonly number[] {
  return [...new Set([...choices, value])].sort((left, right) => left - right);
}

/** Shows the result and packet counts, summed over all workers. The list is also the legend for the packet colours. */
function Results({ document: { workers }, control }: WorkersProperties) {
  const total = (name: Exclude<keyof ResultsDocument, 'recent'>) =>
    formatCount(workers.reduce((sum, { results }) => sum + results[name], 0));
  const isCorrect = workers.every(({ results }) => results.misdelivered === 0);
  const legend = {
    accepted: `${total('delivered')} delivered, ${isCorrect ? 'each once and in order' : `${total('misdelivered')} of them wrongly`}`,
    dropped: `${total('dropped')} dropped`,
    caught: `${total('corrupted')} corrupted, ${total('caught')} caught by checksum`,
    duplicate: `${total('duplicates')} discarded as duplicates`,
  };
  return (
    <section class="results" aria-labelledby="results-title">
      <h3 id="results-title">Results over UDP</h3>
      <PackageName name="integrity" />
      {control.isEnabled &&
        packetFaults.map(([type, label]) => {
          const isActive = control.active.some(({ id }) => id === type);
          const toggle = () =>
            isActive ? control.heal(type) : control.inject({ type, nodes: [], amount: faultPercent });
          return (
            <button key={type} type="button" aria-pressed={isActive} onClick={onSingleClick(toggle)}>
              {label}
            </button>
          );
        })}
      <ul class="legend">
        {Object.entries(legend).map(([outcome, text]) => (
          <li key={outcome}>
            <i class={`packet is-${outcome}`} /> {text}
          </li>
        ))}
        <li>{total('sentAgain')} sent again</li>
        <li>{total('waiting')} waiting</li>
        <li>{total('lost')} lost with their worker</li>
      </ul>
      <Refusal problem={control.problem} />
    </section>
  );
}
