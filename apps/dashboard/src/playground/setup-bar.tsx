/** Controls for choosing a lesson or the cluster's settings, and the undo and share buttons. */
import { parseInteger } from '@synod/core';
import { useState } from 'preact/hooks';
import { protocols } from '../viewer/protocols.js';
import { lessons } from './lessons.js';
import { formatLink, openLesson, openLink, openScript } from './scene.js';
import { type Script, scriptLimits } from './script.js';
import type { SceneControl } from './use-scene.js';

/** The bar above the playground. */
export function SetupBar(control: SceneControl) {
  const { scene, earlier, change, undo } = control;
  const { engine } = scene.script;
  return (
    <div class="toolbar is-setup">
      <nav class="toolbar lessons" aria-label="Lessons">
        <button
          type="button"
          aria-current={scene.lesson === undefined}
          onClick={() => change(() => openLink(`?engine=${engine}`))}
        >
          Free play
        </button>
        {lessons.map((lesson) => (
          <button
            key={lesson.id}
            type="button"
            aria-current={lesson === scene.lesson}
            onClick={() => change(() => openLesson(lesson, engine))}
          >
            {lesson.title}
          </button>
        ))}
      </nav>
      <div class="toolbar">
        <Settings {...control} />
        <button type="button" disabled={earlier.length === 0} onClick={undo}>
          Undo
        </button>
        <CopyButton link={formatLink(scene)} />
      </div>
    </div>
  );
}

function Settings({ scene: { script, lesson }, change }: SceneControl) {
  const set = (changes: Partial<Script>) =>
    change(() => {
      const next = { ...script, ...changes };
      parseInteger(next.seed, 'seed', 0, scriptLimits.seed);
      return lesson === undefined ? openScript(next) : openLesson(lesson, next.engine);
    });
  return (
    <>
      <select
        aria-label="Engine"
        value={script.engine}
        onChange={(event) => set({ engine: event.currentTarget.value === 'paxos' ? 'paxos' : 'raft' })}
      >
        {(lesson?.engines ?? (['raft', 'paxos'] as const)).map((engine) => (
          <option key={engine} value={engine}>
            {protocols[engine].name}
          </option>
        ))}
      </select>
      {lesson === undefined && (
        <>
          <select
            aria-label="Cluster size"
            value={script.nodeCount}
            onChange={(event) => set({ nodeCount: Number(event.currentTarget.value), actions: [] })}
          >
            <option value={3}>3 nodes</option>
            <option value={5}>5 nodes</option>
          </select>
          <label>
            seed
            <input
              type="number"
              min={0}
              max={scriptLimits.seed}
              value={script.seed}
              onChange={(event) => set({ seed: Number(event.currentTarget.value) })}
            />
          </label>
          <label>
            <input
              type="checkbox"
              checked={script.hasTimeouts}
              onChange={() => set({ hasTimeouts: !script.hasTimeouts })}
            />
            election timeouts
          </label>
        </>
      )}
    </>
  );
}

function CopyButton({ link }: { readonly link: string }) {
  const [result, setResult] = useState({ link: '', text: '' });
  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(new URL(link, location.href).href);
      setResult({ link, text: 'Copied' });
    } catch {
      // The clipboard needs HTTPS and the user's permission.
      setResult({ link, text: 'Copy it from the address bar' });
    }
  }
  return (
    <button type="button" aria-live="polite" onClick={() => void copy()}>
      {result.link === link ? result.text : 'Copy link'}
    </button>
  );
}
