/**
 * Rules that explain why a node does not take part at all. The cause can be its process, its identity, its certificate
 * or its options.
 */
import { limits } from '../signals/quantities.js';
import { adviceFor, lostDiskExitCode } from './advice.js';
import {
  type ClusterView,
  type Link,
  type ObservedNode,
  type Symptom,
  silenceOf,
  works,
} from './cluster-view.js';
import { linkFacts } from './link-rules.js';

/** A node with its outgoing and incoming links. */
interface Member extends ObservedNode {
  readonly incoming: readonly Link[];
  readonly links: readonly Link[];
}

type Cause = Pick<Symptom, 'code' | 'cause' | 'next'> & Partial<Symptom>;

/** Returns at most one finding for each node that has no working link. */
export function absentMembers(view: ClusterView): readonly Symptom[] {
  return view.nodes.flatMap((node) => {
    const links = view.links.filter(({ from, peer }) => from === node.id || peer === node.id);
    if (links.some(works) || (links.length === 0 && node.status !== undefined)) return [];
    const member = { ...node, links, incoming: links.filter(({ peer }) => peer === node.id) };
    const cause =
      lostData(member, view) ??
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

function stopped({ id, status, incoming, process, reason }: Member, view: ClusterView): Cause | undefined {
  const isClosed =
    view.reports.length === 0
      ? reason?.includes('ECONNREFUSED')
      : incoming.some(({ probe }) => probe?.result === 'closed');
  if (status !== undefined || !(process === undefined ? isClosed : process.state === 'stopped'))
    return undefined;
  return {
    code: 'NODE_DOWN',
    cause: `${id} is not running: no process listens at its address.`,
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
    cause: `The options of ${id} do not match those of ${[...others].join(' and ')}: ${refusal.reason}.`,
    next: `Restart ${id} with ${flagsByRefusal[refusal.code] ?? memberFlags}.`,
  };
}

function silent({ id, status, incoming, process }: Member): Cause | undefined {
  const results = new Set(incoming.flatMap(({ probe }) => probe?.result ?? []));
  if (status !== undefined || results.has('responds')) return undefined;
  if (results.has('silent'))
    return {
      code: 'PROCESS_PAUSED',
      cause: `The process of ${id} is paused or blocked: its machine accepts connections, but the process does not respond.`,
      next:
        `On its machine, run: ps -o stat,wchan,%cpu -p ${process?.pid ?? 'PID'}. If STAT shows T, ` +
        'resume the process with kill -CONT. If STAT shows D, the process is waiting for disk or swap.',
    };
  if (!results.has('unreachable')) return undefined;
  return {
    code: 'NODE_UNREACHABLE',
    cause: `${id} cannot be reached from ${incoming.map(({ from }) => from).join(' and ')}: either its machine or the network is down.`,
    next: `Check that the machine of ${id} is up, and run synod explain there.`,
  };
}
