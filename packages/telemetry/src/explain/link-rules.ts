/**
 * Finds the links that are broken, keep breaking or are slow. `ends` stands for the measurements of one link: two if
 * both of its nodes have reported, and otherwise one.
 */
import type { NodeId } from '@synod/core';
import type { Wait } from '../documents/explain-documents.js';
import { distinct, formatBytes, formatDuration, formatList, limits } from '../signals/quantities.js';
import { explainBreak, type Place } from './broken-link.js';
import {
  type ClusterView,
  carries,
  isCurrent,
  isMismatched,
  isOver,
  isStranded,
  isUnadmitted,
  type Link,
  type Note,
  type Observed,
  type Report,
  type Symptom,
} from './cluster-view.js';
import { factsOf, quoteDetail, totalOf } from './history.js';
import { complete, isRefused, probedMs, withReport } from './link-evidence.js';
import { describeLoad, describeWait, isNetworkSlow } from './time-rules.js';

/** Number of jumps in the delay of pings that show packet loss. A change of the latency causes one at each end. */
const jumpsMin = 4;

/** Returns the links that are worth examining, given the nodes whose absence is already `explained`. */
export function linksWithout(explained: readonly NodeId[], view: ClusterView): readonly Link[] {
  // The pings of a node that has not founded or joined a cluster yet get no answers, even on a good connection.
  const isUnfounded = (link: Link) =>
    link.connected && !isMismatched(link) && reports(link, view, isUnadmitted);
  return view.links.filter(
    (link) => !explained.includes(link.from) && !explained.includes(link.peer) && !isUnfounded(link),
  );
}

/** Returns the findings about these links. */
export function linkFaults(links: readonly Link[], view: ClusterView): readonly (Symptom | Note)[] {
  // A lossy link is in turn slow, silent and broken. It gets one finding, which stays the same through these states.
  const lossy = locate(links, view, isLossy);
  const without = (hasFault: typeof isLossy) =>
    locate(links, view, (ends) => hasFault(ends, view) && !isLossy(ends, view));
  return [
    ...without(isBroken).map((place) => complete(explainBreak(place, view), place.nodes, place.links)),
    ...without(isUnstable).flatMap((place) => unstable(place, view) ?? []),
    ...lossy.map((place) => withReport(losing(place, view), place.nodes, view)),
    ...without(isSlow).map((place) => withReport(slow(place, view), place.nodes, view)),
    ...without(wasDelayed).map(
      ({ between }) => `Messages have just waited for the network between ${between}.`,
    ),
  ];
}

/**
 * Finds the pairs of nodes whose link has a fault. If all links of one node, or of the whole cluster, are faulty, they
 * form a single `Place` and cause only one finding.
 */
function locate(
  links: readonly Link[],
  view: ClusterView,
  hasFault: (ends: readonly Link[], view: ClusterView) => boolean,
): readonly Place[] {
  const pairOf = ({ from, peer }: Link) => [from, peer].sort();
  const endsOf = (link: Link) => links.filter((each) => String(pairOf(each)) === String(pairOf(link)));
  const ids = distinct(links.flatMap(pairOf));
  const ofNodes = ids.map((id) => ({
    nodes: [id],
    between: `${id} and all other nodes`,
    links: links.filter((link) => pairOf(link).includes(id)),
  }));
  const all = { nodes: ids, between: 'all nodes', links };
  const wide = [...ofNodes, all].filter((place) => distinct(place.links.flatMap(pairOf)).length > 2);
  const pairs = links.map((link) => ({
    nodes: pairOf(link),
    between: formatList(pairOf(link)),
    links: endsOf(link),
  }));
  const faulty = links.filter((link) => hasFault(endsOf(link), view));
  const places: Place[] = [];
  for (const place of [...wide.sort((left, right) => right.links.length - left.links.length), ...pairs]) {
    const isNew = place.links.some((link) => !places.some((each) => each.links.includes(link)));
    if (isNew && place.links.every((link) => faulty.includes(link))) places.push(place);
  }
  return places;
}

function isBroken(ends: readonly Link[], view: ClusterView): boolean {
  if (ends.every(carries)) return false;
  if (ends.some(isRefused)) return true;
  // A node whose event loop is mostly stalled loses connections even on a good network.
  if (ends.some((end) => reports(end, view, isStalled))) return false;
  const limitMs = silenceLimitOf(ends, view);
  return ends.every(({ silentMs }) => silentMs > limitMs);
}

function isStalled({ signals: { waits } }: Report): boolean {
  return waits.eventLoop?.growth !== undefined && waits.eventLoop.ms > limits.stallMs;
}

/** If both ends report, neither is down or paused. So no probes are awaited once the silence has cost one its leader. */
function silenceLimitOf(ends: readonly Link[], view: ClusterView): number {
  const hasLostLeader = (report: Report) => report.uptimeMs >= limits.recentMs && isStranded(report, view);
  const isHarmful = ends.length > 1 && ends.some((end) => reports(end, view, hasLostLeader));
  return isHarmful ? limits.silentMs : probedMs;
}

/** Returns whether the node that has measured a link reports a condition. */
function reports({ from }: Link, view: ClusterView, condition: (report: Report) => boolean): boolean {
  return view.reports.some((report) => report.id === from && condition(report));
}

function isUnstable(ends: readonly Link[], view: ClusterView): boolean {
  return !isBroken(ends, view) && lossesOf(ends, view).length > 0;
}

function lossesOf(links: readonly Link[], view: ClusterView): readonly Observed[] {
  return breaksOf(links, view).filter(({ recurs }) => recurs);
}

/** Returns the disconnects of these links, except where a process at either end stalled or restarted. */
function breaksOf(links: readonly Link[], view: ClusterView): readonly Observed[] {
  const steady = links.filter((link) => isSteady(link.from, link, view) && isSteady(link.peer, link, view));
  return historyOn(steady, view).filter((each) => each.kind === 'disconnected' && !isDueToStall(each, view));
}

/** Returns whether the process of `id`, at one end of `link`, seems to be running without trouble. */
function isSteady(id: NodeId, { lastReport, failureCode }: Link, view: ClusterView): boolean {
  const report = view.reports.find((each) => each.id === id);
  if (report !== undefined) {
    const stallMs = report.signals.waits.eventLoop?.growth?.longestMs ?? 0;
    return report.uptimeMs > limits.recentMs && stallMs < limits.silentMs;
  }
  // No network lies between the observer and a process that it has started, so a missing status points to the process.
  const isLocal = view.nodes.some((node) => node.id === id && node.process !== undefined);
  return !isLocal && !lastReport && failureCode !== 'PORT_CLOSED';
}

/** Returns whether a long stall at one end has ended after the latest disconnect, or just before it. */
function isDueToStall(loss: Observed, { history }: ClusterView): boolean {
  const stalls = history.filter(
    ({ kind, id }) => kind === 'stalledLong' && (id === loss.id || id === loss.peer),
  );
  return stalls.some(({ ageMs }) => ageMs < loss.ageMs + limits.silentMs);
}

/** The finding is critical only shortly after a break, because the link may have been repaired since. */
function unstable({ nodes, between, links }: Place, view: ClusterView): Symptom | undefined {
  const losses = lossesOf(links, view);
  const [last] = losses;
  if (last === undefined) return undefined;
  const isPast = isOver(last.ageMs);
  // Breaks that came with packet loss end with it, and `losing` reports the loss while it lasts.
  const cameWithLoss = links.some(({ jumpsAtBreak = 0 }) => jumpsAtBreak >= jumpsMin / 2);
  const isDue = !cameWithLoss && losses.some(({ isUsualPause }) => isUsualPause);
  const what =
    isPast && !isDue ? `have broken ${last.count} times` : `keep breaking, ${last.count} times so far`;
  const when = isPast ? `, last ${formatDuration(last.ageMs)} ago` : '';
  const found = {
    code: 'LINK_BROKEN',
    severity: isPast ? 'warning' : 'critical',
    isPast,
    isDue,
    ageMs: last.seriesAgeMs,
    cause: `The connections between ${between} ${what}${when}.`,
    details: quoteDetail('The last reason', last),
    evidence: factsOf(losses),
    next: 'Check the network between them: packet loss, the MTU, and the time limits of firewalls and proxies.',
  } as const;
  return complete(withReport(found, nodes, view), nodes, links);
}

function isSlow(ends: readonly Link[], view: ClusterView): boolean {
  // A link that both ends have found slow stays slow while it is silent, until it counts as broken.
  const isAlive = ends.length > 1 ? !isBroken(ends, view) : ends.every(carries);
  return isAlive && isNetworkSlow(ends, view);
}

/**
 * The kernel counts TCP retransmissions for all peers together, so one unreachable peer inflates the count. They
 * therefore count as packet loss only while all links carry data. Jumps in the delay of pings only explain a fault that
 * another rule has found, because a busy machine causes them too.
 */
function isLossy(ends: readonly Link[], view: ClusterView): boolean {
  if (view.links.every(carries) && totalOf(resendsOf(ends, view)) >= limits.repeats) return true;
  if (ends.some(isRefused)) return false;
  const count = ends.reduce((sum, { jumps = 0 }) => sum + jumps, 0);
  // A link that breaks answers few pings, so one jump less suffices.
  if (breaksOf(ends, view).some(isCurrent)) return count >= jumpsMin - 1;
  return count >= jumpsMin && (isBroken(ends, view) || isSlow(ends, view));
}

function resendsOf(links: readonly Link[], view: ClusterView): readonly Observed[] {
  return historyOn(links, view).filter(({ kind, ageMs }) => kind === 'resent' && ageMs < 2 * limits.recentMs);
}

function historyOn(links: readonly Link[], { history }: ClusterView): readonly Observed[] {
  return history.filter((each) => links.some(({ from, peer }) => from === each.id && peer === each.peer));
}

function losing(place: Place, view: ClusterView): Symptom {
  const { between, links } = place;
  const found = slow(place, view);
  const events = [...resendsOf(links, view), ...breaksOf(links, view).filter(isCurrent)];
  return {
    ...found,
    isPast: found.isPast && events.every(({ ageMs }) => isOver(ageMs)),
    ageMs: found.ageMs ?? events[0]?.seriesAgeMs,
    cause: `The network between ${between} seems to lose packets.`,
    details: ` Some messages arrive much later than others, and connections can break.${describeLoad(view)}`,
    evidence: [...found.evidence, ...factsOf(events)],
  };
}

function slow({ nodes, between, links }: Place, view: ClusterView): Symptom {
  const [worst = { ms: 0 }] = links
    .flatMap(({ network }) => network ?? [])
    .sort((left, right) => right.ms - left.ms);
  const growths = links.flatMap(({ network }) => network?.growth ?? []);
  return {
    code: 'LINK_SLOW',
    severity: 'warning',
    isPast: links.every(carries) && growths.every(({ lastAgeMs }) => isOver(lastAgeMs)),
    nodes,
    ageMs: worst.growth?.ageMs,
    cause: `Messages wait for the network between ${between}: ${describeWait(worst)}.`,
    details: describeLoad(view),
    effect: 'Requests that need these links wait, and a node may fall behind.',
    evidence: links.map(({ from, peer, network = worst, flow }) => ({
      node: from,
      fact: `to ${peer} and back ${describeWait(network)}${flow ? `; receives ${formatBytes(flow.receivedBytesPerSecond)}/s, has ${formatBytes(flow.queuedBytes)} queued` : ''}`,
    })),
    next: 'Measure the latency, packet loss and bandwidth between these machines.',
  };
}

/** Returns whether both ends have just had a late ping. Random loss can take a while to repeat often enough for a finding. */
function wasDelayed(ends: readonly Link[], view: ClusterView): boolean {
  const hasSpiked = (wait: Wait | undefined) =>
    wait?.spike !== undefined && wait.spike.ageMs < limits.recentMs;
  const hasStalled = ({ signals }: Report) => hasSpiked(signals.waits.eventLoop);
  if (ends.length < 2 || !ends.every(carries) || isSlow(ends, view)) return false;
  return ends.every((end) => hasSpiked(end.network) && !reports(end, view, hasStalled));
}
