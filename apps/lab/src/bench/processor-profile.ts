/** Profiles processor time by function, with V8's sampling profiler. */

import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector';
import { type FunctionShare, type Sampled, sharesByFunction } from './function-shares.js';

/**
 * Profiles a function.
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
      shares = sharesByFunction(samplesOf(answer.profile), most);
    });
  } finally {
    session.disconnect();
  }
  return shares;
}

function* samplesOf({ nodes, samples = [], timeDeltas = [] }: Profiler.Profile): Generator<Sampled> {
  const byId = new Map(nodes.map((node) => [node.id, node.callFrame]));
  for (const [position, id] of samples.entries()) {
    const frame = byId.get(id);
    if (frame !== undefined) yield { frame, amount: (timeDeltas[position] ?? 0) / 1000 };
  }
}
