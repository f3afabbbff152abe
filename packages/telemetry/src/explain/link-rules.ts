/** Rules for the links between nodes, and for the clock offsets that are measured over these links. */
import type { NodeId } from '@synod/core';
import type { Finding, PortProbe } from '../documents/explain-documents.js';
import { describeStep, formatDuration, limits, median } from '../signals/quantities.js';
import { type ClusterView, type Link, type Symptom, silenceOf, works } from './cluster-view.js';

/** If both directions of a link fail at once, the two ends receive their last pings within this time of each other. */
const pingSkewMs = 1_700;

/**
 * Returns at most one finding for each pair of nodes. Links to the nodes in `absent` are skipped, because those nodes
 * already have a finding.
 */
export function linkFaults(view: ClusterView, absent: ReadonlySet<NodeId>): readonly Symptom[] {
  return view.links.flatMap((link) => {
    const { from, peer } = link;
    const back = view.links.find((each) => each.from === peer && each.peer === from);
    if (absent.has(from) || absent.has(peer) || (back !== undefined && peer < from)) return [];
    const ends = back === undefined ? [link] : [link, back];
    if (ends.every(works)) return slow(link, ends);
    // Blame the link only if there is evidence that the peer is running.
    const peerRuns = back !== undefined || link.refusal !== undefined || link.probe?.result === 'responds';
    if (!peerRuns || ends.some(({ silentMs }) => silentMs <= limits.silentMs)) return [];
    const symptom = broken(link, ends);
    return (back && (oneWay(view, symptom, link, back) ?? oneWay(view, symptom, back, link))) ?? symptom;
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
    const offset = `${formatDuration(aheadMs)} ${aheadMs > 0 ? 'ahead of' : 'behind'} ${differing.map(({ peer }) => peer).join(' and ')}`;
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
 * Reports a slow or lossy link. Both ends must have measured the problem, because a process that was paused measures
 * slow pings even on a healthy link.
 */
function slow({ from, peer }: Link, ends: readonly Link[]): readonly Symptom[] {
  const isLossy = ends.every(({ loss }) => loss >= limits.loss);
  if (!isLossy && !ends.every(({ roundTripMs = 0 }) => roundTripMs > limits.roundTripMs)) return [];
  return [
    {
      code: isLossy ? 'LINK_LOSSY' : 'LINK_SLOW',
      severity: 'warning',
      nodes: [from, peer],
      cause: `Messages between ${from} and ${peer} are ${isLossy ? 'often lost or more than a second late' : `slow: a round trip takes more than ${limits.roundTripMs} ms`}.`,
      effect: 'Writes that need this link to reach a majority are delayed.',
      evidence: ends.map((end) => ({
        node: end.from,
        fact: `round trip ${formatDuration(end.roundTripMs ?? 0)}, ${Math.round(end.loss * 100)} % of the pings lost or late`,
      })),
      next: `On ${from}, run mtr to ${peer}. If the network is fast, check the CPU load of both.`,
    },
  ];
}

function broken({ from, peer, address }: Link, ends: readonly Link[]): Symptom {
  const refusal = ends.find((end) => end.probe === undefined && end.refusal !== undefined)?.refusal?.reason;
  const reason =
    refusal ?? ends.find(({ failure = '' }) => /certificate|\b(ssl|tls)\b/i.test(failure))?.failure;
  return {
    code: reason === undefined ? 'LINK_BROKEN' : 'LINK_REFUSED',
    severity: 'critical',
    nodes: [from, peer],
    ageMs: silenceOf(ends),
    cause: `${from} and ${peer} are both running but cannot communicate${reason === undefined ? '' : `: ${reason}`}.`,
    effect: 'While one of them leads, the other receives no entries.',
    evidence: linkFacts(ends),
    next:
      reason === undefined
        ? `Check that ${address} is the address of ${peer}, and the firewalls and routes between the two.`
        : `Compare the options and certificates of ${from} and ${peer}.`,
  };
}

/**
 * Detects a partition that drops only the packets from `link.from` to `link.peer`. TCP then fails in both directions,
 * which hides the faulty direction. The evidence for it is that `link.from` received a ping or connection request, but
 * the answer was lost.
 */
function oneWay(view: ClusterView, symptom: Symptom, link: Link, back: Link): Symptom | undefined {
  const { from, peer } = link;
  const heardLongerMs = (back.pingAgeMs ?? 0) - (link.pingAgeMs ?? Number.POSITIVE_INFINITY);
  const halfOpen = view.reports.find(({ id }) => id === from)?.signals.halfOpenPorts ?? [];
  const port = back.probe?.sourcePorts?.find((each) => halfOpen.includes(each));
  const isHalfOpen = port !== undefined;
  if (!isHalfOpen && heardLongerMs < pingSkewMs) return undefined;
  const received = isHalfOpen
    ? `a TCP connection request (source port ${port})`
    : `${formatDuration(heardLongerMs)} of further pings`;
  return {
    ...symptom,
    code: 'ONE_WAY_PARTITION',
    nodes: [from, peer],
    cause: `Packets from ${from} to ${peer} are lost; the other direction works.`,
    evidence: [
      { node: from, fact: `answered ${received} from ${peer}, which received no answer` },
      ...symptom.evidence,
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
