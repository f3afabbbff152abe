/**
 * Finds out what is wrong with a cluster from the statuses of its nodes. A missing status is evidence too. The rules
 * that find causes run first. If they find a cause for a node, the consequences for that node are not reported.
 */
import type { ExplainDocument, NodeSummary } from '../documents/explain-documents.js';
import { formatAmount, formatDuration } from '../signals/quantities.js';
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
import { alarms, nodeFaults, overloads } from './resource-rules.js';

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
  return {
    timeMs,
    verdict: outage === undefined ? (first === undefined ? 'healthy' : 'degraded') : 'unavailable',
    summary: `${service} ${first?.cause ?? 'No fault was found.'}`,
    findings: symptoms.map(({ ageMs, ...finding }) => ({
      ...finding,
      sinceMs: ageMs === undefined ? undefined : timeMs - ageMs,
    })),
    answers: answersOf(view, faults, outage),
    nodes: nodes.map((node) => summaryOf(node, view)),
  };
}

function faultsOf(view: ClusterView): readonly Symptom[] {
  const absent = absentMembers(view);
  const isNew = ({ code, nodes }: Symptom): boolean =>
    !absent.some((each) => each.code === code && each.nodes[0] === nodes[0]);
  const causes = [
    ...absent,
    ...view.reports.flatMap((report) => nodeFaults(report, view)).filter(isNew),
    ...alarms(view),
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

/** Findings that delay neither elections nor writes. */
const harmless = /^(CLOCK_|DISK_FILLING|CERTIFICATE_EXPIRES|SNAPSHOT_FAILED)/;

/** Explanations of refusal codes. The first pattern that matches the code is used. */
const meanings: readonly (readonly [RegExp, string])[] = [
  [/^(NOT?_LEADER|NO_HEALTHY_NODE|UNAVAILABLE)/, 'No leader was available: see synod explain leader.'],
  [
    /^(TIMED_OUT|OUTCOME_UNKNOWN|NODE_UNREACHABLE)/,
    'No result arrived in time, but a write may have taken effect: see synod explain writes.',
  ],
  [
    /^(OVERLOADED|TOO_MANY_STREAMS|CONNECTION)/,
    'Too many requests or connections were open: send fewer at a time.',
  ],
  [/^STORAGE_FULL/, 'The disk was full: free up disk space.'],
  [/^NO_SPACE/, 'The quota or the disk was exhausted: delete keys, compact, and run etcdctl alarm disarm.'],
  [/^(STATE_DIVERGED|CORRUPT)/, 'The data of a node differed from that of the others.'],
  [/^(STARTING|NOT_READY|NOT_ADMITTED|CLOSED)/, 'The node was starting or stopping: try again.'],
  [/^UNAUTHORIZED/, 'The token was missing or wrong, or the user lacks the permission.'],
  [/^TLS_FAILED/, 'The client used no TLS, or one side did not accept the certificate of the other.'],
  [/TOO_LARGE$/, 'The request exceeded a size limit.'],
];

/**
 * Uses the findings to answer four questions of an operator: why there is no leader, why writes wait, why a node is
 * behind, and why requests were refused.
 *
 * @param faults - All findings except the outage.
 * @param outage - The finding that explains why writes cannot commit, if there is one.
 */
function answersOf(
  view: ClusterView,
  faults: readonly Symptom[],
  outage: Symptom | undefined,
): ExplainDocument['answers'] {
  const delaying = faults.filter(({ code }) => !harmless.test(code));
  const causes = delaying.map(({ cause }) => cause);
  return {
    leader: outage?.code === 'NO_LEADER' ? [outage.cause, ...causes] : [`${view.leader} is the leader.`],
    writes: [outage?.cause ?? writePath(view), ...causes],
    behind: behind(view, delaying),
    refused: [
      ...refused(view),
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

function refused({ ports }: ClusterView): readonly string[] {
  const sentences = ports
    .flatMap(({ id, traffic }) => traffic.refusals.map((refusal) => ({ id, ...refusal })))
    .sort((left, right) => left.ageMs - right.ageMs)
    .map(({ id, code, count, ageMs }) => {
      const meaning =
        meanings.find(([pattern]) => pattern.test(code))?.[1] ?? 'The response says what was wrong.';
      return `${id} refused ${formatAmount(count, 'request')} with ${code}, the last ${formatDuration(ageMs)} ago. ${meaning}`;
    });
  return sentences.length === 0
    ? ['The nodes that answered have refused no request in the last five minutes.']
    : sentences;
}
