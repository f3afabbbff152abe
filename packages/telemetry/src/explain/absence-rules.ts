/** Diagnoses a node whose process is absent: it keeps restarting, has stopped, is starting or is paused. */
import type { PortProbe } from '../documents/explain-documents.js';
import { formatDuration, limits } from '../signals/quantities.js';
import { adviceFor, lostDiskExitCode } from './advice.js';
import {
  type ClusterView,
  carries,
  type Link,
  type Note,
  type Observed,
  type ObservedNode,
  type Symptom,
  silenceOf,
} from './cluster-view.js';
import { factsOf } from './history.js';
import {
  type Cause,
  complete,
  failsAtTls,
  isRefused,
  lastReportOf,
  probedMs,
  reportOf,
} from './link-evidence.js';

/** A node, with what its peers know about it. */
interface Subject extends ObservedNode {
  /** The links from its peers to the node. */
  readonly links: readonly Link[];
  /** The events that its peers have noticed about it, newest first. */
  readonly events: readonly Observed[];
}

/** Milliseconds for which a node must run before its earlier restarts are only a warning. */
const settledMs = 5_000;

/**
 * Explains why peers have no contact with a node. Returns a note if the node is away for an ordinary reason, and
 * `undefined` if nothing points to its process. The caller then looks for faults in the node's links.
 */
export function absenceOf(node: ObservedNode, view: ClusterView): Symptom | Note | undefined {
  const subject = subjectOf(node, view);
  const found = restartLoop(subject) ?? presentAbsence(subject, view);
  if (typeof found !== 'object') return found;
  const ageMs = silenceOf(subject.links) ?? (node.status === undefined ? node.missingMs : undefined);
  return complete({ ageMs, ...found }, [node.id], subject.links);
}

/** Returns whether a node is away for an ordinary reason, such as a restart. */
export function isExpectedBack(node: ObservedNode, view: ClusterView): boolean {
  return typeof absenceOf(node, view) === 'string';
}

/** Warns about a node that has restarted repeatedly, but has now been running for a while. */
export function earlierRestarts(node: ObservedNode, view: ClusterView): Symptom | undefined {
  const subject = subjectOf(node, view);
  const restarts = repeatedRestarts(subject);
  if (restarts === undefined || isRestarting(subject)) return undefined;
  const opening = `${node.id} has ended and started again, last ${formatDuration(restarts.ageMs)} ago`;
  return complete(
    {
      ...describeRestarts(opening, restarts, subject),
      severity: 'warning',
      isPast: true,
      // Clean restarts may be a series of deploys, which says nothing about a next one.
      isDue: restarts.kind === 'crashed' && restarts.recurs && restarts.isUsualPause,
    },
    [node.id],
    [],
  );
}

function subjectOf(node: ObservedNode, { links, history }: ClusterView): Subject {
  return {
    links: links.filter(({ peer }) => peer === node.id),
    events: history.filter(({ peer }) => peer === node.id),
    ...node,
  };
}

/** Reports a node that keeps restarting. */
function restartLoop(subject: Subject): Cause | undefined {
  const { id, process } = subject;
  const restarts = repeatedRestarts(subject);
  if (restarts === undefined || !isRestarting(subject)) return undefined;
  if (process?.state !== 'stopped')
    return describeRestarts(`${id} keeps ending and starting again`, restarts, subject);
  const loop = describeRestarts('It keeps ending and starting again', restarts, subject);
  return { ...loop, cause: `${id} is not running.`, details: ` ${loop.cause}${loop.details}` };
}

/** Returns a series of restarts whose next one is not overdue. Up to three clean restarts are assumed to be intended. */
function repeatedRestarts({ events }: Subject): Observed | undefined {
  const found = events.find(
    ({ kind, count }) => (kind === 'crashed' && count > 1) || (kind === 'restarted' && count > 3),
  );
  if (found === undefined) return undefined;
  const intervalMs = (found.firstAgeMs - found.ageMs) / (found.count - 1);
  return found.ageMs > Math.max(limits.recentMs, 1.5 * intervalMs) ? undefined : found;
}

/** Returns whether a node has just started, or has ended again. A node that is merely silent may still be running. */
function isRestarting({ status, process, links, events }: Subject): boolean {
  const starts = events.filter(({ kind }) => kind === 'crashed' || kind === 'restarted');
  if (starts.some(({ ageMs }) => ageMs < settledMs)) return true;
  if (status !== undefined) return status.state !== 'running' || status.uptimeMs < settledMs;
  if (process !== undefined) return process.state !== 'running';
  return wasShutDown(links) || hasProbe(links, 'closed') || hasProbe(links, 'unresolved');
}

function describeRestarts(opening: string, restarts: Observed, { id, events }: Subject): Cause {
  const { kind, count, firstAgeMs, detail } = restarts;
  const how = kind === 'crashed' ? 'without a shutdown' : 'each after a shutdown';
  return {
    code: 'NODE_DOWN',
    ageMs: firstAgeMs,
    cause: `${opening}: ${count} restarts in ${formatDuration(firstAgeMs)}, ${how}.`,
    details: lastReportOf(detail),
    evidence: factsOf(events),
    next: `Read the log and the exit code of ${id}. If it reported no error, look for a liveness probe or an out-of-memory kill.`,
  };
}

/** Tries the explanations for a silent node in order, from the most specific evidence to the least. */
function presentAbsence(subject: Subject, view: ClusterView): Cause | Note | undefined {
  const { links } = subject;
  if (links.some(carries)) return stillConnecting(subject, view);
  if (hasLostData(subject)) return lostData(subject, view);
  if (links.some((link) => failsAtHandshake(link, view))) return undefined;
  const announced = expectedAbsence(subject, view) ?? failed(subject) ?? starting(subject, view);
  if (announced !== undefined || responds(subject)) return announced;
  return stopped(subject, view) ?? paused(subject, view);
}

/** Notes that some links to a node are missing only because it has just started or resumed. */
function stillConnecting({ id, process, links }: Subject, view: ClusterView): Note | undefined {
  const missing = links.filter((link) => !carries(link));
  // The status of a starting node has no links yet. Once it has, both ends show whether a link is broken.
  const reportsLinks = view.links.some(({ from }) => from === id);
  if (reportsLinks || view.leader === undefined || missing.length === 0) return undefined;
  // A process that the observer has started is behind no proxy, so a silent probe of it is merely outdated.
  const isExpected = ({ absence, silentMs, probe }: Link) =>
    (process !== undefined && probe?.result === 'silent') ||
    (absence === 'shutDown' && silentMs < limits.restartMs) ||
    (absence === 'new' && silentMs < limits.firstContactMs);
  if (!missing.every(isExpected) || missing.some(isRefused)) return undefined;
  return `${id} has not connected to all nodes yet.`;
}

function hasLostData({ process, links }: Subject): boolean {
  return (
    process?.exit?.code === lostDiskExitCode ||
    links.some(({ refusal }) => refusal?.code === 'INCARNATION_LOST' && refusal.by === 'us')
  );
}

function lostData({ id }: Subject, view: ClusterView): Cause {
  const first = view.leader === undefined ? 'bring a majority back first, and then ' : '';
  return {
    code: 'DATA_LOST',
    cause: `${id} was started with an empty or different data directory.`,
    details: ' Its peers refuse it, because it no longer knows how it voted.',
    next: `Start ${id} with its own directory, never an older copy. If that is gone, ${first}${adviceFor(view).replace(id)}`,
  };
}

/** Returns whether a connection gets as far as the handshake, which shows that the peer's process runs. */
function failsAtHandshake(link: Link, view: ClusterView): boolean {
  return isRefused(link) || (link.probe?.result === 'responds' && failsAtTls(link, view));
}

/** Notes a restart or a new member. Without a leader, no absence is harmless. */
function expectedAbsence({ id, status, links }: Subject, { leader }: ClusterView): Note | undefined {
  if (leader === undefined) return undefined;
  const silentMs = silenceOf(links) ?? Number.POSITIVE_INFINITY;
  const unresolved = hasProbe(links, 'unresolved') ? ' Its name does not resolve.' : '';
  // A recent clean shutdown is probably a restart, unless the node has been up long enough to have reconnected.
  const isOverdue = (status?.uptimeMs ?? 0) >= limits.firstContactMs;
  if (wasShutDown(links) && silentMs < limits.restartMs && !isOverdue)
    return describeShutdown(id, links) + unresolved;
  if (links.every(({ absence }) => absence === 'new') && silentMs < limits.firstContactMs)
    return `${id} has not connected yet.${unresolved}`;
  return undefined;
}

/** A failed node with a closed port is down even if it has a `status`, which the embedding application may have sent. */
function failed({ id, status, links }: Subject): Cause | undefined {
  const failure =
    status?.state === 'failed' ? status.reason : links.find(({ hasFailed }) => hasFailed)?.lastReport;
  if (failure === undefined || !hasProbe(links, 'closed')) return undefined;
  return {
    code: 'NODE_DOWN',
    cause: `${id} has stopped.`,
    details: lastReportOf(failure),
    next: `Remove the cause, and restart ${id}.`,
  };
}

/** The peers of a node that is starting still find its port closed, which is no fault of the network. */
function starting(subject: Subject, view: ClusterView): Cause | undefined {
  const { id, links } = subject;
  const wasDown = links.some(({ probe, silentMs }) => probe?.result === 'closed' && silentMs > probedMs);
  if (!wasDown || !isStarting(subject, view)) return undefined;
  return {
    code: 'NODE_DOWN',
    cause: `${id} is starting, and accepts no connections from its peers yet.`,
    next: `Wait for ${id}. If it does not return soon, read its log.`,
  };
}

function isStarting({ status, process }: Subject, { timeMs }: ClusterView): boolean {
  if (status !== undefined) return status.state === 'starting' && status.engine === undefined;
  if (process?.state === 'running') return timeMs - process.startedAtMs < probedMs;
  return process?.state === 'starting';
}

function responds({ status, links, clientPort }: Subject): boolean {
  return status !== undefined || hasProbe(links, 'responds') || clientPort?.result === 'responds';
}

/** If the observer started the node, it knows the state of the `process`. Otherwise a closed port indicates a stop. */
function stopped(subject: Subject, view: ClusterView): Cause | undefined {
  const { id, process, links, isPortClosed } = subject;
  const isClosed = links.length === 0 ? isPortClosed : hasProbe(links, 'closed');
  const hasStopped = process === undefined ? isClosed : process.state === 'stopped';
  if (!hasStopped) return undefined;
  const doubt = process
    ? ''
    : `, or not at ${links[0]?.address ?? 'its address'}: connections are refused there`;
  return {
    code: 'NODE_DOWN',
    cause: `${id} is not running${doubt}.`,
    details: lastSignOf(subject, view),
    next: `Read the last log messages of ${id}, then start it. If it is running, check its address and the firewall.`,
  };
}

function paused(subject: Subject, view: ClusterView): Cause | undefined {
  const { id, links } = subject;
  const isSilent = links.length === 0 ? ignoresObserver(subject, view) : hasProbe(links, 'silent');
  if (!isSilent || isObserverIsolated(view)) return undefined;
  const { host } = adviceFor(view);
  return {
    code: 'PROCESS_PAUSED',
    cause: `The address of ${id} accepts connections, but nothing responds: its process is paused or blocked${host ? `, possibly by the ${host}` : ''}, unless a proxy accepts them.`,
    details: lastSignOf(subject, view),
    next: `Look at the state and CPU use of the process of ${id}. If it is stopped, resume it with SIGCONT. Otherwise check the proxies on the way, or restart it.`,
  };
}

/** Without a peer that probes it, a pause is certain only for a running process that the observer has started. */
function ignoresObserver(subject: Subject, view: ClusterView): boolean {
  const { process, isPortClosed, missingMs = 0 } = subject;
  const isListening = process?.state === 'running' && !isPortClosed && !isStarting(subject, view);
  return isListening && missingMs > limits.silentMs;
}

/** If only the observer reports and all its peers seem paused, its own network is the likelier cause. */
function isObserverIsolated({ observer, reports, links }: ClusterView): boolean {
  const isAlone = links.length > 1 && reports.every(({ id }) => id === observer);
  return isAlone && links.every(({ probe }) => probe?.result === 'silent');
}

/** Returns a sentence, with a leading space, about the node's shutdown or last report; empty if there was neither. */
function lastSignOf({ id, links }: Subject, view: ClusterView): string {
  return wasShutDown(links) ? ` ${describeShutdown(id, links)}` : lastReportOf(reportOf(id, view));
}

function describeShutdown(id: string, links: readonly Link[]): string {
  return `${id} was shut down in order ${formatDuration(silenceOf(links) ?? 0)} ago.`;
}

function wasShutDown(links: readonly Link[]): boolean {
  return links.some(({ absence }) => absence === 'shutDown');
}

function hasProbe(links: readonly Link[], result: PortProbe['result']): boolean {
  return links.some(({ probe }) => probe?.result === result);
}
