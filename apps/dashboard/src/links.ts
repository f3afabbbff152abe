/** State of the link between two nodes, from what both ends measure with their pings. */
import type { NodeView } from './cluster-view.js';
import type { Finding } from './diagnosis.js';
import { formatLatency } from './formatting.js';

/** State of a link, and its text. */
export interface LinkState {
  readonly quality: 'good' | 'poor' | 'broken' | 'unknown';
  readonly label: string;
  /** Whether only one direction of a broken link is blocked. */
  readonly isOneWay?: boolean;
}

// The same limits as in `synod explain`.
const silentMsMax = 2500;
const roundTripMsMax = 150;

/**
 * Returns the state of a link, based on the end with the worse measurements. The measurements of an unreachable node
 * are ignored, because they are outdated. The direction of a one-way partition comes from `findings`.
 */
export function linkBetween(a: NodeView, b: NodeView, findings: readonly Finding[] = []): LinkState {
  const oneWay = findings.find(
    ({ code, nodes }) => code === 'ONE_WAY_PARTITION' && nodes.includes(a.id) && nodes.includes(b.id),
  );
  if (oneWay !== undefined)
    return { quality: 'broken', label: `no link\n${oneWay.nodes.join(' → ')}`, isOneWay: true };
  const measured = (from: NodeView, to: NodeView) =>
    from.reachable ? from.links.filter(({ peer }) => peer === to.id) : [];
  const ends = [...measured(a, b), ...measured(b, a)];
  if (ends.length === 0) return { quality: 'unknown', label: 'not measured' };
  if (ends.some(({ connected, silentMs }) => !connected || silentMs > silentMsMax))
    return { quality: 'broken', label: 'no link' };
  const roundTripMs = Math.max(...ends.map((end) => end.roundTripMs ?? 0));
  const loss = Math.max(...ends.map((end) => end.loss));
  const latency = roundTripMs === 0 ? 'connected' : formatLatency(roundTripMs);
  return {
    quality: loss > 0 || roundTripMs > roundTripMsMax ? 'poor' : 'good',
    label: loss > 0 ? `${latency}\n${Math.round(loss * 100)} % loss` : latency,
  };
}
