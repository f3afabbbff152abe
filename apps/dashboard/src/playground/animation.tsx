/** Animates a simulation (the model) in simulated time, with buttons to pause it, skip ahead and start again. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { Select } from '../components/fields.js';
import { useKeptState } from '../components/kept-state.js';

/** A simulation whose state depends on its settings and on the time, but not on how often `runUntil` is called. */
interface Model<Settings> {
  settings: Settings;
  readonly nowMs: number;
  runUntil(ms: number): void;
}

/** The result of `useAnimation`: the running model and its controls. */
interface Animation<Settings, Played> {
  readonly model: Played;
  /** Changes the settings from now on. */
  readonly change: (settings: Settings) => void;
  /** The buttons and the clock. */
  readonly controls: ComponentChildren;
}

/** Time span of the charts. A new model is fast-forwarded by this much, so the charts are full in the first frame. */
export const chartSeconds = 10;

const skipMs = 5000;
/**
 * Maximum real time that one frame counts for. A hidden page gets no animation frames, so without this limit the model
 * would simulate all the missed time at once when the page is shown again.
 */
const frameMsMax = 100;

/**
 * Plays a model, and renders the component in each frame. Starts paused if the user prefers reduced motion.
 *
 * @param name - Identifies the animation, which continues where it was when the user returns to its tab.
 * @param firstSpeed - Initial speed, in simulated seconds per real second.
 */
export function useAnimation<Played extends Model<unknown>>(
  name: string,
  create: () => Played,
  firstSpeed: 0.25 | 0.5,
): Animation<Played['settings'], Played> {
  function start(): { model: Played } {
    const model = create();
    model.runUntil(chartSeconds * 1000);
    return { model };
  }
  // The model is mutated in place, so each change wraps it in a new object to make Preact render again.
  const [{ model }, setShown] = useKeptState(`${name} model`, start);
  const [isPlaying, setPlaying] = useKeptState(`${name} playing`, allowsMotion);
  const [speed, setSpeed] = useKeptState<number>(`${name} speed`, () => firstSpeed);
  function advance(ms: number): void {
    model.runUntil(model.nowMs + Math.round(ms));
    setShown({ model });
  }
  useLayoutEffect(
    () => (isPlaying ? eachFrame((elapsedMs) => advance(elapsedMs * speed)) : undefined),
    [model, isPlaying, speed],
  );
  return {
    model,
    change(settings) {
      model.settings = settings;
      setShown({ model });
    },
    controls: (
      <div class="toolbar">
        <button type="button" class="is-primary is-pause" onClick={() => setPlaying(!isPlaying)}>
          {isPlaying ? 'Pause' : 'Play'}
        </button>
        <Select
          label="Speed"
          options={[0.1, 0.25, 0.5, 1]}
          textOf={(n) => `${n}×`}
          state={[speed, setSpeed]}
        />
        <button type="button" onClick={() => advance(skipMs)}>
          Skip {skipMs / 1000} s
        </button>
        <button type="button" onClick={() => setShown(start())}>
          Reset
        </button>
        <span class="panel-note" role="timer" aria-label="Simulated time">
          {(model.nowMs / 1000).toFixed(1)} s
        </span>
      </div>
    ),
  };
}

/** Returns whether animations may start automatically, which is the case unless the user prefers reduced motion. */
export function allowsMotion(): boolean {
  return !matchMedia('(prefers-reduced-motion: reduce)').matches;
}

/** Calls a function in each animation frame, until the returned function is called. */
function eachFrame(run: (elapsedMs: number) => void): () => void {
  let previousMs: number | undefined;
  let request = requestAnimationFrame(function frame(nowMs) {
    request = requestAnimationFrame(frame);
    run(Math.min(frameMsMax, nowMs - (previousMs ?? nowMs)));
    previousMs = nowMs;
  });
  return () => cancelAnimationFrame(request);
}
