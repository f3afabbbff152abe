/**
 * Reduces a run that violates a rule: first searches for a short run of another seed that violates the same rule, then
 * shortens the run and removes faults as long as the rule is still violated.
 */
import type { RuntimeReport } from './run-runtime.js';
import {
  drawRuntimeScript,
  type RuntimeFault,
  type RuntimeFaultKind,
  type RuntimeScript,
} from './runtime-script.js';

/** Options of {@link shrinkRuntime}. */
export interface ShrinkRuntimeOptions {
  /** Maximum number of runs. Default 100. */
  readonly runsMax?: number;
  /** Kinds of faults in the short runs. Default: all. */
  readonly faults?: readonly RuntimeFaultKind[] | undefined;
}

/** Duration of the faults in the short runs, in virtual milliseconds. */
const shortRunMs = 3000;

/**
 * Reduces a script that violates a rule.
 *
 * @param failing - Report of the run.
 * @param run - Runs a script with the same subject as the original run.
 * @param options - Maximum number of runs, and kinds of faults.
 * @returns The shortest run found that violates the same rule.
 */
export async function shrinkRuntime(
  failing: RuntimeReport,
  run: (script: RuntimeScript) => Promise<RuntimeReport>,
  { runsMax = 100, faults }: ShrinkRuntimeOptions = {},
): Promise<RuntimeReport> {
  let smallest = failing;
  let runs = 0;
  const attempt = async (script: RuntimeScript): Promise<boolean> => {
    if (runs >= runsMax) return false;
    runs++;
    const report = await run(script);
    if (report.finding?.rule !== failing.finding?.rule) return false;
    smallest = report;
    return true;
  };
  for (let seed = 1; seed <= runsMax / 4 && failing.script.durationMs > shortRunMs; seed++) {
    if (await attempt(drawRuntimeScript(seed, { durationMs: shortRunMs, faults }))) break;
  }
  await shorten(smallest, attempt);
  for (let size = Math.ceil(smallest.script.faults.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let from = 0; from < smallest.script.faults.length; ) {
      const { script } = smallest;
      const faults = without(script.faults, from, size);
      if (!(await attempt({ ...script, faults }))) from += size;
    }
  }
  await shorten(smallest, attempt);
  return smallest;
}

/**
 * Tries to shorten the fault injection phase: ends it at the violation, at the end of the last fault, or after half of
 * its duration.
 */
async function shorten(
  { script, finding }: RuntimeReport,
  attempt: (script: RuntimeScript) => Promise<boolean>,
): Promise<void> {
  const lastMs = Math.max(0, ...script.faults.map(({ atMs, durationMs }) => atMs + durationMs));
  const candidates = [Math.ceil(finding?.atMs ?? 0), lastMs + 1000, Math.ceil(script.durationMs / 2)];
  for (const durationMs of candidates.sort((left, right) => left - right)) {
    if (durationMs >= script.durationMs) return;
    const faults = script.faults.filter(({ atMs }) => atMs < durationMs);
    if (await attempt({ ...script, durationMs, faults })) return;
  }
}

function without(faults: readonly RuntimeFault[], from: number, size: number): readonly RuntimeFault[] {
  return [...faults.slice(0, from), ...faults.slice(from + size)];
}
