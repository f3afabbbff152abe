/** Compares the reports of workers with the history of the store. Each check returns the violations that it finds. */
import { isDeepStrictEqual } from 'node:util';
import type { Change } from '../etcd/observations.js';
import { reportsOf, type Worker } from './workers.js';

/** Returns the changes under a prefix, without it. */
export function changesUnder(prefix: string, history: readonly Change[]): Change[] {
  return history
    .filter(({ key }) => key.startsWith(prefix))
    .map(({ revision, key, value }) => ({ revision, key: key.slice(prefix.length), value }));
}

/** Returns the values of all keys at a revision. */
export function stateAt(revision: number, changes: readonly Change[]): Record<string, string> {
  const state = new Map<string, string>();
  for (const change of changes) {
    if (change.revision > revision) break;
    if (change.value === null) state.delete(change.key);
    else state.set(change.key, change.value);
  }
  return Object.fromEntries(state);
}

/** Checks that no worker believed that it held a lock after another had got it with a larger token. */
export function checkTokens(name: string, workers: readonly Worker[]): string[] {
  const tokens = reportsOf('held', ...workers)
    .filter(({ lockName }) => lockName === name)
    .sort((left, right) => left.atMs - right.atMs)
    .map(({ token }) => token);
  return tokens.flatMap((token, at) =>
    token < (tokens[at - 1] ?? 0) ? [`${name} was held with token ${token} after ${tokens[at - 1]}`] : [],
  );
}

/** Checks that acknowledged writes have their revision, and that those with the effect `none` were not applied. */
export function checkWrites(worker: Worker, changes: readonly Change[]): string[] {
  const revisions = new Map(changes.map(({ value, revision }) => [value, revision]));
  return reportsOf('written', worker)
    .filter(({ value, revision }) => revisions.get(value) !== revision)
    .map(({ value, revision }) => `${value} was reported at ${revision}, and is at ${revisions.get(value)}`);
}

/** Checks that a watch reports each change once and in order, and fails only if a compaction has overtaken it. */
export function checkWatch(
  worker: Worker,
  changes: readonly Change[],
  compactions: readonly number[],
): string[] {
  let position = 0;
  let seenThrough = 0;
  for (const report of worker.reports) {
    if (report.type === 'watching') {
      seenThrough = report.from - 1;
      position = changes.findIndex(({ revision }) => revision >= report.from);
    } else if (report.type === 'change') {
      const { type: _, ...change } = report;
      const expected = changes[position++];
      if (!isDeepStrictEqual(change, expected))
        return [
          `the watch of ${worker.address} has ${JSON.stringify(change)} for ${JSON.stringify(expected)}`,
        ];
      seenThrough = change.revision;
    } else if (report.type === 'watchFailed') {
      const isOvertaken = compactions.some((revision) => revision > seenThrough);
      if (report.code !== 'COMPACTED' || !isOvertaken)
        return [`the watch of ${worker.address} failed with ${report.code} after revision ${seenThrough}`];
    }
  }
  return [];
}

/** Checks that each state of a mirror is that of the store at the mirror's revision, which never decreases. */
export function checkMirror(worker: Worker, changes: readonly Change[]): string[] {
  const states = reportsOf('mirror', worker);
  const wrong = states.find(
    ({ revision, values }, at) =>
      revision < (states[at - 1]?.revision ?? 0) || !isDeepStrictEqual(values, stateAt(revision, changes)),
  );
  return wrong ? [`the mirror of ${worker.address} went back or differs: ${JSON.stringify(wrong)}`] : [];
}
