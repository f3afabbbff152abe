/**
 * Finds out what is wrong with a cluster from the statuses of its nodes. A missing status is evidence too. The rules
 * that find causes run first. If they find a cause for a node, the consequences for that node are not reported.
 */
import type { ExplainDocument, NodeSummary } from '../rest/explain-documents.js';
import { answersOf } from './answers.js';
import {
  type ClusterView,
  lagOf,
  type Observation,
  type ObservedNode,
  type Symptom,
  viewOf,
  works,
} from './cluster-view.js';
import { clockFaults, linkFaults } from './link-rules.js';
import { absentMembers } from './member-rules.js';
import { outageOf, unexplainedFault } from './progress-rules.js';
import { nodeFaults, overloads } from './resource-rules.js';
import { withMemberNames } from './wording.js';

/** Returns the diagnosis. A pure function: it reads no clock and contacts no node. */
export function diagnose(observation: Observation): ExplainDocument {
  const view = viewOf(observation);
  const { timeMs, nodes, leader } = view;
  const faults = faultsOf(view);
  const outage = outageOf(view);
  const symptoms = outage === undefined ? faults : [...faults, outage];
  const [first] = symptoms;
  const service =
    outage === undefined ? `${leader} leads.` : `Writes through ${view.observer} cannot commit.`;
  return withMemberNames(observation, {
    timeMs,
    verdict: outage === undefined ? (first === undefined ? 'healthy' : 'degraded') : 'unavailable',
    summary: `${service} ${first?.cause ?? 'No fault was found.'}`,
    findings: symptoms.map(({ ageMs, ...finding }) => ({
      ...finding,
      sinceMs: ageMs === undefined ? undefined : timeMs - ageMs,
    })),
    answers: answersOf(view, faults, outage),
    nodes: nodes.map((node) => summaryOf(node, view)),
  });
}

function faultsOf(view: ClusterView): readonly Symptom[] {
  const absent = absentMembers(view);
  const isNew = ({ code, nodes }: Symptom): boolean =>
    !absent.some((each) => each.code === code && each.nodes[0] === nodes[0]);
  const causes = [
    ...absent,
    ...view.reports.flatMap((report) => nodeFaults(report, view)).filter(isNew),
    ...linkFaults(view, new Set(absent.flatMap(({ nodes }) => nodes))),
    ...clockFaults(view),
    ...overloads(view),
  ];
  const critical = causes.filter(({ severity }) => severity === 'critical');
  const unexplained = view.nodes.filter(({ id }) => !critical.some(({ nodes }) => nodes.includes(id)));
  return [
    ...critical,
    ...causes.filter(({ severity }) => severity === 'warning'),
    ...unexplained.flatMap((node) => unexplainedFault(node, view) ?? []),
  ];
}

function summaryOf(node: ObservedNode, view: ClusterView): NodeSummary {
  const { engine, signals, state, uptimeMs } = node.status ?? {};
  const links = signals?.peers.filter(works);
  const tripsMs = links?.flatMap(({ roundTripMs }) => roundTripMs ?? []) ?? [];
  return {
    id: node.id,
    role: state === 'running' ? engine?.role : state,
    uptimeMs,
    commitIndex: engine?.commitIndex,
    lag: lagOf(view, node),
    syncMs: signals?.disk.syncMs,
    freeBytes: signals?.disk.freeBytes,
    links: links?.length,
    roundTripMs: tripsMs.length === 0 ? undefined : Math.max(...tripsMs),
  };
}
