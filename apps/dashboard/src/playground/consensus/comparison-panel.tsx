/** Compares Raft and Multi-Paxos under the same writes and faults: each node's role over time, and a few totals. */
import { useMemo } from 'preact/hooks';
import { Button } from '../../components/button.js';
import { Figures } from '../../components/containers.js';
import { formatCount } from '../../formatting.js';
import { protocols } from '../../viewer/protocols.js';
import type { View } from '../../viewer/trace.js';
import { Legend } from '../legend.js';
import { type Summary, summarize } from './comparison.js';
import { faultScripts } from './fault-scripts.js';
import { sameExperiment } from './same-experiment.js';
import { formatLink, openAt, openLink, type Scene } from './scene.js';
import { type Run, runScript } from './simulation.js';

interface ComparisonProperties {
  readonly scene: Scene;
  readonly go: View['go'];
  readonly change: (next: () => Scene) => void;
}

const engines = ['raft', 'paxos'] as const;
const legend = {
  leader: 'leader',
  candidate: 'candidate',
  follower: 'follower',
  down: 'down or paused',
  write: 'write confirmed',
  fault: 'fault',
};
const laneHeight = 18;

/** The panel. */
export function ComparisonPanel(properties: ComparisonProperties) {
  const { scene, change } = properties;
  const { script } = scene;
  const runs = useMemo(
    () =>
      engines.map((engine) => {
        const { script: same, notes } = sameExperiment(script, engine);
        return { run: engine === script.engine ? scene : runScript(same), notes };
      }),
    [script],
  );
  const link = formatLink(scene);
  const chosen = faultScripts.find(({ query }) => link.includes(`&${query}&`));
  return (
    <section class="panel is-comparison" aria-label="Comparison">
      <div class="toolbar choices">
        <h2>Same faults, both engines</h2>
        {faultScripts.map((each) => (
          <button
            key={each.title}
            type="button"
            aria-current={each === chosen}
            onClick={() => change(() => openLink(`?engine=${script.engine}&${each.query}`))}
          >
            {each.title}
          </button>
        ))}
      </div>
      <p class="facts">
        {chosen?.text ??
          'Each action that you add below is applied to both engines. What you do to the leader of one is done to the leader of the other.'}
      </p>
      <div class="columns">
        {runs.map(({ run, notes }) => (
          <EngineColumn key={run.script.engine} {...properties} run={run} notes={notes} />
        ))}
      </div>
      <Legend labels={legend} />
    </section>
  );
}

function EngineColumn({
  scene,
  go,
  change,
  run,
  notes,
}: ComparisonProperties & { readonly run: Run; readonly notes: readonly string[] }) {
  const summary = useMemo(() => summarize(run), [run]);
  const { name } = protocols[run.script.engine];
  const isShown = run.script.engine === scene.script.engine;
  const nowUs = scene.trace.steps[scene.position]?.atUs ?? 0;
  function show(atUs: number): void {
    const next = openAt(run, atUs);
    if (isShown) go(next.trace.steps[next.position]);
    else change(() => next);
  }
  return (
    <section class={`engine ${isShown ? 'is-shown' : ''}`} aria-label={name}>
      <div class="panel-head">
        <h3>{name}</h3>
        <Button isDisabled={isShown} onClick={() => show(nowUs)}>
          {isShown ? 'Shown above' : `Step through ${name}`}
        </Button>
      </div>
      <Lanes run={run} summary={summary} nowUs={nowUs} show={show} />
      <Figures
        values={{
          'Without a leader': `${(summary.leaderlessMs / 1000).toFixed(2)} s`,
          'Leaders elected': formatCount(summary.leadersElected),
          'Writes confirmed': formatCount(summary.confirmations.length),
          Messages: formatCount(summary.messages),
        }}
      />
      {notes.length > 0 && <p class="facts">{notes.join(' ')}</p>}
    </section>
  );
}

interface LanesProperties {
  readonly run: Run;
  readonly summary: Summary;
  readonly nowUs: number;
  readonly show: (atUs: number) => void;
}

/** Draws a timeline for each node. A click jumps to that time. Keyboard users can use the viewer's slider instead. */
function Lanes({ run, summary: { endMs, periods, confirmations }, nowUs, show }: LanesProperties) {
  const x = (ms: number) => `${(100 * ms) / endMs}%`;
  const nodes = [...periods.keys()];
  const y = (node: string) => (nodes.indexOf(node) + 0.5) * laneHeight;
  const height = nodes.length * laneHeight;
  const tickSeconds = Math.ceil(endMs / 6000);
  const ticks = Array.from({ length: Math.ceil(endMs / 1000 / tickSeconds) }, (_, at) => at * tickSeconds);
  function showPointed({ clientX, currentTarget }: MouseEvent & { currentTarget: Element }): void {
    const { left, width } = currentTarget.getBoundingClientRect();
    show((endMs * 1000 * (clientX - left)) / width);
  }
  return (
    <svg class="lanes" height={height + 16} aria-hidden="true" onClick={showPointed}>
      {[...periods].map(([node, ofNode]) => (
        <g key={node} transform={`translate(0 ${y(node)})`}>
          <text x={-22} y={4}>
            {node}
          </text>
          {ofNode.map(({ role, fromMs, toMs }, at) => (
            <line key={at} class={`is-${role}`} x1={x(fromMs)} x2={x(toMs)} />
          ))}
        </g>
      ))}
      {confirmations.map(({ node, atUs }, at) => (
        <circle key={at} cx={x(atUs / 1000)} cy={y(node)} r={4} />
      ))}
      {run.actionSteps
        .filter(({ mark }) => mark === 'fault')
        .map(({ node, atUs }, at) => (
          <rect key={at} class="is-fault" x={x(atUs / 1000)} y={y(node) - 8} width={3} height={16} />
        ))}
      {ticks.map((second) => (
        <text key={second} x={x(second * 1000)} y={height + 13}>
          {second} s
        </text>
      ))}
      <rect class="is-now" x={x(nowUs / 1000)} y={-2} width={1.5} height={height + 4} />
    </svg>
  );
}
