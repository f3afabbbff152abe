/**
 * Finds out what is wrong with a cluster from the statuses of its nodes. A missing status is evidence too. The rules
 * that find causes run first. What they leave unexplained is reported as a symptom with an unknown cause.
 */
import type { ExplainDocument, NodeSummary } from '../documents/explain-documents.js';
import type { NodeStatusDocument } from '../documents/status-documents.js';
import { formatAmount, formatDuration, formatList, limits } from '../signals/quantities.js';
import {
  clientImpact,
  describeRefusals,
  failuresOf,
  heavyLoad,
  overloads,
  refusedClients,
  unexplainedImpact,
  unreachablePorts,
} from './client-rules.js';
import {
  type ClusterView,
  lagOf,
  type Observation,
  type ObservedNode,
  type Symptom,
  viewOf,
  works,
} from './cluster-view.js';
import { isOfKind } from './finding-kinds.js';
import { historyOf } from './history.js';
import { clockFaults, linkFaults } from './link-rules.js';
import {
  absentMembers,
  otherEpochs,
  removalOf,
  restartingMembers,
  timingFaults,
  unknownPeers,
} from './member-rules.js';
import { frequentElections, outageOf, unexplainedFault } from './progress-rules.js';
import { nodeFaults, storeFaults } from './resource-rules.js';

/** Returns the diagnosis. A pure function: it reads no clock and contacts no node. */
export function diagnose(observation: Observation): ExplainDocument {
  const view = viewOf(observation);
  const { timeMs, nodes, leader, observer } = view;
  const removal = removalOf(view);
  const causes = removal ? [] : causesOf(view);
  const outage = removal ?? outageOf(view);
  const delaying = causes.filter(({ code }) => !isOfKind(code, 'harmless'));
  const faults = removal ? [] : [...delaying, ...unexplained(view, delaying, outage)];
  const symptoms = [
    ...faults,
    ...(outage ? [outage] : []),
    ...causes.filter(({ code }) => isOfKind(code, 'harmless')),
  ];
  const isUnavailable = outage !== undefined || faults.some(({ code }) => isOfKind(code, 'refusesWrites'));
  const [failure] = failuresOf(view);
  const past =
    failure &&
    `The last request failed ${formatDuration(failure.ageMs)} ago, on ${failure.id} with ${failure.kind}.`;
  const impact = symptoms.length === 0 ? past : clientImpact(view);
  const cause = headlineOf(symptoms);
  const service = isUnavailable ? `Writes through ${observer} cannot commit.` : `${leader} leads.`;
  const quiet = failure !== undefined && failure.ageMs < limits.recoveryMs ? 'recovered' : 'healthy';
  return {
    timeMs,
    verdict: isUnavailable ? 'unavailable' : symptoms.length > 0 ? 'degraded' : quiet,
    summary: [service, cause, impact && !cause.startsWith(impact) && impact].filter(Boolean).join(' '),
    findings: symptoms.map(({ ageMs, ...finding }) => {
      const lastedMs = ageMs ?? lastedOf(view, finding);
      return { ...finding, sinceMs: lastedMs === undefined ? undefined : timeMs - lastedMs };
    }),
    history: historyOf(view),
    answers: answersOf(view, faults, outage),
    nodes: nodes.map((node) => summaryOf(node, view)),
  };
}

function headlineOf([first, ...others]: readonly Symptom[]): string {
  if (first === undefined) return 'No fault was found.';
  const alike = others.flatMap(({ code, nodes }) => (code === first.code && nodes.length === 1 ? nodes : []));
  const more = [...new Set(alike)].filter((id) => !first.nodes.includes(id));
  return more.length === 0
    ? first.cause
    : `${first.cause} There is the same finding about ${formatList(more)}.`;
}

/** Returns the findings that a node can make without its peers. It logs them, and exports them as a metric. */
export function ownFindings(status: NodeStatusDocument, timeMs: number): readonly Symptom[] {
  const { id, program } = status;
  const view = viewOf({ observer: id, program, timeMs, nodes: [{ id, status }] });
  const faults = [...view.reports.flatMap((report) => nodeFaults(report, view)), ...storeFaults(view)];
  // A peer may be the cause of failed requests, so this node must not call the cause unknown.
  const impact = unexplainedImpact(view).map((each) => ({
    ...each,
    cause: clientImpact(view) ?? each.cause,
  }));
  return [...faults, ...overloads(view), ...refusedClients(view), ...impact];
}

/** Returns the causes, in an order in which none is listed after its own consequence. */
function causesOf(view: ClusterView): readonly Symptom[] {
  const absent = [...otherEpochs(view), ...restartingMembers(view), ...absentMembers(view)];
  const isNew = ({ code, nodes }: Symptom): boolean =>
    !absent.some((each) => each.code === code && each.nodes[0] === nodes[0]);
  const ofNodes = view.reports.flatMap((report) => nodeFaults(report, view)).filter(isNew);
  const found = [
    ...absent,
    ...mergeStarved(ofNodes),
    ...storeFaults(view),
    ...timingFaults(view),
    ...linkFaults(view, new Set(absent.flatMap(({ nodes }) => nodes)), ofNodes),
    ...unreachablePorts(view),
    ...refusedClients(view),
    ...unknownPeers(view),
    ...clockFaults(view),
    ...overloads(view),
  ];
  const busy = found.flatMap(({ code, nodes }) => (code === 'PROCESS_BUSY' ? nodes : []));
  const isStrained =
    found.some(({ code }) => isOfKind(code, 'strain')) ||
    (found.every(({ code }) => isOfKind(code, 'harmless')) && clientImpact(view) !== undefined);
  const primary = found.filter(({ code }) => !isOfKind(code, 'followsLoad'));
  return [
    ...primary.filter(({ severity }) => severity === 'critical'),
    ...primary.filter(({ severity }) => severity === 'warning'),
    ...heavyLoad(view, isStrained, busy),
    ...found.filter(({ code }) => isOfKind(code, 'followsLoad')),
  ];
}

/** Combines the findings of nodes that lack CPU time, because they often share a machine. */
function mergeStarved(findings: readonly Symptom[]): readonly Symptom[] {
  const starved = findings.filter(({ code }) => code === 'CPU_STARVED');
  const [first, second] = starved;
  if (first === undefined || second === undefined) return findings;
  const nodes = starved.flatMap((each) => each.nodes).sort();
  const cause = `The processes of ${formatList(nodes)} get too little CPU time.`;
  const evidence = starved.flatMap((each) => each.evidence);
  return [...findings.filter((each) => !starved.includes(each)), { ...first, nodes, cause, evidence }];
}

/** Returns the symptoms that none of the causes accounts for. */
function unexplained(
  view: ClusterView,
  causes: readonly Symptom[],
  outage: Symptom | undefined,
): readonly Symptom[] {
  const isCutOff = causes.some(({ code, nodes }) => code === 'NODE_ISOLATED' && nodes[0] === view.observer);
  const isExplained = (id: string): boolean =>
    isCutOff ||
    causes.some(
      ({ code, severity, nodes }) =>
        nodes.includes(id) && (severity === 'critical' || isOfKind(code, 'poorLink')),
    );
  const ofNodes = view.nodes.flatMap((node) =>
    isExplained(node.id) ? [] : (unexplainedFault(node, view) ?? []),
  );
  if (causes.length > 0) return ofNodes;
  const symptoms = [...frequentElections(view), ...ofNodes];
  return symptoms.length > 0 || outage !== undefined ? symptoms : unexplainedImpact(view);
}

/** Returns for how long the nodes have had a finding of their own. */
function lastedOf({ reports }: ClusterView, { code, nodes }: Symptom): number | undefined {
  const concerned = reports.filter(({ id }) => nodes.length === 0 || nodes.includes(id));
  const timesMs = concerned.flatMap(({ signals }) => signals.lastedMs[code] ?? []);
  return timesMs.length === 0 ? undefined : Math.max(...timesMs);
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

/**
 * Uses the findings to answer four questions of an operator: why there is no leader, why writes wait, why a node is
 * behind, and why requests were refused.
 *
 * @param faults - The findings that can delay elections or writes, except the outage.
 * @param outage - The finding that explains why writes cannot commit, if there is one.
 */
function answersOf(
  view: ClusterView,
  faults: readonly Symptom[],
  outage: Symptom | undefined,
): ExplainDocument['answers'] {
  const causes = faults.map(({ cause }) => cause);
  return {
    leader:
      outage !== undefined && outage.code !== 'WRITES_BLOCKED'
        ? [outage.cause, ...causes]
        : [`${view.leader} is the leader.`],
    writes: [outage?.cause ?? writePath(view), ...causes],
    behind: behind(view, faults),
    refused: [
      ...describeRefusals(view),
      ...faults.filter(({ code }) => code === 'OVERLOADED').map(({ cause }) => cause),
    ],
  };
}

/**
 * Estimates how long a commit takes. Each node needs a round trip and a sync, and the commit waits until a majority has
 * finished.
 */
function writePath({ leader, leading, reports, links, voters, quorum }: ClusterView): string {
  if (leading === undefined) return `${leader} leads, but its status is not available.`;
  const timesMs = reports.flatMap(({ id, signals: { disk }, storage }) => {
    const tripMs =
      id === leader ? 0 : links.find(({ from, peer }) => from === leader && peer === id)?.roundTripMs;
    const stores = voters.includes(id) && storage?.full !== true;
    return stores && tripMs !== undefined && disk.syncMs !== undefined ? tripMs + disk.syncMs : [];
  });
  const commitMs = timesMs.sort((left, right) => left - right)[quorum - 1];
  const { lastIndex, commitIndex, appliedIndex } = leading;
  const queues = `On the leader ${leader}, ${lastIndex - commitIndex} entries wait for a majority and ${commitIndex - appliedIndex} wait to be applied.`;
  return commitMs === undefined
    ? queues
    : `${queues} A majority stores an entry in about ${formatDuration(commitMs)}.`;
}

function behind(view: ClusterView, faults: readonly Symptom[]): readonly string[] {
  if (view.leading === undefined)
    return ['Without the status of a leader, the lag is unknown: see synod explain leader.'];
  const sentences = view.nodes.flatMap((node) => {
    const lag = lagOf(view, node);
    if (lag === 0) return [];
    const causes = faults.filter(({ nodes }) => nodes.includes(node.id)).map(({ cause }) => cause);
    return [
      lag === undefined
        ? `${node.id} has not answered this leader.`
        : `${node.id} is ${formatAmount(lag, 'entry', 'entries')} behind.`,
      ...(causes.length === 0
        ? [`No fault was found on ${node.id}; a small lag is normal during writes.`]
        : causes),
    ];
  });
  return sentences.length === 0 ? ['No node is behind.'] : sentences;
}
