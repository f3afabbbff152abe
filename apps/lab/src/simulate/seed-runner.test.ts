import { historyTooLong } from '@synod/simulator';
import { expectedSituations, faultKinds } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { Batch, failureLines } from './seed-runner.js';
import type { RunResult } from './simulation.js';

const countsOf = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, 1_234_567]));
const explanation = Array.from({ length: 40 }, (_, line) => `fault ${line} ${'word '.repeat(30)}`).join('\n');

function report(isVerbose: boolean, result?: Partial<RunResult>): readonly string[] {
  const batch = new Batch(expectedSituations);
  batch.add({
    seed: 1,
    traceHash: '',
    rule: 'liveness',
    virtualUs: 1e12,
    events: 1e9,
    answered: 1e7,
    faults: countsOf(faultKinds),
    coverage: countsOf(expectedSituations.slice(0, 20)),
    history: { verdict: 'linearizable', operations: 1e7 },
    ...result,
  });
  return [...batch.lines(1000, isVerbose), ...failureLines(explanation, isVerbose)];
}

it('leaves room on a screen for the commands that repeat a failure', () => {
  expect(report(false).length).toBeLessThanOrEqual(20);
  expect(report(false).filter((line) => line.length > 100)).toEqual([]);
});

it('counts only the histories that the runs have reported', () => {
  const histories = (result: Partial<RunResult>) =>
    report(false, result).filter((line) => line.includes('histories'));
  expect(histories({})).toEqual([expect.stringContaining('1 linearizable, 0 not, 0 unknown')]);
  expect(histories({ history: undefined })).toEqual([]);
  expect(histories({ history: undefined, coverage: { [historyTooLong]: 2 } })).toEqual([
    '2 histories too long to check',
  ]);
});

it('names every fault, situation and line of the script with --verbose', () => {
  const text = report(true).join(' ').replaceAll(/ +/g, ' ');
  for (const name of [...faultKinds, ...expectedSituations, 'fault 39']) expect(text).toContain(name);
});
