/**
 * Replays recorded engine inputs to build a trace, the sequence of steps that the viewer shows. Also finds differences:
 * places where replicas disagree, or where this build of the engine behaves differently than the recorded one.
 */
import { DecodeError, type EngineKind, InvalidArgumentError } from '@synod/core';
import { groupByCluster, type RecordedRun, readRecording, replayRecords } from '@synod/core/recording';
import { formatBytes, formatCount, formatLatency } from '../formatting.js';
import { errorOf, fetchAsUser } from '../gateway/gateway-requests.js';
import { protocols } from '../viewer/protocols.js';
import { createTrace, type Step, type Trace } from '../viewer/trace.js';
import { type Lane, mergeLanes } from './merge-lanes.js';
import { Comparison, type Difference, RunTracer } from './run-tracer.js';

/** A replayed recording. */
export interface Recording {
  readonly trace: Trace;
  /** The step to show first. */
  readonly start: Step;
  /**
   * The first difference of each kind in the whole recording, earliest first. `shown` is the step at which it appears.
   * That can be `undefined`, because `trace` holds only a part of a long recording.
   */
  readonly differences: readonly (Difference & { readonly shown: Step | undefined })[];
  /** How many committed entries and state hashes were compared between replicas. */
  readonly compared: { readonly entries: number; readonly hashes: number };
  readonly warnings: readonly string[];
  /**
   * To load the steps before those in `trace`, pass this time to `loadRecording` as `untilUs`. It is `undefined` if no
   * earlier steps were left out.
   */
  readonly earlierUs: number | undefined;
  readonly hasLater: boolean;
}

/** Selects the part of a long recording that becomes the trace. */
export interface Part {
  /** The part ends with each node's first step after this time. Default: at the end of the recording. */
  readonly untilUs?: number | undefined;
  /** Maximum number of steps, which limits the memory. Default 240,000. */
  readonly stepsMax?: number;
}

const nodesMax = 64;
const progressInterval = 500;

/**
 * Loads a recording. Yields a description of the progress every few milliseconds.
 *
 * @throws DecodeError or InvalidArgumentError if the files are not a valid recording.
 */
export function* loadRecording(
  files: readonly RecordingFile[],
  { untilUs = Infinity, stepsMax = 240_000 }: Part = {},
): Generator<string, Recording> {
  const { runs, engine, nodes, warnings } = readRuns(files);
  const { codec, restore } = protocols[engine];
  const entries = new Comparison('committed entries');
  const hashes = new Comparison('state hashes');
  const lanes = nodes.map((node) => new BoundedLane(node, untilUs, Math.floor(stepsMax / nodes.length)));
  const names = new Map<string, string>();
  const builds: Difference[] = [];
  for (const lane of lanes) {
    const { node } = lane;
    for (const run of runs.filter((each) => each.node === node)) {
      const tracer = new RunTracer(run, { entries, hashes, names, addStep: (step) => lane.add(step) });
      const replay = replayRecords(run, { codec, restore, onRecord: tracer.add.bind(tracer) });
      const result = yield* withProgress(
        replay,
        `Replaying ${node} (run ${runs.indexOf(run) + 1} of ${runs.length})`,
      );
      const next = runs[runs.indexOf(run) + 1];
      tracer.finish(result, next?.node === node && next.firstStep === 1);
      if (result.difference === undefined) continue;
      const { step, atUs, description } = result.difference;
      builds.push({
        node,
        step,
        atUs,
        text: `This build differs from the recording of ${node} at its step ${step}: ${description}.`,
      });
    }
  }
  const differences = [entries.difference, hashes.difference, builds.sort(byTime)[0]]
    .filter((each) => each !== undefined)
    .sort(byTime)
    .map((each) => ({ shown: lanes.find(({ node }) => node === each.node)?.stepOf(each), ...each }));
  const trace = createTrace(engine, yield* withProgress(mergeLanes(lanes, codec), 'Pairing messages'), names);
  const start = differences.find(({ shown }) => shown)?.shown ?? defaultStart(trace);
  if (start === undefined) throw new DecodeError('the files contain no steps.');
  const shifts = lanes
    .filter(({ offsetUs }) => offsetUs >= 1000)
    .map(
      ({ node, offsetUs }) =>
        `The clock of ${node} was behind, so its times are shifted by ${formatLatency(offsetUs / 1000)}.`,
    );
  const removedUs = lanes.flatMap((lane) => lane.removedUs ?? []);
  return {
    trace,
    start,
    differences,
    compared: { entries: entries.count, hashes: hashes.count },
    warnings: [...files.flatMap(({ warning }) => warning ?? []), ...warnings, ...shifts],
    earlierUs: removedUs.length === 0 ? undefined : Math.max(...removedUs),
    hasLater: lanes.some(({ hasLater }) => hasLater),
  };
}

function readRuns(files: readonly RecordingFile[]): {
  runs: RecordedRun[];
  engine: EngineKind;
  nodes: string[];
  warnings: string[];
} {
  const problems = new Set<string>();
  const truncated = new Set<string>();
  const recorded = readRecording(
    files.map(({ bytes }) => bytes),
    ({ file, reason }) => {
      if (reason === 'damaged') problems.add(`${files[file]?.name} is damaged or is not a recording.`);
      else truncated.add(`The end of ${files[file]?.name} is missing.`);
    },
  );
  const [runs = [], ...older] = groupByCluster(recorded).reverse();
  const engine = runs[0]?.engine;
  if (engine === undefined)
    throw new DecodeError(
      `${[...problems][0] ?? 'the files are empty or incomplete.'} Choose .synodrec files from a node's --record directory.`,
    );
  const nodes = [...new Set(runs.map(({ node }) => node))];
  if (nodes.length > nodesMax)
    throw new InvalidArgumentError(`it has ${nodes.length} nodes, but the limit is ${nodesMax}.`);
  return {
    runs,
    engine,
    nodes,
    warnings: [
      ...[...problems].map((problem) => `${problem} Its invalid parts were skipped.`),
      ...truncated,
      ...(older.length === 0 ? [] : ['The files are from several clusters. Only the latest one is shown.']),
    ],
  };
}

/** Keeps a limited number of a node's steps: the latest ones up to a given time. */
class BoundedLane implements Lane {
  readonly node: string;
  readonly steps: Step[] = [];
  offsetUs = 0;
  /** Time of the last step that was removed from the start. */
  removedUs: number | undefined;
  hasLater = false;
  readonly #untilUs: number;
  readonly #stepsMax: number;

  constructor(node: string, untilUs: number, stepsMax: number) {
    this.node = node;
    this.#untilUs = untilUs;
    this.#stepsMax = stepsMax;
  }

  add(step: Step): void {
    this.hasLater = (this.steps.at(-1)?.atUs ?? 0) > this.#untilUs;
    if (!this.hasLater && this.steps.push(step) > this.#stepsMax)
      this.removedUs = this.steps.splice(0, Math.ceil(this.#stepsMax / 10)).at(-1)?.atUs;
  }

  /** Returns the step at which a difference appears. Call it before `mergeLanes`, which shifts the steps' times. */
  stepOf({ step, atUs }: Difference): Step | undefined {
    if (atUs <= (this.removedUs ?? -1)) return undefined;
    return this.steps.find((each) => each.atUs >= atUs && (each.recordedStep ?? 0) >= step);
  }
}

function* withProgress<Result>(work: Generator<void, Result>, activity: string): Generator<string, Result> {
  for (let done = 0; ; done++) {
    if (done % progressInterval === 0) yield `${activity}: ${formatCount(done)}`;
    const next = work.next();
    if (next.done) return next.value;
  }
}

function byTime(a: Difference, b: Difference): number {
  return a.atUs - b.atUs;
}

/**
 * Returns the step in which the last leader is elected. If no leader is elected, returns the first step at which all
 * nodes have a state.
 */
function defaultStart({ marked, steps, byNode }: Trace): Step | undefined {
  return (
    marked.filter(({ mark }) => mark === 'leader').at(-1) ??
    steps[Math.max(...[...byNode.values()].map(([first]) => first?.position ?? 0))]
  );
}

// The rest of this file reads recordings from local files, or downloads them from the cluster's HTTP gateway.

/** The content of a file, and its name for error messages. */
export interface RecordingFile {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** A warning for the user if the file is known to be incomplete. */
  readonly warning?: string | undefined;
}

const bytesMax = 500_000_000;

/** Reads files. Rejects if their total size exceeds the limit. */
export async function readFiles(files: readonly File[]): Promise<readonly RecordingFile[]> {
  const total = files.reduce((sum, { size }) => sum + size, 0);
  if (total > bytesMax)
    throw new InvalidArgumentError(
      `it has ${formatBytes(total)}, but the limit is ${formatBytes(bytesMax)}. Open fewer files, or use synod replay.`,
    );
  return await Promise.all(
    files.map(async (file) => ({ name: file.name, bytes: new Uint8Array(await file.arrayBuffer()) })),
  );
}

/** Downloads the recordings of all reachable nodes. Rejects with the gateway's message if there are none. */
export async function fetchRecording(signal: AbortSignal): Promise<readonly RecordingFile[]> {
  const response = await fetchAsUser('v1/recording', { signal }).catch((cause: unknown) => {
    throw new Error('the connection to the gateway failed. Check whether it is still running.', { cause });
  });
  if (response.ok) {
    const missing = response.headers.get('synod-missing-nodes');
    const warning = missing ? `No recording was received from ${missing}.` : undefined;
    const files = await readFiles([new File([await response.blob()], 'the download')]);
    return files.map((file) => ({ warning, ...file }));
  }
  throw new Error((await errorOf(response)).message);
}
