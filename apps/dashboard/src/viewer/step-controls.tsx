/** Buttons, keys and the slider that move through a trace. */
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { Button, onSingleClick } from '../components/button.js';
import { Select } from '../components/fields.js';
import { useKeptState } from '../components/kept-state.js';
import { formatCount, formatTimeOfDay } from '../formatting.js';
import { indexAt, type Mark, type Step, stepsAround, type Trace, type View } from './trace.js';

/** Whether the steps advance by themselves, and the function that changes this. */
export type Playing = readonly [isPlaying: boolean, setPlaying: (isPlaying: boolean) => void];

interface PlayProperties {
  readonly playing: Playing;
  /** Goes to a step, and continues to play. */
  readonly advance: View['go'];
}

interface Move {
  readonly label: string;
  readonly keys: string;
  readonly icon: string;
  readonly target: Step | undefined;
}

const playStepMs = 700;
const markColumns = 160;
const markShapes: Readonly<Record<Mark, string>> = {
  note: 'M-1 4h2v8h-2Z',
  election: 'M0 4l4 8h-8Z',
  fault: 'M-4 3l8 8m0-8-8 8',
  leader: 'M-6 12V3l3 3 3-5 3 5 3-3v9Z',
};

/** The controls. `shown` contains the steps that are not filtered out. */
export function StepControls({
  trace,
  step,
  go,
  shown,
  playing,
  advance,
}: View & PlayProperties & { readonly shown: readonly Step[] }) {
  const events = stepsAround(trace.marked, step.position);
  const { previous, next } = useNeighbours(trace, shown, step);
  const moves: readonly Move[] = [
    { label: 'First step', keys: 'Home', icon: 'M4 3v10M12 3 7 8l5 5', target: trace.steps[0] },
    {
      label: 'Previous event',
      keys: 'Shift+ArrowLeft',
      icon: 'M8 3 3 8l5 5M13 3 8 8l5 5',
      target: events.previous,
    },
    { label: 'Previous step', keys: 'ArrowLeft', icon: 'M10 3 5 8l5 5', target: previous },
    { label: 'Next step', keys: 'ArrowRight', icon: 'm6 3 5 5-5 5', target: next },
    { label: 'Next event', keys: 'Shift+ArrowRight', icon: 'm3 3 5 5-5 5M8 3l5 5-5 5', target: events.next },
    { label: 'Last step', keys: 'End', icon: 'M12 3v10M4 3l5 5-5 5', target: trace.steps.at(-1) },
  ];
  useKeys(moves, go);
  const marks = useMemo(() => <Marks trace={trace} />, [trace]);
  return (
    <section class="panel is-controls" aria-label="Time">
      <div class="toolbar">
        <PlayButton first={trace.steps[0]} next={next} playing={playing} advance={advance} />
        {moves.map(({ label, keys, icon, target }) => (
          <Button
            key={label}
            class="is-icon"
            aria-label={label}
            aria-keyshortcuts={keys}
            title={`${label} (${keys})`}
            isDisabled={target === undefined || target === step}
            onClick={() => go(target)}
          >
            <svg viewBox="0 0 16 16" aria-hidden="true">
              <path d={icon} />
            </svg>
          </Button>
        ))}
      </div>
      <div class="slider">
        {marks}
        <input
          type="range"
          aria-label="Step"
          min={1}
          max={trace.steps.length}
          value={step.position + 1}
          onInput={(event) => go(trace.steps[event.currentTarget.valueAsNumber - 1])}
        />
      </div>
      <p class="step-count">
        Step {formatCount(step.position + 1)} of {formatCount(trace.steps.length)}
        <span class="panel-note">{formatStepTime(step.atUs)}</span>
      </p>
    </section>
  );
}

/**
 * Returns the targets of Previous and Next, each of which undoes the other. They skip the steps that the filter hides,
 * with two exceptions. One is the hidden step that the user has last jumped to. The other is all steps after the last
 * shown one: an idle cluster has only heartbeats, so the user could otherwise not move forward in time.
 */
function useNeighbours(trace: Trace, shown: readonly Step[], step: Step): ReturnType<typeof stepsAround> {
  const stops = useMemo(
    () => [...shown, ...trace.steps.slice((shown.at(-1)?.position ?? -1) + 1)],
    [trace, shown],
  );
  const landing = useRef<Step | undefined>(undefined);
  if (stops[indexAt(stops, step.position)] !== step) landing.current = step;
  const { previous, next } = stepsAround(stops, step.position);
  const extra =
    trace.steps[landing.current?.position ?? -1] === landing.current ? landing.current : undefined;
  const nearest = [previous, next, extra].flatMap((each) => each ?? []);
  return stepsAround(
    nearest.sort((left, right) => left.position - right.position),
    step.position,
  );
}

/**
 * Handles the keys while the focus is in the viewer. The arrow keys also work on a button and without a focus, where
 * they have no other use. Outside the viewer, Home and End scroll the page.
 */
function useKeys(moves: readonly Move[], go: View['go']): void {
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const [source] = event.composedPath();
      if (!(source instanceof Element)) return;
      const isTyping = source.matches('select, input:not([type=range], [type=checkbox])');
      const isForViewer =
        source.closest('.viewer') || (event.key.startsWith('Arrow') && source.matches('body, button'));
      const move = moves.find(({ keys }) => keys === `${event.shiftKey ? 'Shift+' : ''}${event.key}`);
      if (move === undefined || !isForViewer || isTyping || event.altKey || event.ctrlKey || event.metaKey)
        return;
      event.preventDefault();
      go(move.target);
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  });
}

interface PlayButtonProperties extends PlayProperties {
  readonly first: Step | undefined;
  readonly next: Step | undefined;
}

/** Starts and stops the playback. At the last step, it starts again from the first. */
function PlayButton({ first, next, playing, advance }: PlayButtonProperties) {
  const [isPlaying, setIsPlaying] = playing;
  const [speed, setSpeed] = useKeptState('viewer speed', () => 1);
  useLayoutEffect(() => {
    if (!isPlaying) return undefined;
    const timer = setTimeout(
      () => (next === undefined ? setIsPlaying(false) : advance(next)),
      playStepMs / speed,
    );
    return () => clearTimeout(timer);
  });
  function toggle(): void {
    if (!isPlaying && next === undefined) advance(first);
    setIsPlaying(!isPlaying);
  }
  return (
    <>
      <button type="button" class="is-primary is-play" onClick={onSingleClick(toggle)}>
        {isPlaying ? 'Stop' : 'Play'}
      </button>
      <Select label="Speed" options={[0.5, 1, 3, 10]} textOf={(n) => `${n}×`} state={[speed, setSpeed]} />
    </>
  );
}

// Draws marks for important steps above the slider. To limit their number in a long trace, the slider is divided into
// columns, each with at most one mark of each kind.
function Marks({ trace }: { readonly trace: Trace }) {
  const columnOf = ({ position }: Step) =>
    Math.round((position / Math.max(1, trace.steps.length - 1)) * markColumns);
  return (
    <svg class="slider-marks" aria-hidden="true">
      {Object.entries(markShapes).map(([kind, shape]) =>
        [...new Set(trace.marked.filter(({ mark }) => mark === kind).map(columnOf))].map((column) => (
          <svg key={column} x={`${(100 * column) / markColumns}%`}>
            <title>{kind}</title>
            <path class={`is-${kind}`} d={shape} />
          </svg>
        )),
      )}
    </svg>
  );
}

// Formats the time of a step. Small values are simulated time since the start; large values are Unix timestamps.
function formatStepTime(atUs: number): string {
  const ms = Math.floor(atUs / 1000);
  return ms < 1e11
    ? `${(ms / 1000).toFixed(3)} s`
    : `${formatTimeOfDay(ms)}.${String(ms % 1000).padStart(3, '0')}`;
}
