/**
 * Rules that explain why a node does not take part at all. The cause can be its process, its identity, its certificate
 * or its options.
 */
import { formatDuration, formatList, limits } from '../signals/quantities.js';
import { adviceFor, lostDiskExitCode } from './advice.js';
import {
  type ClusterView,
  carries,
  type Link,
  type ObservedNode,
  type Symptom,
  silenceOf,
  works,
} from './cluster-view.js';
import { factsOf } from './history.js';
import { isDnsError, isolation, linkFacts } from './link-rules.js';

/** A node with its outgoing and incoming links. */
interface Member extends ObservedNode {
  readonly incoming: readonly Link[];
  readonly links: readonly Link[];
}

type Cause = Pick<Symptom, 'code' | 'cause' | 'next'> & Partial<Symptom>;

/** Reports that the node that runs the diagnosis was removed. Other rules would blame the members for not connecting to it. */
export function removalOf({ reports, observer }: ClusterView): Symptom | undefined {
  const own = reports.find(({ id }) => id === observer);
  if (own?.removed !== true) return undefined;
  return {
    code: 'NODE_REMOVED',
    severity: 'critical',
    nodes: [observer],
    cause: `${observer} was removed from the cluster.`,
    effect: 'It serves no clients, and cannot tell the state of the cluster.',
    evidence: [{ node: observer, fact: own.reason ?? own.state }],
    next: `Stop ${observer}, or add it again. Run synod explain against a member.`,
  };
}

/** Returns at most one finding for each node that has no working link. */
export function absentMembers(view: ClusterView): readonly Symptom[] {
  const own = view.links.filter(({ from }) => from === view.observer);
  // A node that reaches nobody cannot tell whether the others have failed, but it is more likely to be cut off.
  const isCutOff = ({ peer, probe }: Link): boolean =>
    /unreachable|silent/.test(probe?.result ?? '') && !view.reports.some(({ id }) => id === peer);
  if (own.length > 1 && own.every(isCutOff)) return [isolation(view.observer, own)];
  return view.nodes.flatMap((node) => {
    const links = view.links.filter(({ from, peer }) => from === node.id || peer === node.id);
    if (links.some(carries) || (links.length === 0 && node.status !== undefined)) return [];
    const member = { ...node, links, incoming: links.filter(({ peer }) => peer === node.id) };
    const cause =
      lostData(member, view) ??
      blockedPort(member) ??
      stopped(member, view) ??
      expired(member, view) ??
      misconfigured(member, view) ??
      silent(member);
    if (cause === undefined) return [];
    const ofObserver = node.process?.exit?.message ?? (node.status === undefined ? node.reason : undefined);
    return {
      severity: 'critical',
      nodes: [node.id],
      ageMs: silenceOf(member.incoming) ?? silenceOf(links),
      effect: `${node.id} neither votes nor stores entries.`,
      evidence: [
        ...linkFacts(links),
        ...(ofObserver === undefined ? [] : [{ node: view.observer, fact: ofObserver }]),
      ],
      ...cause,
    };
  });
}

/** Returns a finding for each node that keeps restarting. */
export function restartingMembers({ nodes, history, links }: ClusterView): readonly Symptom[] {
  return nodes.flatMap(({ id, status }) => {
    const events = history.filter(({ peer }) => peer === id);
    const restarts = events.find(({ kind }) => kind === 'restarted');
    // The peers lose their connections one more time than they see a restart.
    if (restarts === undefined || restarts.count < 2 || !events.some(({ recurs }) => recurs)) return [];
    const report =
      (status ? undefined : links.find(({ peer }) => peer === id)?.lastReport) ?? restarts.detail;
    return {
      code: 'NODE_RESTARTS',
      severity: 'critical',
      nodes: [id],
      ageMs: Math.max(...events.map(({ firstAgeMs }) => firstAgeMs)),
      cause: `${id} keeps ending and starting again: ${restarts.count} restarts in ${formatDuration(restarts.firstAgeMs)}.${lastReportOf(report)}`,
      effect: `Clients of ${id} lose their connections, and it often neither votes nor stores entries.`,
      evidence: factsOf(events),
      next: `Read the log and the exit code of ${id}. If it reported no error, look for a liveness probe or an out-of-memory kill: dmesg`,
    };
  });
}

/** Reports a node that expects heartbeats more often than another node sends them. */
export function timingFaults(view: ClusterView): readonly Symptom[] {
  const timings = view.reports.map(({ id, signals }) => ({ id, ...signals.timing }));
  const [hasty] = [...timings].sort((left, right) => left.electionMs - right.electionMs);
  const slow = timings.find(({ heartbeatMs }) => 2 * heartbeatMs > (hasty?.electionMs ?? 0));
  if (hasty === undefined || slow === undefined) return [];
  return [
    {
      code: 'TIMING_MISMATCH',
      severity: 'warning',
      nodes: [hasty.id, slow.id],
      cause: `The election timeout of ${hasty.id} is ${hasty.electionMs} ms, but the heartbeat interval of ${slow.id} is ${slow.heartbeatMs} ms.`,
      effect: `While ${slow.id} leads, ${hasty.id} keeps starting elections.`,
      evidence: timings.map(({ id, heartbeatMs, electionMs }) => ({
        node: id,
        fact: `heartbeat interval ${heartbeatMs} ms, election timeout ${electionMs} ms`,
      })),
      next: `Give all nodes the same heartbeat interval and ${adviceFor(view).electionFlag}.`,
    },
  ];
}

/** Reports a node to which others keep connecting that are not its members. It may be in the wrong cluster itself. */
export function unknownPeers({ history }: ClusterView): readonly Symptom[] {
  return history
    .filter(({ kind, recurs }) => kind === 'refusedNode' && recurs)
    .map((refusals) => ({
      code: 'UNKNOWN_PEER',
      severity: 'warning',
      nodes: [refusals.id],
      ageMs: refusals.firstAgeMs,
      cause: `Nodes that are not members of its cluster keep connecting to ${refusals.id}: ${refusals.detail}.`,
      effect: `If ${refusals.id} was meant to be in their cluster, its clients see other data than theirs.`,
      evidence: factsOf([refusals]),
      next: `Compare the members that ${refusals.id} and these nodes list, and stop nodes that were removed.`,
    }));
}

/** Reports each node that meets nodes of another epoch. Neither side can tell which epoch the operator wants. */
export function otherEpochs({ history }: ClusterView): readonly Symptom[] {
  return history
    .filter(({ kind, ageMs }) => kind === 'otherEpoch' && ageMs < limits.recentMs)
    .map((meetings) => ({
      code: 'OTHER_EPOCH',
      severity: 'warning',
      nodes: [meetings.id],
      ageMs: meetings.firstAgeMs,
      cause: `${meetings.id} and a node of another epoch refuse each other: ${meetings.detail.split(': ')[0]}.`,
      effect:
        'They are two clusters with different data. Clients that reach both can get the same lock twice.',
      evidence: factsOf([meetings]),
      next: 'After a restore or recovery, stop the nodes of the older epoch. If both clusters are wanted, correct the addresses.',
    }));
}

function lostData({ id, links, process }: Member, view: ClusterView): Cause | undefined {
  const isRefused = links.some(
    ({ from, refusal }) =>
      refusal?.code === 'INCARNATION_LOST' && refusal.by === (from === id ? 'peer' : 'us'),
  );
  if (!isRefused && process?.exit?.code !== lostDiskExitCode) return undefined;
  return {
    code: 'DATA_LOST',
    cause: `${id} was started with an empty or different data directory. Its peers refuse it, because it no longer knows how it voted.`,
    next: `Start ${id} with its old directory. If that is gone, ${adviceFor(view).replace(id)}`,
  };
}

/** Reports a node that is evidently running, although its peer port cannot be reached. */
function blockedPort({ id, status, incoming, clientPort }: Member): Cause | undefined {
  const [link] = incoming;
  const isBlocked = incoming.every(({ probe }) => probe !== undefined && probe.result !== 'responds');
  if (status !== undefined || clientPort?.result !== 'responds' || link === undefined || !isBlocked)
    return undefined;
  // A node opens its client port first, and its peer port after it has read its log.
  const state = link.probe?.result === 'closed' ? 'still starting or cut off' : 'cut off';
  return {
    code: 'NODE_ISOLATED',
    cause: `${id} is running, but ${state} from the other nodes: its client port answers, and its peer address ${link.address} does not.`,
    next: `Check the firewall and the routes for ${link.address}, and that ${id} listens there.`,
  };
}

function stopped({ id, status, incoming, process, reason }: Member, view: ClusterView): Cause | undefined {
  const isClosed =
    view.reports.length === 0
      ? reason?.includes('ECONNREFUSED')
      : incoming.some(({ probe }) => probe?.result === 'closed');
  if (status !== undefined || !(process === undefined ? isClosed : process.state === 'stopped'))
    return undefined;
  const [link] = incoming;
  // Only the owner of the process knows for certain that it has ended.
  const doubt =
    link && process === undefined ? `, or not at ${link.address}: connections are refused there` : '';
  return {
    code: 'NODE_DOWN',
    cause: `${id} is not running${doubt}.${lastReportOf(link?.lastReport)}`,
    next: `Read the last log messages of ${id}, then restart the node. If it is running, check its address and the firewall.`,
  };
}

function expired({ id, status, incoming }: Member, view: ClusterView): Cause | undefined {
  const own = status?.certificates.filter(({ use }) => use.endsWith('between nodes')) ?? [];
  const seen = incoming.flatMap(({ probe }) => probe?.certificateExpiresAtMs ?? []);
  const expiresAtMs = Math.min(...own.map((certificate) => certificate.expiresAtMs), ...seen);
  if (expiresAtMs > view.timeMs) return undefined;
  return {
    code: 'CERTIFICATE_EXPIRED',
    cause: `A certificate that ${id} uses for connections between nodes expired at ${new Date(expiresAtMs).toISOString()}.`,
    next: adviceFor(view).renewCertificate(id),
  };
}

/**
 * Decides which side of a refused handshake is misconfigured. Reports this node if its handshakes with several peers
 * were refused. A refusal between just two nodes could be the fault of either. In that case, this node is reported if
 * the peer has a working link to a third node.
 */
function misconfigured({ id, links }: Member, view: ClusterView): Cause | undefined {
  const refused = links.filter(
    ({ refusal, probe }) =>
      refusal !== undefined &&
      refusal.code !== 'INCARNATION_LOST' &&
      refusal.code !== 'WRONG_EPOCH' &&
      refusal.ageMs < limits.recentMs &&
      probe === undefined,
  );
  const others = new Set(refused.map(({ from, peer }) => (from === id ? peer : from)));
  const isOutvoted = others.size > 1 || view.links.some((link) => others.has(link.from) && works(link));
  const refusal = refused[0]?.refusal;
  if (refusal === undefined || !isOutvoted) return undefined;
  const { flagsByRefusal, memberFlags } = adviceFor(view);
  return {
    code: 'WRONG_CONFIGURATION',
    cause: `The options of ${id} do not match those of ${formatList([...others])}: ${refusal.reason}.`,
    next: `Restart ${id} with ${flagsByRefusal[refusal.code] ?? memberFlags}.`,
  };
}

function silent({ id, status, incoming, process }: Member): Cause | undefined {
  const results = new Set(incoming.flatMap(({ probe }) => probe?.result ?? []));
  if (status !== undefined || results.has('responds')) return undefined;
  if (results.has('silent'))
    return {
      code: 'PROCESS_PAUSED',
      cause: `The process of ${id} is paused, blocked or without CPU time, as far as its peers can tell: its address accepts connections, but nothing responds.${lastReportOf(incoming[0]?.lastReport)}`,
      next:
        `On its machine, run: ps -o stat,wchan,%cpu -p ${process?.pid ?? 'PID'}. If STAT shows T, ` +
        'resume the process with kill -CONT. If STAT shows D, the process is waiting for disk or swap. Otherwise check the proxies on the way.',
    };
  const lost = incoming.find(({ probe }) => probe?.result === 'unreachable');
  if (lost === undefined) return undefined;
  const error = lost.probe?.error ?? 'a timeout';
  const isName = isDnsError(error);
  const reason = isName
    ? `the name in ${lost.address} does not resolve`
    : 'either its machine or the network is down';
  return {
    code: 'NODE_UNREACHABLE',
    cause: `${id} cannot be reached from ${formatList(incoming.map(({ from }) => from))}: ${reason} (${error}).`,
    next: isName
      ? `Check the name, and the DNS on ${lost.from}.`
      : `Check that the machine of ${id} is up, and run synod explain there.`,
  };
}

/** Returns a sentence with the problem that a node reported to its peers, or an empty text. */
export function lastReportOf(report: string | undefined): string {
  return report ? ` Its last report: ${report}.` : '';
}
