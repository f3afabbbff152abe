/** Runs explorations and prints their results, for every kind of model. */
import { type Exploration, type ExploreProgress, explore, type Model } from '@synod/simulator';
import { cpuSeconds } from '../../measuring.js';

/** An exploration and its cost. */
export interface Explored {
  /** The result. */
  readonly exploration: Exploration<unknown>;
  /** The actions of the counterexample as text; empty when there is none. */
  readonly steps: readonly string[];
  /** Number of distinct nodes and messages in all states. */
  readonly parts: { readonly nodes: number; readonly messages: number };
  /** CPU time in seconds. */
  readonly cpuSeconds: number;
}

/** The flags that all models share. */
export interface ExploreFlags {
  readonly explore?: boolean;
  readonly engine?: string;
  readonly statesMax?: number;
  readonly bug?: string;
  readonly bugs?: boolean;
  readonly markdown?: string;
}

/** Explores a model up to `statesMax` unique states, and measures the CPU time. */
export function exploreModel<State, Action>(
  model: Model<State, Action> & Pick<Explored, 'parts'> & { describe(action: Action): string },
  statesMax?: number,
  onProgress: (progress: ExploreProgress) => void = () => {},
): Explored {
  const before = process.cpuUsage();
  const exploration = explore(model, { onProgress, ...(statesMax === undefined ? {} : { statesMax }) });
  const spent = cpuSeconds(before);
  const steps = (exploration.counterexample?.actions ?? []).map((action) => model.describe(action));
  return { exploration, steps, parts: model.parts, cpuSeconds: spent };
}

/** Lists the limits of an exploration, except those that are 0 or `false`. */
export function describeBudget(budget: object): string {
  return Object.entries(budget)
    .filter(([, value]) => value !== 0 && value !== false)
    .map(([name, value]) => (value === true ? name : `${name} ${value}`))
    .join(', ');
}

/** Describes the result of an exploration. */
export function describeExplored({ exploration, steps, parts, cpuSeconds }: Explored): readonly string[] {
  const { uniqueStates, transitions, depth, complete, counterexample, unreached } = exploration;
  const perSecond = Math.round(uniqueStates / Math.max(cpuSeconds, 0.001));
  const lines = [
    `${uniqueStates} unique states, ${transitions} transitions, depth ${depth}; ${parts.nodes} distinct node states, ${parts.messages} distinct messages`,
    `${cpuSeconds.toFixed(1)} s of CPU time: ${perSecond} unique states/s`,
  ];
  if (counterexample !== undefined) {
    lines.push(
      `violation: ${counterexample.message}`,
      `shortest counterexample, with ${steps.length} steps:`,
    );
    for (const [position, step] of steps.entries())
      lines.push(`${String(position + 1).padStart(4)}  ${step}`);
    return lines;
  }
  lines.push(
    complete
      ? 'complete: no rule is violated in any state'
      : 'incomplete: the maximum number of states was reached',
  );
  if (unreached.length > 0) lines.push(`never reached: ${unreached.join('; ')}`);
  return lines;
}

/**
 * Shows the progress of an exploration on a terminal.
 *
 * @param progress - Current counts.
 */
export function showProgress({ uniqueStates, depth }: ExploreProgress): void {
  if (process.stderr.isTTY) process.stderr.write(`\r${uniqueStates} unique states, depth ${depth} `);
}
