/** The playground: runs a cluster in the page and shows it in the viewer. The user can change the run at any step. */
import { type Editor, flightsAt, indexAt, stateAt, stepsAround } from '../viewer/trace.js';
import { Viewer } from '../viewer/viewer.js';
import { addAction, pastActions, removeAction } from './scene.js';
import { type Action, formatAction, isCutAfter } from './script.js';
import { SetupBar } from './setup-bar.js';
import { isPossible } from './simulation.js';
import { type SceneControl, useScene } from './use-scene.js';

/** The playground. */
export function Playground() {
  const control = useScene();
  const { scene, problem, go } = control;
  const step = scene.trace.steps[scene.position];
  return (
    <div class="travel">
      <SetupBar {...control} />
      {problem !== undefined && (
        <p class="callout tone-bad" role="alert">
          {problem}
        </p>
      )}
      <Guide {...control} />
      {step && <Viewer trace={scene.trace} step={step} go={go} editor={editorOf(control)} />}
      <ScriptPanel {...control} />
    </div>
  );
}

function Guide({ scene: { captions, position }, go }: SceneControl) {
  if (captions === undefined) {
    return (
      <p class="callout tone-unknown">
        Real engines run in this page. Write a value, crash the leader or cut a link, then press Play or use
        the arrow keys. You can go back and change the past.
      </p>
    );
  }
  const steps = captions.map(({ step }) => step);
  const { previous, next } = stepsAround(steps, position);
  // For a step between two captions, show the later caption, because the step leads up to it.
  const index = Math.min(indexAt(steps, position - 1) + 1, steps.length - 1);
  return (
    <section class="callout tone-good is-lesson" aria-label="Lesson">
      <p aria-live="polite">
        {steps[index] === next && <i>Next: </i>}
        {captions[index]?.text}
      </p>
      <span class="chip">
        {index + 1} of {steps.length}
      </span>
      <button type="button" aria-disabled={previous === undefined} onClick={() => go(previous)}>
        Back
      </button>
      <button
        type="button"
        class={next && 'is-primary'}
        aria-disabled={next === undefined}
        onClick={() => go(next)}
      >
        Continue
      </button>
    </section>
  );
}

function editorOf({ scene, change }: SceneControl): Editor {
  const { trace, position } = scene;
  const past = pastActions(scene);
  const act = (action: Action) => change(() => addAction(scene, action));
  return {
    isCut: (a, b) => isCutAfter(past, a, b),
    toggleLink: (node, peer) => act({ type: isCutAfter(past, node, peer) ? 'heal' : 'cut', node, peer }),
    changeMessage: (type, flight) => {
      const { from, to } = flight.message;
      const onLink = flightsAt(trace, position).filter(
        ({ message }) => message.from === from && message.to === to,
      );
      act({ type, node: from, peer: to, message: onLink.indexOf(flight) });
    },
    nodeButtons: (node) => {
      const role = stateAt(trace, node, position)?.role;
      const types = [
        'write',
        'read',
        'campaign',
        role === 'paused' ? 'resume' : 'pause',
        role === 'down' ? 'restart' : 'crash',
      ] as const;
      return types.map((type, place) => (
        <button
          key={place}
          type="button"
          class={type === 'crash' ? 'is-kill' : ''}
          aria-label={`${type} ${node}`}
          disabled={!isPossible(type, role)}
          onClick={() => act({ type, node })}
        >
          {type}
        </button>
      ));
    },
  };
}

function ScriptPanel({ scene, go, change }: SceneControl) {
  const pastCount = pastActions(scene).length;
  return (
    <section class="panel" aria-label="Script">
      <div class="panel-head">
        <h2>Script</h2>
        <span class="panel-note">All actions of this run. Remove one to see what happens without it.</span>
      </div>
      <ol class="toolbar script">
        {scene.script.actions.map((action, index) => {
          const text = `${formatAction(action).split('-', 3).join(' ')} at ${(action.atMs / 1000).toFixed(2)} s`;
          return (
            <li key={index} class={index < pastCount ? '' : 'is-future'}>
              <button type="button" onClick={() => go(scene.actionSteps[index])}>
                {text}
              </button>
              <button
                type="button"
                aria-label={`Remove ${text}`}
                onClick={() => change(() => removeAction(scene, index))}
              >
                ×
              </button>
            </li>
          );
        })}
      </ol>
    </section>
  );
}
