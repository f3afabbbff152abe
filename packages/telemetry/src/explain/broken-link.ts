/** Explains why a link is broken: a certificate, a refused handshake, the connecting machine, DNS or the network. */
import type { NodeId } from '@synod/core';
import { distinct, formatList } from '../signals/quantities.js';
import { adviceFor } from './advice.js';
import { type ClusterView, isMismatched, type Link } from './cluster-view.js';
import { type Cause, describeProbe, failsAtTls, isRefused, withReport } from './link-evidence.js';
import { localCauseOf } from './local-errors.js';
import { refusedCertificate } from './refused-certificate.js';

/** The location of a fault: a pair of nodes, all links of one node, or all links of the cluster. */
export interface Place {
  readonly nodes: readonly NodeId[];
  /** Such as `n1 and n2`. */
  readonly between: string;
  readonly links: readonly Link[];
}

/** Returns the most specific cause for which there is evidence. */
export function explainBreak(place: Place, view: ClusterView): Cause {
  return (
    expiredCertificate(place, view) ??
    refusal(place, view) ??
    refusedCertificate(place.links, view) ??
    localFault(place) ??
    noConnection(place, view)
  );
}

function expiredCertificate({ links }: Place, view: ClusterView): Cause | undefined {
  const expired = links.find(({ probe }) => (probe?.certificateExpiresAtMs ?? view.timeMs) < view.timeMs);
  if (expired === undefined) return undefined;
  return {
    code: 'CERTIFICATE_EXPIRED',
    nodes: [expired.peer],
    cause: `A certificate that ${expired.peer} uses for connections between nodes expired at ${new Date(expired.probe?.certificateExpiresAtMs ?? 0).toISOString()}.`,
    next: adviceFor(view).renewCertificate(expired.peer),
  };
}

function refusal({ nodes, between, links }: Place, view: ClusterView): Cause | undefined {
  const mismatch = links.find(isMismatched)?.problem;
  if (mismatch !== undefined)
    return {
      code: 'PEER_REFUSED',
      cause: `The connection between ${between} is not used: ${mismatch}.`,
      next: 'Run all nodes with the same release, the same founding members and the same shared settings.',
    };
  const refused = links.find(isRefused)?.refusal;
  const reason = refused?.reason ?? links.find((link) => failsAtTls(link, view))?.failure;
  if (reason === undefined) return undefined;
  const { flagsByRefusal, memberFlags } = adviceFor(view);
  return {
    code: 'PEER_REFUSED',
    cause: `The handshake between ${between} is refused: ${reason}.`,
    next: refused
      ? `Restart ${nodes.join(' or ')} with ${flagsByRefusal[refused.code] ?? memberFlags}.`
      : 'Compare the certificates of these nodes, the authorities that they trust, and their clocks.',
  };
}

/** An error of the connecting machine explains the fault only if no other probe has found the peer unreachable. */
function localFault({ between, links }: Place): Cause | undefined {
  if (links.some(failsRemotely)) return undefined;
  const [local] = links.flatMap(
    (link) => localCauseOf(link.from, hasFailedProbe(link) ? link.probe?.error : link.failure) ?? [],
  );
  if (local === undefined) return undefined;
  const cause = `There is no connection between ${between}, because ${local.reason}.`;
  return { code: 'LINK_BROKEN', cause, next: local.next };
}

function noConnection(place: Place, view: ClusterView): Cause {
  const unseen = unseenNodes(place, view);
  const { cause, details } = describeBreak(place, unseen);
  const failed = place.links.find(failsRemotely);
  if (failed?.probe?.result === 'unresolved')
    return {
      code: 'NAME_UNRESOLVED',
      cause,
      details,
      next: `Check that name, and the DNS on ${failed.from}.`,
    };
  const next =
    'Check the addresses, and the routes and firewalls in both directions. Ask a node on the other side too.';
  return withReport(
    { code: 'LINK_BROKEN', cause, details: details + describeEnds(place, unseen), next },
    place.nodes,
    view,
  );
}

/** Returns the nodes at the far ends of the links that are not known to be running. */
function unseenNodes({ links }: Place, { nodes }: ClusterView): readonly NodeId[] {
  return nodes
    .filter(({ status, clientPort }) => status === undefined && clientPort?.result !== 'responds')
    .map(({ id }) => id)
    .filter((id) => links.some(({ peer }) => peer === id));
}

function describeBreak({ nodes, between, links }: Place, unseen: readonly NodeId[]) {
  const cause = `There is no connection between ${between}.`;
  const doPacketsVanish = links.every(({ probe }) => probe === undefined || probe.result === 'unreachable');
  if (unseen.length > 0 || !doPacketsVanish) return { cause, details: describeAttempt(links) };
  // If all ends run and their packets just vanish, the attempts to connect add nothing. They are in the evidence.
  if (nodes.length > 1) return { cause, details: '' };
  const others = distinct(links.flatMap(({ from, peer }) => [from, peer])).filter((id) => id !== nodes[0]);
  return { cause: `${nodes[0]} is cut off from ${formatList(others)}.`, details: '' };
}

/** Returns a sentence, with a leading space, about how an attempt to connect has failed; empty if none has. */
function describeAttempt(links: readonly Link[]): string {
  const failed = links.find(failsRemotely);
  if (failed !== undefined) return ` From ${failed.from}, ${describeProbe(failed)}.`;
  const known = links.find(({ problem, failure }) => problem ?? failure);
  return known ? ` From ${known.from} to ${known.peer}, ${known.problem ?? known.failure}.` : '';
}

/** Returns a sentence, with a leading space, about whether the nodes run; empty if the probes already show that. */
function describeEnds({ links }: Place, unseen: readonly NodeId[]): string {
  if (unseen.length === 0) {
    const isClosed = links.find(failsRemotely)?.probe?.result === 'closed';
    return ` The nodes are running${isClosed ? ', or still starting' : ''}.`;
  }
  if (links.every(({ probe }) => probe?.result === 'responds')) return '';
  return ` ${formatList(unseen)} may be down, or the network.`;
}

function failsRemotely(link: Link): boolean {
  return hasFailedProbe(link) && localCauseOf(link.from, link.probe?.error) === undefined;
}

function hasFailedProbe({ probe }: Link): boolean {
  return probe !== undefined && probe.result !== 'responds';
}
