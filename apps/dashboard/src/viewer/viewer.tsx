/** The time-travel viewer: moves forwards and backwards through a trace, the sequence of all nodes' steps in a run. */
import type { RenderableProps } from 'preact';
import { useMemo } from 'preact/hooks';
import { Checkbox, Select } from '../components/fields.js';
import { useKeptState } from '../components/kept-state.js';
import { formatCount } from '../formatting.js';
import { ClusterMap } from './cluster-map.js';
import { describeStep, isHeartbeatStep } from './describe-step.js';
import { NodeRows } from './node-rows.js';
import { inWords, protocols } from './protocols.js';
import { SequenceDiagram } from './sequence-diagram.js';
import { type Playing, StepControls } from './step-controls.js';
import type { Flight, View } from './trace.js';

/**
 * The viewer. The parent component owns the current step, and can pass an extra panel as `children`. Playback stops
 * when the user chooses a step.
 */
export function Viewer(properties: RenderableProps<View & { readonly playing: Playing }>) {
  const { playing, children, go: advance, ...rest } = properties;
  const [isPlaying, setPlaying] = playing;
  const view: View = {
    ...rest,
    go(step) {
      setPlaying(false);
      advance(step);
    },
  };
  const { trace } = view;
  const [showsHeartbeats, setShowsHeartbeats] = useKeptState('viewer heartbeats', () => false);
  const [chosenNode, setChosenNode] = useKeptState('viewer node', () => '');
  const shown = useMemo(() => {
    const steps = trace.byNode.get(chosenNode) ?? trace.steps;
    return showsHeartbeats ? steps : steps.filter((step) => !isHeartbeatStep(step));
  }, [trace, chosenNode, showsHeartbeats]);
  return (
    // A click anywhere in the viewer gives it the focus, and with that the keys.
    <div class="viewer" tabIndex={-1}>
      <StepControls {...view} shown={shown} playing={playing} advance={advance} />
      <StepPanel {...view} isPlaying={isPlaying} />
      <ClusterMap {...view} />
      <NodeRows {...view} />
      <section class="panel is-sequence" aria-label="Steps">
        <div class="toolbar">
          <h2>Steps</h2>
          <Select
            label="Steps of"
            options={['', ...trace.byNode.keys()]}
            textOf={(node) => trace.named(node) || 'all nodes'}
            state={[trace.byNode.has(chosenNode) ? chosenNode : '', setChosenNode]}
          />
          <Checkbox label="heartbeats" state={[showsHeartbeats, setShowsHeartbeats]} />
        </div>
        <SequenceDiagram {...view} shown={shown} />
      </section>
      {children}
    </div>
  );
}

const linesMax = 12;

/** Explains the current step: what happened and why, and the steps that caused it or follow from it. */
function StepPanel({ isPlaying, ...view }: View & { readonly isPlaying: boolean }) {
  const { trace, step, go } = view;
  const sentences = describeStep(step, trace.engine);
  const flights = [...step.received, ...step.sent];
  const omitted = Math.max(0, sentences.length - linesMax) + Math.max(0, flights.length - linesMax);
  const details = [
    omitted > 0 && `${formatCount(omitted)} more lines`,
    step.inputs.length > 0 && `Inputs: ${step.inputs.map(inWords).join(', ')}`,
    step.recordedStep !== undefined && `Step ${step.recordedStep} in the recording of ${step.node}`,
  ];
  return (
    <section class="panel is-step" aria-label="This step">
      <ul class="reasons" aria-live={isPlaying ? 'off' : 'polite'}>
        {sentences.slice(0, linesMax).map(({ text, source }, line) => (
          <li key={line}>
            <b>{trace.named(step.node)}</b> {trace.named(text)}{' '}
            {source !== undefined && <cite class="chip">{source}</cite>}
          </li>
        ))}
      </ul>
      <ul class="messages">
        {step.cause !== undefined && step.cause.position >= 0 && (
          <li>
            <span>
              <b>from its disk</b> the save is durable
            </span>
            <button type="button" onClick={() => go(step.cause)}>
              Cause
            </button>
          </li>
        )}
        {flights.slice(0, linesMax).map((flight, line) => (
          <MessageLine key={line} {...view} flight={flight} />
        ))}
      </ul>
      <p class="panel-note">{trace.named(details.filter(Boolean).join(' · '))}</p>
    </section>
  );
}

function MessageLine({ trace, step, go, editor, flight }: View & { readonly flight: Flight }) {
  const { message, sent, received } = flight;
  // Say "not received" only in the playground (`editor` is set), where all steps are known. In a recording, the message
  // may have arrived in a step that was not recorded.
  const [peer, other, label, missing] =
    received === step
      ? [`from ${message.from}`, sent, 'Cause', 'sending not recorded']
      : [`to ${message.to}`, received, 'Effect', editor ? 'not received' : 'receipt not recorded'];
  return (
    <li>
      <span>
        <b>{trace.named(peer)}</b> {trace.named(protocols[trace.engine].describe(message))}
      </span>
      {other === undefined ? (
        <i>{missing}</i>
      ) : (
        <button
          type="button"
          title={`Go to step ${formatCount(other.position + 1)}`}
          onClick={() => go(other)}
        >
          {label}
        </button>
      )}
    </li>
  );
}
