/** Compares the statuses of the nodes: version, code, epoch, settings and clock. */
import type { NodeId } from '@synod/core';
import { distinct, formatDuration, formatList, limits } from '../signals/quantities.js';
import { type ClusterView, type Note, type Symptom, works } from './cluster-view.js';
import { factsOf } from './history.js';

/**
 * Reports the values in which the nodes differ. Soon after a node has started, a different configuration probably means
 * that a deploy is in progress. It is therefore reported as a harmless `Note` instead of a fault, unless `isTroubled`
 * is set, for example because requests fail.
 */
export function differences(view: ClusterView, isTroubled: boolean): readonly (Symptom | Note)[] {
  const { reports, history } = view;
  const clocks = clocksOf(view);
  const tables = reports.map(
    ({ id, configuration }): Readonly<Record<string, string | undefined>> => ({
      ...configuration,
      clock: clocks.get(id),
    }),
  );
  const youngestMs = Math.min(...reports.map(({ uptimeMs }) => uptimeMs));
  return distinct(tables.flatMap(Object.keys)).flatMap((name): Symptom | Note | [] => {
    const groups = distinct(tables.flatMap((table) => table[name] ?? []))
      .map((value) => ({
        value,
        ids: reports.filter((_, at) => tables[at]?.[name] === value).map(({ id }) => id),
      }))
      .sort((left, right) => left.ids.length - right.ids.length);
    if (groups.length < 2) return [];
    const cause = `The nodes differ in their ${name}: ${groups.map(({ value, ids }) => `${value} on ${formatList(ids)}`).join('; ')}.`;
    const isClock = name === 'clock';
    if (!isClock && !isTroubled && youngestMs < limits.deployMs) return cause;
    const nodes = groups.flatMap(({ ids }) => (2 * ids.length > reports.length ? [] : ids)).sort();
    const steps = history.filter(({ kind }) => isClock && kind === 'clockStepped');
    return {
      code: 'NODES_DIFFER',
      severity: 'warning',
      nodes,
      ageMs: isClock ? steps[0]?.ageMs : youngestMs,
      cause,
      effect: isClock
        ? "Schedules, certificate checks, log timestamps and a machine's now use this clock; elections do not."
        : 'What happens to a request can depend on which node gets it, and which one leads.',
      evidence: [
        ...groups.flatMap(({ value, ids }) => ids.map((node) => ({ node, fact: value }))),
        ...factsOf(steps),
      ],
      next: isClock
        ? `Check the time synchronization on ${formatList(nodes)}.`
        : `Complete or undo the deploy, so that all nodes have the same ${name}.`,
    };
  });
}

/** Describes each node's clock offset. The reference is the node whose clock agrees with the most peers. */
function clocksOf({ reports, links }: ClusterView): ReadonlyMap<NodeId, string> {
  const agrees = ({ clockOffsetMs = 0 }: { readonly clockOffsetMs?: number | undefined }) =>
    Math.abs(clockOffsetMs) <= limits.clockMs;
  const [measured = []] = reports
    .map(({ id }) =>
      links.filter((link) => link.from === id && works(link) && link.clockOffsetMs !== undefined),
    )
    .sort((left, right) => right.filter(agrees).length - left.filter(agrees).length);
  const clocks = new Map<NodeId, string>();
  for (const { from, peer, clockOffsetMs = 0 } of measured) {
    const offset = `${formatDuration(clockOffsetMs)} ${clockOffsetMs > 0 ? 'ahead' : 'behind'}`;
    clocks.set(from, 'no offset').set(peer, agrees({ clockOffsetMs }) ? 'no offset' : offset);
  }
  return clocks;
}
