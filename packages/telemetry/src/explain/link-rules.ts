/** Rules for the links between nodes, and for the clock offsets that are measured over these links. */
import type { NodeId } from '@synod/core';
import type { Finding, PortProbe } from '../documents/explain-documents.js';
import {
  describeStep,
  formatBytes,
  formatDuration,
  formatList,
  formatShare,
  limits,
  median,
} from '../signals/quantities.js';
import { type ClusterView, carries, type Link, type Symptom, silenceOf, works } from './cluster-view.js';
import { isOfKind } from './finding-kinds.js';
import { factsOf } from './history.js';
import { delayOf } from './resource-rules.js';

/** A finding about a link, with its ends. Its texts can also describe all links of a node. */
interface LinkFault extends Omit<Symptom, 'cause' | 'nodes'> {
  readonly nodes?: readonly NodeId[];
  readonly ends: readonly Link[];
  /** @param between - Such as `n1 and n2`. */
  cause(between: string): string;
}

/** If both directions of a link fail at once, the two ends receive their last pings within this time of each other. */
const pingSkewMs = 1_700;
/** A round trip also counts as slow if it exceeds this time and this multiple of the link's best. */
const slowdown = { ms: 40, factor: 10 };
/** Bytes in transit from which the delay of a link is put down to a queue. */
const backlogBytes = 32 * 1024;
const retransmittedMax = 0.02;

/**
 * Returns at most one finding for each pair of nodes, and only one for a node whose links all have the same fault.
 *
 * @param absent - Nodes whose links are skipped, because they already have a finding.
 * @param ofNodes - The findings about the nodes themselves. A process that is late makes its links seem slow.
 */
export function linkFaults(
  view: ClusterView,
  absent: ReadonlySet<NodeId>,
  ofNodes: readonly Symptom[],
): readonly Symptom[] {
  const faults = view.links.flatMap((link) => {
    const { from, peer } = link;
    const back = view.links.find((each) => each.from === peer && each.peer === from);
    if (absent.has(from) || absent.has(peer) || (back !== undefined && peer < from)) return [];
    // Without the peer's status, only its last report shows that its process is the cause.
    if (back === undefined && link.lastReport?.split(', ').some((code) => isOfKind(code, 'silencesProcess')))
      return [];
    const ends = back === undefined ? [link] : [link, back];
    const lateMs = Math.max(...[from, peer].map((id) => delayOf(id, view, ofNodes)));
    if (ends.every(carries))
      return largePackets(ends) ?? slow(view, link, ends, lateMs) ?? unstable(view, link, ends, lateMs) ?? [];
    // Blame the link only if there is evidence that the peer is running.
    const peerRuns = back !== undefined || link.refusal !== undefined || link.probe?.result === 'responds';
    if (!peerRuns || ends.some(({ silentMs }) => silentMs <= limits.silentMs))
      return unstable(view, link, ends, lateMs) ?? [];
    const fault = broken(link, ends);
    return (back && (oneWay(view, fault, link, back) ?? oneWay(view, fault, back, link))) ?? fault;
  });
  const present = view.nodes.map(({ id }) => id).filter((id) => !absent.has(id));
  return merge(faults, present);
}

/** Returns the finding for a node that is running and has no contact with any other. */
export function isolation(id: NodeId, links: readonly Link[]): Symptom {
  const errors = [...new Set(links.flatMap(({ probe }) => probe?.error ?? []))];
  const names = errors.some(isDnsError) && ': their names do not resolve';
  const alternative = links.every(({ from }) => from === id) ? ', unless they have all failed' : '';
  return {
    code: 'NODE_ISOLATED',
    severity: 'critical',
    nodes: [id],
    ageMs: silenceOf(links),
    cause: `${id} is running, but cut off from all other nodes${names || alternative}${errors.length > 0 ? ` (${errors.join(', ')})` : ''}.`,
    effect: `${id} neither votes nor stores entries, and its clients fail.`,
    evidence: linkFacts(links),
    next: `Check the network, the DNS and the firewall of ${id}, and run synod explain against another node too.`,
  };
}

/** Returns whether the code of a system error means that a name does not resolve. */
export function isDnsError(code: string): boolean {
  return code === 'ENOTFOUND' || code.startsWith('EAI_');
}

/** Combines faults of the same kind on all links of the cluster, or on all links of one node. */
function merge(faults: readonly LinkFault[], ids: readonly NodeId[]): readonly Symptom[] {
  const pairOf = ({ ends: [end] }: LinkFault): readonly NodeId[] => (end ? [end.from, end.peer] : []);
  const groups = [
    { nodes: ids, between: 'all nodes', size: (ids.length * (ids.length - 1)) / 2 },
    ...ids.map((id) => ({ nodes: [id], between: `${id} and the other nodes`, size: ids.length - 1 })),
  ];
  for (const { nodes, between, size } of groups) {
    const group = faults.filter((fault) => pairOf(fault).some((id) => nodes.includes(id)));
    const [first] = group;
    if (first === undefined || size < 2 || group.length < size) continue;
    const others = faults.filter((fault) => !group.includes(fault));
    const rest = merge(others, ids);
    const [id, ...more] = nodes;
    const evidence = group.flatMap((fault) => fault.evidence);
    const isCut = group.every(({ code }) => code === 'LINK_BROKEN' || code === 'ONE_WAY_PARTITION');
    const links = group.flatMap(({ ends }) => ends);
    if (isCut && id !== undefined && more.length === 0)
      return [{ ...isolation(id, links), evidence }, ...rest];
    const { ends: _, cause, ...fault } = first;
    if (group.every(({ code }) => code === first.code && code !== 'ONE_WAY_PARTITION'))
      return [{ ...fault, nodes, cause: cause(between), evidence }, ...rest];
  }
  return faults.map((each) => {
    const { ends: _, cause, ...fault } = each;
    return { nodes: pairOf(each), ...fault, cause: cause(formatList(pairOf(each))) };
  });
}

/** Returns a finding for each node whose wall clock differs from those of most of its peers. */
export function clockFaults({ reports, links }: ClusterView): readonly Symptom[] {
  return reports.flatMap(({ id, signals: { lastClockStep: step } }) => {
    // A silent link keeps its last offset until the connection is closed.
    const measured = links.filter(
      (link) => link.from === id && works(link) && link.clockOffsetMs !== undefined,
    );
    const differing = measured.filter(({ clockOffsetMs = 0 }) => Math.abs(clockOffsetMs) > limits.clockMs);
    // With only two clocks there is no majority, so report the node whose clock has jumped.
    const other = measured.length === 1 ? reports.find((each) => each.id === measured[0]?.peer) : undefined;
    if (differing.length * 2 <= measured.length || (step === undefined && other?.signals.lastClockStep))
      return [];
    const aheadMs = -(median(differing.map(({ clockOffsetMs = 0 }) => clockOffsetMs)) ?? 0);
    const hasJumped = step !== undefined && Math.abs(step.stepMs - aheadMs) < Math.abs(aheadMs) / 2;
    const offset = `${formatDuration(aheadMs)} ${aheadMs > 0 ? 'ahead of' : 'behind'} ${formatList(differing.map(({ peer }) => peer))}`;
    return {
      code: hasJumped ? 'CLOCK_STEPPED' : 'CLOCK_OFFSET',
      severity: 'warning',
      nodes: [id],
      ageMs: hasJumped ? step.ageMs : undefined,
      cause: `The clock of ${id} ${hasJumped ? 'has jumped and is' : 'is'} ${offset}.`,
      effect: 'Log timestamps and certificate checks use this clock; elections do not.',
      evidence: [
        { node: id, fact: `pings show that the clock is ${offset}; the limit is ${limits.clockMs} ms` },
        ...(hasJumped ? [{ node: id, fact: describeStep(step.stepMs) }] : []),
      ],
      next: `On ${id}, run: chronyc tracking`,
    };
  });
}

/**
 * Reports a saturated, lossy or slow link. Both ends must have measured a delay, because a process that was paused
 * measures slow pings even on a healthy link.
 *
 * @param lateMs - The delay that the processes at the ends account for.
 */
function slow(
  { reports }: ClusterView,
  { from, peer }: Link,
  ends: readonly Link[],
  lateMs: number,
): LinkFault | undefined {
  const delayMsOf = (end: Link): number => (works(end) ? (end.roundTripMs ?? 0) : end.silentMs);
  const delayMs = Math.max(...ends.map(delayMsOf));
  if (delayMs < 2 * lateMs && lateMs > slowdown.ms) return undefined;
  // A connection that has stalled also has late pings, until the transport closes it.
  if (!ends.every(works) && delayMs < 2 * limits.silentMs) return undefined;
  const isSlow = (end: Link): boolean => {
    const unusualMs = Math.max(slowdown.ms, slowdown.factor * (end.bestRoundTripMs ?? delayMs));
    return (
      delayMsOf(end) > Math.min(limits.roundTripMs, unusualMs) ||
      Math.max(end.slowPings, end.loss) >= limits.loss
    );
  };
  const resentOf = (id: NodeId) =>
    reports.find((each) => each.id === id)?.signals.process?.retransmitted ?? 0;
  const resent = Math.max(resentOf(from), resentOf(peer));
  const isLossy = resent > retransmittedMax && ends.some(({ slowPings }) => slowPings > 0);
  if (!isLossy && !ends.every(isSlow)) return undefined;
  const rate = Math.max(...ends.map(({ receivedBytesPerSecond = 0 }) => receivedBytesPerSecond));
  const isQueued =
    ends.some((end) => !works(end) || (end.queuedBytes ?? 0) > backlogBytes) ||
    (rate * delayMs) / 1000 > 4 * backlogBytes;
  const common = {
    severity: 'warning',
    ends,
    effect: 'Requests that need these links are delayed, and a node may fall behind.',
    evidence: ends.map((end) => ({
      node: end.from,
      fact:
        `round trip to ${end.peer} ${formatDuration(delayMsOf(end))}, ${formatShare(end.slowPings)} of the pings over ${limits.roundTripMs} ms; ` +
        `receives ${formatBytes(end.receivedBytesPerSecond ?? 0)}/s, has ${formatBytes(end.queuedBytes ?? 0)} queued; ` +
        `${formatShare(resentOf(end.from))} of its TCP segments are sent again`,
    })),
    next: `On ${from}, run mtr and iperf3 to ${peer}.`,
  } as const;
  const delay = formatDuration(delayMs);
  if (isQueued && ends.every(isSlow))
    return {
      ...common,
      code: 'LINK_SATURATED',
      cause: (between) =>
        `The network between ${between} is too slow for the traffic: it carries ${formatBytes(rate)}/s, and messages wait ${delay}.`,
    };
  return isLossy
    ? {
        ...common,
        code: 'LINK_LOSSY',
        cause: (between) =>
          `The network between ${between} seems to lose packets: pings are late, and ${formatShare(resent)} of the TCP segments are sent again.`,
      }
    : {
        ...common,
        code: 'LINK_SLOW',
        cause: (between) =>
          `The network between ${between} is slow: ${delayMs > slowdown.ms ? `a round trip takes ${delay}` : `many round trips take over ${limits.roundTripMs} ms`}.`,
      };
}

/** Reports a connection that keeps breaking, unless stalls or restarts of its ends account for that. */
function unstable(
  { history }: ClusterView,
  { from, peer }: Link,
  ends: readonly Link[],
  lateMs: number,
): LinkFault | undefined {
  const pair = [from, peer];
  const about = history.filter((each) => pair.includes(each.id) && pair.includes(each.peer ?? ''));
  const losses = about.filter(({ kind }) => kind === 'disconnected');
  const last = losses.find(({ recurs }) => recurs);
  const restarts = about.reduce((sum, { kind, count }) => sum + (kind === 'restarted' ? count : 0), 0);
  if (last === undefined || last.count - restarts < 3 || lateMs > limits.silentMs) return largePackets(ends);
  return (
    largePackets(ends) ?? {
      code: 'LINK_UNSTABLE',
      severity: 'warning',
      ends,
      ageMs: last.firstAgeMs,
      cause: (between) =>
        `The connections between ${between} keep breaking, ${last.count} times in ${formatDuration(last.firstAgeMs)}: ${last.detail}.`,
      effect: 'Requests in flight on them fail or are delayed, and the leader may change.',
      evidence: factsOf(losses),
      next: `Check the network, firewalls, proxies and their time limits between ${from} and ${peer}.`,
    }
  );
}

function largePackets(ends: readonly Link[]): LinkFault | undefined {
  const end = ends.find(({ dropsLargePackets }) => dropsLargePackets);
  return (
    end && {
      code: 'LARGE_PACKETS_LOST',
      severity: 'critical',
      ends,
      cause: (between) =>
        `Small packets pass between ${between}, but large ones are lost, as with a wrong MTU.`,
      effect: 'The connections stall whenever they carry a large message.',
      evidence: [
        { node: end.from, fact: `${end.address} answered a small test request, but not one of 3 kB` },
      ],
      next: `Compare the MTUs on the way. On ${end.from}, run: ping -M do -s 1472 HOST`,
    }
  );
}

function broken({ from, peer, address }: Link, ends: readonly Link[]): LinkFault {
  const refusal = ends.find((end) => end.probe === undefined && end.refusal !== undefined)?.refusal?.reason;
  const reason =
    refusal ?? ends.find(({ failure = '' }) => /certificate|\b(ssl|tls)\b/i.test(failure))?.failure;
  const error = reason ?? ends.find(({ failure }) => failure !== undefined)?.failure;
  return (
    largePackets(ends) ?? {
      code: reason === undefined ? 'LINK_BROKEN' : 'LINK_REFUSED',
      severity: 'critical',
      ends,
      ageMs: silenceOf(ends),
      cause: (between) =>
        `There is no connection between ${between}, although they are running${error === undefined ? '' : `: ${error}`}.`,
      effect: 'While one of them leads, the other receives no entries.',
      evidence: linkFacts(ends),
      next:
        reason === undefined
          ? `Check that ${address} is the address of ${peer}, and the firewalls and routes between the two.`
          : `Compare the options and certificates of ${from} and ${peer}.`,
    }
  );
}

/**
 * Detects a partition that drops only the packets from `link.from` to `link.peer`. TCP then fails in both directions,
 * which hides the faulty direction. The evidence for it is that `link.from` received a ping or connection request, but
 * the answer was lost.
 */
function oneWay(view: ClusterView, fault: LinkFault, link: Link, back: Link): LinkFault | undefined {
  const { from, peer } = link;
  const heardLongerMs = (back.pingAgeMs ?? 0) - (link.pingAgeMs ?? Number.POSITIVE_INFINITY);
  const halfOpen = view.reports.find(({ id }) => id === from)?.signals.halfOpenPorts ?? [];
  const port = back.probe?.sourcePorts?.find((each) => halfOpen.includes(each));
  const isHalfOpen = port !== undefined;
  if (fault.code !== 'LINK_BROKEN' || (!isHalfOpen && heardLongerMs < pingSkewMs)) return undefined;
  const received = isHalfOpen
    ? `a TCP connection request (source port ${port})`
    : `${formatDuration(heardLongerMs)} of further pings`;
  return {
    ...fault,
    code: 'ONE_WAY_PARTITION',
    nodes: [from, peer],
    cause: () => `Packets from ${from} to ${peer} are lost; the other direction works.`,
    evidence: [
      { node: from, fact: `answered ${received} from ${peer}, which received no answer` },
      ...fault.evidence,
    ],
    next: `Check the route and outgoing firewall rules of ${from}, and the incoming rules of ${peer}: ip route; nft list ruleset`,
  };
}

const probeResults: Readonly<Record<PortProbe['result'], string>> = {
  closed: 'refuses TCP connections',
  unreachable: 'cannot be reached by TCP',
  silent: 'accepts TCP connections but sends nothing',
  responds: 'responds to a test connection',
};

/** Returns the evidence of a finding: one fact for each broken link. */
export function linkFacts(links: readonly Link[]): Finding['evidence'] {
  return links.map(({ from, peer, address, silentMs, probe, refusal, failure }) => {
    const facts = [
      `${peer} has not answered for ${formatDuration(silentMs)}`,
      probe &&
        `${address} ${probeResults[probe.result]}${probe.error === undefined ? '' : ` (${probe.error})`}`,
      refusal === undefined
        ? failure
        : `${refusal.by === 'us' ? 'refused it' : 'was refused'} with ${refusal.code}`,
    ];
    return { node: from, fact: facts.filter(Boolean).join('; ') };
  });
}
