/** The page that loads recordings from files or from the running cluster, and shows them in the viewer. */

import { describeThrown } from '@synod/core/toolkit';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Button } from '../components/button.js';
import { formatCount } from '../formatting.js';
import type { Step } from '../viewer/trace.js';
import { Viewer } from '../viewer/viewer.js';
import {
  fetchRecording,
  loadRecording,
  type Recording,
  type RecordingFile,
  readFiles,
} from './load-recording.js';

type Source = (signal: AbortSignal) => Promise<readonly RecordingFile[]>;

type State =
  | { readonly type: 'empty'; readonly problem?: string }
  | { readonly type: 'loading'; readonly progress: string }
  | { readonly type: 'open'; readonly files: readonly RecordingFile[]; readonly recording: Recording };

const sliceMs = 80;

const introduction = (
  <div class="drop-zone">
    <h2>Step through what the nodes did</h2>
    <p>
      Fetch the latest recordings from this cluster, or drop <code>.synodrec</code> files of one or more nodes
      here.
    </p>
    <p>Files are replayed in this page and are not uploaded.</p>
  </div>
);

/** The page. */
export function Recordings() {
  const [state, setState] = useState<State>({ type: 'empty' });
  const loading = useRef<AbortController | undefined>(undefined);
  useEffect(() => () => loading.current?.abort(), []);

  function open(source: Source, untilUs?: number): void {
    loading.current?.abort();
    loading.current = new AbortController();
    const { signal } = loading.current;
    load(source, untilUs, signal, setState).catch((error: unknown) => {
      if (!signal.aborted) setState({ type: 'empty', problem: describeThrown(error) });
    });
  }

  function cancel(): void {
    loading.current?.abort();
    setState({ type: 'empty' });
  }

  const picker = useRef<HTMLInputElement>(null);
  function openFiles(list: FileList | null | undefined): void {
    const files = [...(list ?? [])];
    if (files.length > 0) open(() => readFiles(files));
    // Reset the file input. Otherwise choosing the same files again would fire no event.
    if (picker.current !== null) picker.current.value = '';
  }
  return (
    <section
      class="travel"
      aria-label="Recordings"
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => {
        event.preventDefault();
        openFiles(event.dataTransfer?.files);
      }}
    >
      <div class="toolbar">
        <button type="button" class="is-primary" onClick={() => open(fetchRecording)}>
          Fetch from the cluster
        </button>
        <button type="button" onClick={() => picker.current?.click()}>
          Open files…
        </button>
        <input
          ref={picker}
          type="file"
          multiple
          hidden
          onChange={(event) => openFiles(event.currentTarget.files)}
        />
      </div>
      {state.type === 'empty' && state.problem !== undefined && (
        <p class="callout tone-bad" role="alert">
          The recording cannot be opened: {state.problem}
        </p>
      )}
      {state.type === 'empty' && introduction}
      {state.type === 'loading' && (
        <div class="drop-zone">
          <p>{state.progress}</p>
          <progress aria-label="Opening the recording" />
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        </div>
      )}
      {state.type === 'open' && (
        <OpenRecording
          key={state.recording}
          recording={state.recording}
          openPart={(untilUs) => open(() => Promise.resolve(state.files), untilUs)}
        />
      )}
    </section>
  );
}

interface OpenProperties {
  readonly recording: Recording;
  /** Opens the part of the recording that ends at `untilUs`. With `undefined`, opens the latest part. */
  readonly openPart: (untilUs: number | undefined) => void;
}

function OpenRecording({ recording, openPart }: OpenProperties) {
  const [step, setStep] = useState(recording.start);
  const playing = useState(false);
  const go = (next: Step | undefined) => next && setStep(next);
  const { trace, differences, compared, warnings, earlierUs, hasLater } = recording;
  return (
    <>
      {differences.length === 0 && (
        <p class="callout tone-good" role="status">
          No difference: this build repeats the recorded steps
          {compared.entries > 0 &&
            `, and the replicas agree in ${formatCount(compared.entries)} comparisons of committed entries and ${formatCount(compared.hashes)} of state hashes`}
          .
        </p>
      )}
      {differences.map(({ text, atUs, shown }, index) => (
        <div key={index} class="callout tone-bad" role="alert">
          <p>{trace.named(text)}</p>
          <button type="button" onClick={() => (shown === undefined ? openPart(atUs) : go(shown))}>
            Go to the difference
          </button>
        </div>
      ))}
      {warnings.length > 0 && <p class="callout tone-warning">{trace.named(warnings.join(' '))}</p>}
      {(earlierUs !== undefined || hasLater) && (
        <div class="callout tone-unknown">
          <p>The whole recording was checked, but it is too long to show at once.</p>
          <Button isDisabled={earlierUs === undefined} onClick={() => openPart(earlierUs)}>
            Earlier part
          </Button>
          <Button isDisabled={!hasLater} onClick={() => openPart(undefined)}>
            Latest part
          </Button>
        </div>
      )}
      <Viewer trace={trace} step={step} go={go} playing={playing} />
    </>
  );
}

/** Loads a recording in short slices, so that the page can show progress and the user can cancel. */
async function load(
  source: Source,
  untilUs: number | undefined,
  signal: AbortSignal,
  show: (state: State) => void,
): Promise<void> {
  show({ type: 'loading', progress: 'Reading…' });
  const files = await source(signal);
  const work = loadRecording(files, { untilUs });
  while (!signal.aborted) {
    const endMs = performance.now() + sliceMs;
    let next = work.next();
    while (!next.done && performance.now() < endMs) next = work.next();
    if (next.done) return show({ type: 'open', files, recording: next.value });
    show({ type: 'loading', progress: next.value });
    await new Promise((resolve) => setTimeout(resolve));
  }
}
