/** Profiles allocations by function, with V8's sampling heap profiler. */

import type { HeapProfiler } from 'node:inspector';
import { Session } from 'node:inspector';
import { type FunctionShare, type Sampled, sharesByFunction } from './function-shares.js';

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
