/** Interprets and describes what the ends of a link know, for the rules about absent nodes and about links. */
import type { NodeId } from '@synod/core';
import type { Finding, PortProbe } from '../documents/explain-documents.js';
import { formatDuration, limits } from '../signals/quantities.js';
import { type ClusterView, isMismatched, type Link, type Symptom, silenceOf, works } from './cluster-view.js';

/** The part of a finding about lost contact that a rule must supply. {@link complete} adds the rest. */
export type Cause = Pick<Symptom, 'code' | 'cause' | 'next'> & Partial<Symptom>;

/** Milliseconds of silence after which a link can count as broken. It allows for two port probes and a reconnect. */
export const probedMs = 7_000;

const probeResults: Readonly<Record<PortProbe['result'], string>> = {
  unresolved: 'has a name that does not resolve',
  unreachable: 'cannot be reached by TCP',
  closed: 'refuses TCP connections',
  silent: 'accepts TCP connections but sends nothing',
  responds: 'responds to a test connection',
};

/** Returns a critical finding about `nodes`, with the state of `links` as its evidence. Fields of `cause` prevail. */
export function complete(cause: Cause, nodes: readonly NodeId[], links: readonly Link[]): Symptom {
  const evidence: Finding['evidence'] = links.map((link) => {
    const silence = `${link.peer} has not answered for ${formatDuration(link.silentMs)}`;
    return {
      node: link.from,
      fact: [silence, describeProbe(link), link.refusal?.code ?? link.problem ?? link.failure]
        .filter(Boolean)
        .join('; '),
    };
  });
  const effect = 'A node without contact to the leader stores no entries, and its clients fail.';
  return { severity: 'critical', nodes, ageMs: silenceOf(links), effect, evidence, ...cause };
}

/** Returns a text such as `ws://n3:7001 refuses TCP connections`; `undefined` if the link has no confirmed probe. */
export function describeProbe({ address, probe }: Link): string | undefined {
  if (probe === undefined) return undefined;
  const detail = probe.error ?? (probe.result === 'unresolved' ? 'its lookup gets no answer' : undefined);
  return `${address} ${probeResults[probe.result]}${detail ? ` (${detail})` : ''}`;
}

/**
 * Returns whether two nodes differ in cluster or settings, or their handshake keeps being refused. Brief refusals are
 * ignored, because a new member is refused until all nodes have learned of it.
 */
export function isRefused(link: Link): boolean {
  if (isMismatched(link)) return true;
  const { refusal, probe, silentMs } = link;
  return (
    refusal !== undefined &&
    refusal.ageMs < limits.recentMs &&
    silentMs - refusal.ageMs > limits.silentMs &&
    probe?.result !== 'closed'
  );
}

/** Returns whether the TLS handshake of a link has failed, or must fail because the peer's certificate has expired. */
export function failsAtTls({ failureCode, probe }: Link, { timeMs }: ClusterView): boolean {
  return failureCode === 'TLS_FAILED' || (probe?.certificateExpiresAtMs ?? timeMs) < timeMs;
}

/** Adds the problem that one of the nodes has reported, because a throttled or stalled process looks like a bad link. */
export function withReport<Found extends Cause>(
  found: Found,
  nodes: readonly NodeId[],
  view: ClusterView,
): Found {
  const id = nodes.find((each) => reportOf(each, view));
  if (id === undefined) return found;
  const details = (found.details ?? '') + lastReportOf(reportOf(id, view), `${id}'s`);
  return { ...found, details, next: `First check whether the problem of ${id} explains this. ${found.next}` };
}

/** Returns the problem that a node has reported to a peer. If the node gives its status, only working links count. */
export function reportOf(id: NodeId, { links, reports }: ClusterView): string | undefined {
  const hasStatus = reports.some((each) => each.id === id);
  return links.find((link) => link.peer === id && link.lastReport && (!hasStatus || works(link)))?.lastReport;
}

/** Returns a sentence with the problem that a node reported to its peers, or an empty text. */
export function lastReportOf(report: string | undefined, whose = 'Its'): string {
  return report ? ` ${whose} last report: ${report.replace(/\.$/, '')}.` : '';
}
