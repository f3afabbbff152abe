/** Loads a recording in short slices, so that the page can show progress and the user can cancel. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '../formatting.js';
import type { Step } from '../viewer/trace.js';
import { loadRecording, type Recording } from './load-recording.js';
import type { RecordingFile } from './recording-sources.js';

type Source = (signal: AbortSignal) => Promise<readonly RecordingFile[]>;

type State =
  | { readonly type: 'empty'; readonly problem?: string }
  | { readonly type: 'loading'; readonly progress: string }
  | {
      readonly type: 'open';
      readonly files: readonly RecordingFile[];
      readonly recording: Recording;
      readonly step: Step;
    };

/** The open recording and the functions that change it. */
export interface RecordingControl {
  readonly state: State;
  readonly open: (source: Source) => void;
  /** Opens the part of the current recording that ends at `untilUs`. With `undefined`, opens the latest part. */
  readonly openPart: (untilUs: number | undefined) => void;
  readonly go: (step: Step | undefined) => void;
  readonly close: () => void;
}

const sliceMs = 80;

/** Returns the state of the page, which starts without a recording. */
export function useRecording(): RecordingControl {
  const [state, setState] = useState<State>({ type: 'empty' });
  const loading = useRef<AbortController | undefined>(undefined);
  useEffect(() => () => loading.current?.abort(), []);

  function open(source: Source, untilUs?: number): void {
    loading.current?.abort();
    loading.current = new AbortController();
    const { signal } = loading.current;
    load(source, untilUs, signal, setState).catch((error: unknown) => {
      if (!signal.aborted) setState({ type: 'empty', problem: messageOf(error) });
    });
  }

  return {
    state,
    open,
    openPart: (untilUs) => state.type === 'open' && open(() => Promise.resolve(state.files), untilUs),
    go: (step) => state.type === 'open' && step !== undefined && setState({ ...state, step }),
    close: () => {
      loading.current?.abort();
      setState({ type: 'empty' });
    },
  };
}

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
    if (next.done) return show({ type: 'open', files, recording: next.value, step: next.value.start });
    show({ type: 'loading', progress: next.value });
    await new Promise((resolve) => setTimeout(resolve));
  }
}
