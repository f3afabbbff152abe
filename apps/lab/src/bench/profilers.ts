/** Profiles processor time and allocations by function, with V8's sampling profilers. */

import { type HeapProfiler, type Profiler, type Runtime, Session } from 'node:inspector';
import * as path from 'node:path';

/** A function and its share of the samples, excluding samples in the functions that it calls. */
export interface FunctionShare {
  readonly name: string;
  /** File and line in the built program; empty for parts of V8 such as its garbage collector. */
  readonly place: string;
  /** Sampled amount, in milliseconds or bytes. */
  readonly amount: number;
  readonly percent: number;
}

/** One sample, or several at the same node of the call tree. */
interface Sampled {
  readonly frame: Runtime.CallFrame;
  readonly amount: number;
}

/**
 * Profiles the processor time of a function.
 *
 * @param work - The function to profile; must be synchronous.
 * @param most - Maximum number of functions to return.
 * @returns The functions that used most time, in descending order; amounts are in milliseconds.
 */
export function profile(work: () => void, most: number): readonly FunctionShare[] {
  const session = new Session();
  session.connect();
  let shares: readonly FunctionShare[] = [];
  try {
    session.post('Profiler.enable');
    session.post('Profiler.setSamplingInterval', { interval: 200 });
    session.post('Profiler.start');
    work();
    // The inspector session is connected to the current thread, so the callback runs before `post` returns.
    session.post('Profiler.stop', (error, answer) => {
      if (error !== null) throw error;
      shares = sharesByFunction(timeSamplesOf(answer.profile), most);
    });
  } finally {
    session.disconnect();
  }
  return shares;
}

function* timeSamplesOf({ nodes, samples = [], timeDeltas = [] }: Profiler.Profile): Generator<Sampled> {
  const byId = new Map(nodes.map((node) => [node.id, node.callFrame]));
  for (const [position, id] of samples.entries()) {
    const frame = byId.get(id);
    if (frame !== undefined) yield { frame, amount: (timeDeltas[position] ?? 0) / 1000 };
  }
}

/** Average number of bytes between two sampled allocations. */
const samplingInterval = 4096;

/** Also includes collected objects. By default the profiler only reports live ones. */
const sampling = {
  samplingInterval,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true,
};

/**
 * Samples the allocations of a function on the JavaScript heap. Allocations of an inlined function are attributed to
 * its caller.
 *
 * @param work - The function to profile; must be synchronous.
 * @param most - Maximum number of functions to return.
 * @returns The functions that allocated most, in descending order; amounts are in bytes.
 */
export function allocators(work: () => void, most: number): readonly FunctionShare[] {
  const session = new Session();
  session.connect();
  let shares: readonly FunctionShare[] = [];
  try {
    session.post('HeapProfiler.enable');
    session.post('HeapProfiler.startSampling', sampling);
    work();
    // The inspector session is connected to the current thread, so the callback runs before `post` returns.
    session.post('HeapProfiler.stopSampling', (error, answer) => {
      if (error !== null) throw error;
      shares = sharesByFunction(samplesOf(answer.profile.head), most);
    });
  } finally {
    session.disconnect();
  }
  return shares;
}

function* samplesOf(node: HeapProfiler.SamplingHeapProfileNode): Generator<Sampled> {
  yield { frame: node.callFrame, amount: node.selfSize };
  for (const child of node.children) yield* samplesOf(child);
}

/**
 * Sums samples up by function.
 *
 * @param samples - The samples, in any order.
 * @param most - Maximum number of functions to return.
 * @returns The functions with the largest amounts, in descending order. Percentages refer to all samples.
 */
function sharesByFunction(samples: Iterable<Sampled>, most: number): readonly FunctionShare[] {
  const sums = new Map<string, { readonly name: string; readonly place: string; amount: number }>();
  let total = 0;
  for (const { frame, amount } of samples) {
    // Ignore the start and stop of the profiler itself.
    if (frame.functionName === 'dispatch') continue;
    total += amount;
    const name = frame.functionName === '' ? '(anonymous)' : frame.functionName;
    const place = frame.url === '' ? '' : `${fileOf(frame.url)}:${frame.lineNumber + 1}`;
    const key = `${name} ${place}`;
    const known = sums.get(key);
    if (known === undefined) sums.set(key, { name, place, amount });
    else known.amount += amount;
  }
  return [...sums.values()]
    .sort((left, right) => right.amount - left.amount)
    .slice(0, most)
    .map((sum) => ({ ...sum, percent: (sum.amount / total) * 100 }));
}

/** Returns the last three parts of a path, which show the package. */
function fileOf(url: string): string {
  return url.split('/').slice(-3).join(path.posix.sep);
}
