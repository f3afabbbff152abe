/**
 * Reports where requests lose time, on which node, and since when. A "part" is something that a request waits for, such
 * as the event loop or the disk. A part has "grown" (`Wait.growth`) if its waits keep being too long, or if a recent
 * wait was very long.
 */
import type { Delay, Finding, Part, Wait } from '../documents/explain-documents.js';
import { formatBytes, formatDuration, formatShare, limits } from '../signals/quantities.js';
import { costOf } from '../signals/recent-traffic.js';
import { adviceFor } from './advice.js';
import { type ClusterView, isOver, type Link, type Report, type Symptom } from './cluster-view.js';

type LocalPart = keyof typeof parts;

/**
 * Finding code, name and advice for each part within a node. The time of a part can include waits for the parts listed
 * before it. For example, a disk write may also wait for the thread pool.
 */
const parts = {
  eventLoop: ['EVENT_LOOP_SLOW', 'event loop', 'look for what occupies or pauses the process.'],
  threadPool: [
    'THREAD_POOL_SLOW',
    'thread pool',
    'look for hashing, compression, name lookups and calls to a hung file system, or restart with a higher UV_THREADPOOL_SIZE.',
  ],
  disk: ['DISK_SLOW', 'disk', 'check the device of the data directory, its limits, and what else uses it.'],
  apply: ['APPLY_SLOW', 'state machine', 'look for requests that change very much data.'],
} as const;
const nameOf = (part: Part) => (part in parts ? parts[part as LocalPart][1] : part);

/** For each reason why an event loop can be late: a description, and what to do about it. */
const delays: Readonly<Record<Delay, readonly [fact: string, next: string]>> = {
  busy: ['runs code or collects garbage', 'reduce the load, or find that code with a CPU profile.'],
  starved: ['waits for a CPU', 'move away other processes that use its CPUs, or add CPUs.'],
  throttled: ['is throttled by its CPU limit', 'raise or remove the CPU limit of the container or service.'],
  paging: ['waits for memory pages from the disk', 'add memory, and turn swapping off.'],
  stopped: [
    'used no CPU time: it was paused, or blocked in a synchronous call',
    'look for synchronous I/O, a blocked output, stop signals, and a frozen container or virtual machine.',
  ],
};

/**
 * One disk write may wait several times for the event loop, so a slow event loop can make the disk look slow. If both
 * have grown, the disk is reported only if its waits are more than this many times as long. The same factor is used to
 * compare the other parts.
 */
const turnsMax = 4;
/** CPU waits below these limits are normal on a busy machine. They are reported only if requests are slow or fail. */
const tolerated = { ms: 150, longestMs: 1_500 };
/** Minimum load that a finding mentions, in requests per second. Each 4 KiB of data counts as one more request. */
const notableCost = 200;

/** Returns findings for the parts that have clearly grown on any node, the longest wait first. */
export function grownParts(view: ClusterView, doCallersWait: boolean): readonly Symptom[] {
  const { reports } = view;
  const clear = reports.flatMap((report) => partsOf(report).map((part) => ({ report, part })));
  // If callers wait but no part has clearly grown, report the event loops that are nearly saturated or often late.
  const strained = reports.filter(
    ({ signals }) => signals.process.occupied > limits.occupied || signals.waits.eventLoop?.growth,
  );
  const grown =
    clear.length === 0 && doCallersWait
      ? strained.map((report) => ({ report, part: 'eventLoop' as const }))
      : clear;
  const sizeOf = ({ report, part }: (typeof clear)[number]) =>
    report.signals.waits[part]?.growth?.longestMs ?? 0;
  return grown
    .sort((left, right) => sizeOf(right) - sizeOf(left))
    .map(({ report, part }) => {
      const { id, signals } = report;
      const [code, name, next] = parts[part];
      const wait = signals.waits[part];
      const delay = part === 'eventLoop' && signals.process.delay ? delays[signals.process.delay] : undefined;
      const size = wait?.growth
        ? describeWait(wait)
        : `it is occupied ${formatShare(signals.process.occupied)} of the time`;
      const meanwhile = delay ? ` Meanwhile the process ${delay[0]}.` : '';
      return {
        code,
        severity: 'warning',
        isPast: isOver(wait?.growth?.lastAgeMs),
        nodes: [id],
        ageMs: wait?.growth?.ageMs,
        cause: `${id} waits for its ${name}: ${size}.`,
        details: `${meanwhile}${suspectsOf(part, report, view)}`,
        effect:
          part === 'threadPool' && signals.disk.hasThread
            ? `Snapshots, backups, logins and name lookups on ${id} wait. Its log does not.`
            : `Requests that need ${id} wait.`,
        evidence: timeFacts(view),
        next: `On ${id}, ${delay?.[1] ?? next}`,
      };
    });
}

/**
 * Returns each node's latest spike (a single long wait). If several parts have a spike at about the same time, it picks
 * the first in `order`, because the times of the later parts can include that wait.
 */
export function spikesOf({ ports, reports }: ClusterView) {
  const order = ['eventLoop', 'threadPool', 'disk', 'apply', 'quorum', 'request'] as const;
  const found = ports.flatMap(({ id, traffic }) => {
    const { signals } = reports.find((each) => each.id === id) ?? {};
    const waits = { ...signals?.waits, request: traffic.duration };
    const spikes = order
      .flatMap((part) => (waits[part]?.spike ? { id, part, ...waits[part].spike } : []))
      // Ignore waits that began before the node knew its first leader, because they are normal at startup.
      .filter(({ ageMs, ms }) => ageMs + ms < (signals?.lastedMs.started ?? Number.POSITIVE_INFINITY));
    const latestMs = Math.min(...spikes.map(({ ageMs }) => ageMs));
    return spikes.find(({ ageMs }) => ageMs < latestMs + limits.blockedMs) ?? [];
  });
  return found
    .sort((left, right) => order.indexOf(left.part) - order.indexOf(right.part))
    .map((each) => ({
      ...each,
      what: `a ${each.part === 'request' ? '' : 'wait for the '}${nameOf(each.part)} took ${formatDuration(each.ms)}`,
    }));
}

function partsOf({ signals, storage }: Report): readonly LocalPart[] {
  const { waits, process } = signals;
  const { eventLoop, threadPool, disk, apply } = waits;
  const stallMs = eventLoop?.growth?.longestMs ?? 0;
  const isTolerated =
    process.delay === 'starved' && (eventLoop?.ms ?? 0) < tolerated.ms && stallMs < tolerated.longestMs;
  const hasGrown = {
    eventLoop: stallMs > 0 && !isTolerated,
    threadPool: standsOut(threadPool, [eventLoop]),
    disk:
      storage?.full !== true && standsOut(disk, [eventLoop, signals.disk.hasThread ? undefined : threadPool]),
    // The apply time includes stalls of the event loop and can include disk waits, so rule those out first.
    apply: !threadPool?.growth && !disk?.growth && (apply?.growth?.longestMs ?? 0) > turnsMax * stallMs,
  };
  return (Object.keys(parts) as LocalPart[]).filter((part) => hasGrown[part]);
}

/**
 * Returns whether the network between two nodes is slow. If both ends have measured the link, they must agree, because
 * one end alone can mistake delays in the other process for network delay.
 */
export function isNetworkSlow(ends: readonly Link[], { reports }: ClusterView): boolean {
  const loops = reports
    .filter(({ id }) => ends.some(({ from }) => from === id))
    .map(({ signals }) => signals.waits.eventLoop);
  const isConfirmed =
    ends.length > 1 || ends.every(({ lastReport, network }) => !lastReport && network?.growth?.isSteady);
  return isConfirmed && ends.every(({ network }) => standsOut(network, loops));
}

function standsOut(wait: Wait | undefined, earlier: readonly (Wait | undefined)[]): boolean {
  if (wait?.growth === undefined) return false;
  const { isSteady, longestMs } = wait.growth;
  return earlier.every((other) => {
    if (other?.growth === undefined) return true;
    return longestMs > turnsMax * other.growth.longestMs || (isSteady && wait.ms > turnsMax * other.ms);
  });
}

/** Returns sentences that name possible causes of a slow part: the application that embeds the node, or heavy load. */
function suspectsOf(part: LocalPart, { signals }: Report, view: ClusterView): string {
  const { delay = 'busy' } = signals.process;
  const { host } = adviceFor(view);
  const isShared = part === 'threadPool' || (part === 'eventLoop' && /busy|stopped/.test(delay));
  const load = part === 'eventLoop' && delay === 'stopped' ? '' : describeLoad(view);
  return `${isShared && host ? ` The ${host} shares this ${parts[part][1]}, so its code is a suspect.` : ''}${load}`;
}

/** Returns a sentence, with a leading space, about the cluster's heaviest load; empty if that load is light. */
export function describeLoad({ ports }: ClusterView): string {
  const loads = ports.flatMap(({ id, traffic: { loads, periodMs } }) =>
    loads.map((load) => ({
      id,
      rate: (1000 * load.count) / periodMs,
      cost: (1000 * costOf(load.count, load.bytes)) / periodMs,
      ...load,
    })),
  );
  const [top] = loads.sort((left, right) => right.cost - left.cost);
  if (top === undefined || top.cost < notableCost) return '';
  const source = top.client === undefined ? '' : ` from the client ${top.client}`;
  return ` The heaviest load is ${top.kind} on ${top.id}${source}: ${Math.ceil(top.rate)} per second, up to ${formatBytes(top.largestBytes)} each.`;
}

/** Returns a text such as `typically 300 ms and up to 450 ms, against 2 ms earlier`. */
export function describeWait({ ms, growth }: Wait): string {
  if (growth === undefined) return formatDuration(ms);
  const longest = `up to ${formatDuration(growth.longestMs)}`;
  if (!growth.isSteady) return `${longest} at times`;
  const earlier =
    growth.bestMs !== undefined && growth.bestMs < ms / 2
      ? `, against ${formatDuration(growth.bestMs)} earlier`
      : '';
  return `typically ${formatDuration(ms)} and ${longest}${earlier}`;
}

/** Returns the evidence of a finding: for each node its typical waits, and the kind of its slowest request. */
export function timeFacts({ reports }: ClusterView): Finding['evidence'] {
  return reports.map(({ id, signals: { waits, peers, traffic } }) => {
    const [slowest] = [...traffic.loads].sort((left, right) => right.longestMs - left.longestMs);
    const times = [
      ...Object.entries(waits).map(([part, wait]) => [nameOf(part as Part), wait?.ms] as const),
      ...peers.map(({ peer, network }) => [`network to ${peer}`, network?.ms] as const),
      [`slowest request (${slowest?.kind})`, slowest?.longestMs] as const,
    ];
    return {
      node: id,
      fact: times
        .flatMap(([name, ms]) => (ms === undefined ? [] : `${name} ${formatDuration(ms)}`))
        .join(', '),
    };
  });
}
