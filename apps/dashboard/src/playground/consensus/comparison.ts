/** Summarizes a simulated run, so that Raft and Multi-Paxos can be compared under the same writes and faults. */
import type { NodeId } from '@synod/core';
import type { DisplayedState } from '../../components/marks.js';
import type { Step } from '../../viewer/trace.js';
import { endMsOf, type Run } from './simulation.js';

/** An interval during which a node kept the same role. */
interface Period {
  readonly role: DisplayedState;
  readonly fromMs: number;
  readonly toMs: number;
}

/** What happened in a run. */
export interface Summary {
  readonly endMs: number;
  readonly periods: ReadonlyMap<NodeId, readonly Period[]>;
  /** For each confirmed write, the step in which a node confirmed it. A step can appear several times. */
  readonly confirmations: readonly Step[];
  readonly leadersElected: number;
  /** Time in which no running node had the role of the leader. */
  readonly leaderlessMs: number;
  readonly messages: number;
}

/** Summarizes a run. */
export function summarize({ script, trace }: Run): Summary {
  const endMs = endMsOf(script.actions);
  const periods = new Map([...trace.byNode].map(([node, steps]) => [node, periodsOf(steps, endMs)]));
  const leading = [...periods.values()].flat().filter(({ role }) => role === 'leader');
  return {
    endMs,
    periods,
    confirmations: trace.steps.flatMap((step) =>
      step.notes.filter((note) => note.startsWith('confirms')).map(() => step),
    ),
    leadersElected: trace.steps
      .flatMap(({ events }) => events)
      .filter((event) => event.type === 'roleChanged' && event.to === 'leader').length,
    leaderlessMs: endMs - coveredMs(leading),
    messages: trace.flights.length,
  };
}

function periodsOf(steps: readonly Step[], endMs: number): Period[] {
  const changes = steps.filter(({ state }, index) => state.role !== steps[index - 1]?.state.role);
  return changes.map(({ state, atUs }, index) => ({
    role: state.role,
    fromMs: atUs / 1000,
    toMs: (changes[index + 1]?.atUs ?? endMs * 1000) / 1000,
  }));
}

/**
 * Returns the total time that the periods cover, counting overlaps once. The periods of two leaders can overlap,
 * because a leader that is cut off keeps its role for a while.
 */
function coveredMs(periods: readonly Period[]): number {
  let total = 0;
  let reachedMs = 0;
  for (const { fromMs, toMs } of [...periods].sort((a, b) => a.fromMs - b.fromMs)) {
    total += Math.max(0, toMs - Math.max(fromMs, reachedMs));
    reachedMs = Math.max(reachedMs, toMs);
  }
  return total;
}
