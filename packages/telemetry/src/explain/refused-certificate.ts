/**
 * Recognizes links that are broken because a node refuses the certificate of the node that connects. Only the refusing
 * node learns the reason: Node.js completes the TLS handshake, and then closes the connection without an alert.
 */
import { type ClusterView, isCurrent, type Link } from './cluster-view.js';
import { factsOf, quoteDetail } from './history.js';
import { type Cause, complete } from './link-evidence.js';

/** How Node.js describes a connection that the other end has closed without a response. */
const hangUps = /socket hang up|ECONNRESET|EPIPE/;
const requirements =
  'it must allow both serverAuth and clientAuth, be valid now, and come from an authority that the other nodes trust';

/** Returns the cause if the ports at the ends of `links` respond, and one end shows the signs of a refusal. */
export function refusedCertificate(links: readonly Link[], view: ClusterView): Cause | undefined {
  const probed = links.filter(({ probe }) => probe !== undefined);
  if (probed.length === 0 || probed.some(({ probe }) => probe?.result !== 'responds')) return undefined;
  const refusals = view.history.filter(
    (each) =>
      each.kind === 'refusedCertificate' && isCurrent(each) && links.some(({ from }) => from === each.id),
  );
  const dropped = probed.find((link) => isDroppedAfterTls(link, view));
  const [refusal] = refusals;
  const next = (whose: string) => `Check the peer certificate of ${whose}: ${requirements}.`;
  if (refusal !== undefined) {
    const caller = probed.find((link) => link.peer === refusal.id && isDroppedAfterTls(link, view))?.from;
    // A report for a reader who may not see clients has no detail.
    const where = refusal.detail ? 'at that address' : `whose address the log of ${refusal.id} names`;
    const found = {
      code: 'PEER_REFUSED',
      cause: `${refusal.id} refuses the certificate of ${caller ?? 'a node that connects to it'}.`,
      details: quoteDetail('The last one', refusal),
      next: next(caller ?? `the node ${where}${dropped ? ` and of ${dropped.from}` : ''}`),
    } as const;
    return { ...found, evidence: [...factsOf(refusals), ...complete(found, [], links).evidence] };
  }
  // Of two nodes only one opens the connection. The other learns of a bad certificate from its single requests.
  const distrusting = probed.find(({ connected, problem = '' }) => !connected && /certificate/.test(problem));
  if (distrusting !== undefined)
    return {
      code: 'PEER_REFUSED',
      cause: `The certificates of ${distrusting.from} and ${distrusting.peer} do not let them connect.`,
      details: quoteDetail(`On ${distrusting.from}`, { detail: distrusting.problem ?? '' }),
      next: next(`${distrusting.peer} and of ${distrusting.from}`),
    };
  // A node that reports no refusal has closed the connection for another reason.
  if (dropped === undefined || view.reports.some(({ id }) => id === dropped.peer)) return undefined;
  const { from, peer } = dropped;
  return {
    code: 'PEER_REFUSED',
    cause: `${peer} seems to refuse the certificate of ${from}: it closes each connection right after the TLS handshake.`,
    next: `${next(from)} Ask ${peer} for the reason. If it has refused nothing, check the proxies on the way.`,
  };
}

function isDroppedAfterTls(
  { from, address, connected, problem, failure }: Link,
  { reports }: ClusterView,
): boolean {
  const hasCertificate = reports.some(({ id, certificates }) => id === from && certificates.length > 0);
  return hasCertificate && address.startsWith('wss:') && !connected && hangUps.test(failure ?? problem ?? '');
}
