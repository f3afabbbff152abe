/** Plays a model in simulated time, with buttons to pause it, skip ahead and start again. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Select } from '../components/fields.js';

/** A simulation whose state depends on its settings and on the time, but not on how often `runUntil` is called. */
interface Model<Settings> {
  settings: Settings;
  readonly nowMs: number;
  runUntil(ms: number): void;
}

/** A model that is playing. */
interface Animation<Settings, Played> {
  readonly model: Played;
  /** Changes the settings from now on. */
  readonly change: (settings: Settings) => void;
  /** The buttons and the clock. */
  readonly controls: ComponentChildren;
}

/** Time that the charts show. A model starts after this time, so that the first picture is complete. */
export const chartSeconds = 10;

const skipMs = 5000;
/** A hidden page gets no animation frames. This limit keeps the model from making up for that time. */
const frameMsMax = 100;

/**
 * Plays a model, and renders the component in each frame. Starts paused if the user prefers reduced motion.
 *
 * @param firstSpeed - Simulated time per real time.
 */
export function useAnimation<Played extends Model<unknown>>(
  create: () => Played,
  firstSpeed: 0.25 | 0.5,
): Animation<Played['settings'], Played> {
  function start(): { model: Played } {
    const model = create();
    model.runUntil(chartSeconds * 1000);
    return { model };
  }
  // The model is mutable, so each change is announced by a new object around it.
  const [{ model }, setShown] = useState(start);
  const [isPlaying, setPlaying] = useState(allowsMotion);
  const [speed, setSpeed] = useState<number>(firstSpeed);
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

/** Returns whether a picture may move before the user has asked for it. */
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
