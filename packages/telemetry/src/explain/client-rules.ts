/**
 * Rules that start from what the clients experience: failures, refusals and delays, and the load that they cause. They
 * need no known cause, so they also report the faults that no other rule recognizes.
 */
import type { Finding, Load } from '../documents/explain-documents.js';
import {
  formatAmount,
  formatBytes,
  formatDuration,
  formatList,
  formatShare,
  limits,
} from '../signals/quantities.js';
import { costOf } from '../signals/recent-traffic.js';
import type { ClusterView, Observed, Symptom } from './cluster-view.js';
import { factsOf } from './history.js';

/** A load, the port that served it, and the length of the measurement in seconds. */
type PortLoad = Load & { readonly id: string; readonly seconds: number };

/**
 * Refusals that a client or its configuration causes, with their meanings and remedies. The first matching pattern
 * counts. All other codes are failures of the service.
 */
const refusalKinds: readonly (readonly [pattern: RegExp, reason: string, next: string])[] = [
  [
    /^UNAUTHORIZED/,
    'their credentials are missing, wrong or expired, or lack a permission',
    'Correct the credentials of that client, or the roles of its user.',
  ],
  [
    /^TLS_FAILED/,
    'their TLS handshake fails',
    "Check that the client uses https, that each side's certificate is valid, and that the other side trusts its authority.",
  ],
  [/TOO_LARGE$/, 'their requests exceed a size limit', 'Send smaller requests, or raise the limit.'],
  [
    /^COMPACTED/,
    'they ask for revisions that have been compacted',
    'Let that client read the current state again, or keep more history.',
  ],
  [
    /^LEASE_NOT_FOUND/,
    'their leases have expired or were revoked',
    'Check that the client renews them in time, or let it use a longer time to live.',
  ],
  [/^REQUEST_TIMEOUT/, 'their requests arrive too slowly', 'Check that client and its network.'],
  [
    /^(INVALID_|MALFORMED_|DECODE_|KEY_|METHOD_|UNSUPPORTED|SEQUENCE_|RESPONSES_|PROCESS_STATE|NO_RECORDING|UNKNOWN_COMMAND)|_(REFUSED|DISABLED)$/,
    'their requests are invalid',
    'Correct that client.',
  ],
];
const overloadCodes = /^(OVERLOADED|TOO_MANY_STREAMS|CONNECTION)/;
/** Codes that a node returns as part of an ordinary start. */
const startCodes = /^(STARTING|NOT_ADMITTED|NOT_READY)/;
/** Fewer refusals or slow requests than this are not a finding: anybody mistypes a password. */
const repeatsMin = 3;
/** Load of one kind from which it counts as heavy, in small requests per second. */
const heavyCost = 500;
/** Message size and data rate from which a load counts as heavy even without strain. */
const bulky = { bytes: 2 ** 20, bytesPerSecond: 20 * 2 ** 20 };
/** Time for which requests can still fail after their cause has ended, in milliseconds. */
const aftermathMs = 3_000;

/** Returns the failures of the service in the last five minutes, newest first. */
export function failuresOf({ refusals }: ClusterView): readonly Observed[] {
  return refusals.filter(({ kind }) => !startCodes.test(kind) && refusalKindOf(kind) === undefined);
}

/** Returns a sentence about the current failures and delays of clients; `undefined` if there are none. */
export function clientImpact(view: ClusterView): string | undefined {
  const failing = failuresOf(view).filter(isCurrent);
  const slow = slowLoads(view);
  if (failing.length > 0)
    return `Requests fail on ${formatList(distinct(failing, 'id'))} with ${formatList(distinct(failing, 'kind'))}.`;
  if (slow.length === 0) return undefined;
  const longest = formatDuration(Math.max(...slow.map(({ longestMs }) => longestMs)));
  return `Requests of the kind ${formatList(distinct(slow, 'kind'))} on ${formatList(distinct(slow, 'id'))} take up to ${longest}.`;
}

/** Reports current failures or delays, unless a recent election, restart or lost connection accounts for them. */
export function unexplainedImpact(view: ClusterView): readonly Symptom[] {
  const impact = clientImpact(view);
  const failing = failuresOf(view).filter(
    ({ kind, ageMs }) => !overloadCodes.test(kind) && ageMs < limits.recentMs,
  );
  const slow = slowLoads(view);
  const eventAgeMs = view.history.find(({ kind }) =>
    /^(leaderChanged|restarted|disconnected)$/.test(kind),
  )?.ageMs;
  const wasBefore = (ageMs: number): boolean => eventAgeMs !== undefined && ageMs + aftermathMs > eventAgeMs;
  const affected = failing.length > 0 ? failing : slow;
  if (impact === undefined || affected.length === 0 || wasBefore(failing[0]?.ageMs ?? limits.recentMs))
    return [];
  return [
    {
      code: failing.length > 0 ? 'REQUESTS_FAIL' : 'REQUESTS_SLOW',
      severity: failing.length > 0 ? 'critical' : 'warning',
      nodes: distinct(affected, 'id'),
      ageMs: failing.length > 0 ? Math.max(...failing.map(({ firstAgeMs }) => firstAgeMs)) : undefined,
      cause: `${impact} The cause is unknown.`,
      effect: 'Clients get errors or wait.',
      evidence: [...factsOf(failing), ...slow.map(loadFact), ...factsOf(view.history.slice(0, 3))],
      next: 'Read the logs of these nodes, and see what writes wait for: synod explain writes',
    },
  ];
}

/** Returns one finding for each reason for which clients keep being refused. */
export function refusedClients({ refusals }: ClusterView): readonly Symptom[] {
  return refusalKinds.flatMap((kind) => {
    const current = refusals.filter((each) => refusalKindOf(each.kind) === kind && isCurrent(each));
    if (current.reduce((sum, { count }) => sum + count, 0) < repeatsMin) return [];
    const [, reason, next] = kind;
    const nodes = distinct(current, 'id');
    return {
      code: 'CLIENTS_REFUSED',
      severity: 'warning',
      nodes,
      ageMs: Math.max(...current.map(({ firstAgeMs }) => firstAgeMs)),
      cause: `Clients of ${formatList(nodes)} are refused because ${reason}${detailOf(current)}.`,
      effect: 'These requests have no effect.',
      evidence: factsOf(current),
      next,
    };
  });
}

/** Returns a finding for each node or gateway that refuses clients because of overload. */
export function overloads({ ports, refusals }: ClusterView): readonly Symptom[] {
  return ports.flatMap(({ id, traffic: { clients, requests } }) => {
    const current = refusals.filter(
      (each) => each.id === id && overloadCodes.test(each.kind) && isCurrent(each),
    );
    if (current.length === 0) return [];
    const evidence = factsOf(current);
    if (current.every(({ kind }) => kind.startsWith('CONNECTION')))
      return {
        code: 'CONNECTIONS_EXHAUSTED',
        severity: 'warning',
        nodes: [id],
        cause: `${id} has too many client connections${detailOf(current)}.`,
        effect: 'Idle connections are closed, and new ones may be refused.',
        evidence,
        next: `Look for a client that leaks connections. Otherwise raise the limit of open files on ${id}: ulimit -n`,
      };
    const top = clients.find((each) => each.requests * 2 > requests);
    const source = top && `; the client ${top.address} sends ${formatShare(top.requests / requests)} of them`;
    return {
      code: 'OVERLOADED',
      severity: 'warning',
      nodes: [id],
      cause: `${id} receives more requests than it can handle${source ?? ''}.`,
      effect: 'Requests from any client may be refused. Refused requests have no effect and can be retried.',
      evidence: [
        ...evidence,
        ...clients.map((each) => ({
          node: id,
          fact: `${each.requests} of the last ${requests} requests came from ${each.address}`,
        })),
      ],
      next: `Limit the concurrent requests of ${top?.address ?? 'the clients'}.`,
    };
  });
}

/**
 * Names the load that stands out. Much load alone is no fault, so it counts only while the cluster is strained. But a
 * stream of very large messages always delays the other clients.
 *
 * @param busy - The nodes without spare CPU time. Only there does a long duration show that a request is expensive.
 */
export function heavyLoad(
  view: ClusterView,
  isStrained: boolean,
  busy: readonly string[],
): readonly Symptom[] {
  const costPerSecond = ({ count, bytes, seconds }: PortLoad): number => costOf(count, bytes) / seconds;
  const loads = loadsOf(view).sort((left, right) => costPerSecond(right) - costPerSecond(left));
  const isExpensive = ({ id, kind, totalMs, count, seconds }: PortLoad): boolean =>
    busy.includes(id) &&
    totalMs > 500 * seconds &&
    loads.every((other) => other.id !== id || other.kind === kind || totalMs > 3 * other.totalMs) &&
    totalMs / count > 20;
  const top = loads.find((load) => costPerSecond(load) > heavyCost) ?? loads.find(isExpensive);
  if (top === undefined) return [];
  const { id, kind, client, count, bytes, largestBytes, seconds } = top;
  const isBulky = count >= repeatsMin && largestBytes > bulky.bytes && bytes / seconds > bulky.bytesPerSecond;
  if (!isStrained && (!isBulky || kind === 'Snapshot')) return [];
  const rates = `${Math.round(count / seconds)} per second with ${formatBytes(bytes / seconds)}/s, up to ${formatBytes(largestBytes)} each`;
  return [
    {
      code: 'HEAVY_LOAD',
      severity: 'warning',
      nodes: [id],
      cause: `${client === undefined ? 'Clients put' : `The client ${client} puts`} a heavy load of ${kind} on ${id}: ${rates}.`,
      effect: 'The requests of other clients wait longer.',
      evidence: [top, ...loads.filter((load) => load !== top).slice(0, 3)].map(loadFact),
      next: `Let ${client ?? 'the clients'} send fewer or smaller requests, read in pages, and share watches.`,
    },
  ];
}

/**
 * Reports a node without requests whose client port cannot be reached, although that of another node can. Such clients
 * fail without the node's knowledge.
 */
export function unreachablePorts({ nodes, observer, reports }: ClusterView): readonly Symptom[] {
  const isOthersUsed = reports.some(({ id, signals }) => id !== observer && signals.traffic.loads.length > 0);
  return nodes.flatMap(({ id, status, clientPort }) => {
    if (!isOthersUsed || status?.state !== 'running' || !/closed|unreachable/.test(clientPort?.result ?? ''))
      return [];
    return {
      code: 'CLIENT_PORT_UNREACHABLE',
      severity: 'warning',
      nodes: [id],
      cause: `${id} is running but gets no requests, and ${observer} cannot connect to its client port ${clientPort?.url}.`,
      effect: `Clients that are kept out in the same way cannot use ${id}.`,
      evidence: [
        { node: observer, fact: `a test connection ended with ${clientPort?.error ?? 'a timeout'}` },
      ],
      next: `Check the firewall of ${id} and the address on which it listens for clients.`,
    };
  });
}

/** Answers why requests were refused. */
export function describeRefusals({ refusals }: ClusterView): readonly string[] {
  const sentences = refusals.map(({ id, kind, count, ageMs, detail }) => {
    const reason = refusalKindOf(kind)?.[1];
    const facts = `${id} refused ${formatAmount(count, 'request')} with ${kind}, the last ${formatDuration(ageMs)} ago`;
    return `${facts}${reason === undefined ? '' : `, because ${reason}`}${detail && `: ${detail}`}.`;
  });
  return sentences.length === 0
    ? ['The nodes that answered have refused no request in the last five minutes.']
    : sentences;
}

function refusalKindOf(code: string): (typeof refusalKinds)[number] | undefined {
  return refusalKinds.find(([pattern]) => pattern.test(code));
}

function isCurrent({ ageMs, recurs }: Observed): boolean {
  return recurs || ageMs < limits.recentMs;
}

function detailOf([newest]: readonly Observed[]): string {
  return newest?.detail ? `: ${newest.detail}` : '';
}

function loadsOf({ ports }: ClusterView): PortLoad[] {
  return ports.flatMap(({ id, traffic }) =>
    traffic.loads.map((load) => ({ id, seconds: traffic.periodMs / 1000, ...load })),
  );
}

/** Returns the loads whose 99th percentile is slow. */
function slowLoads(view: ClusterView): readonly PortLoad[] {
  const loads = loadsOf(view).filter(({ slow, count }) => slow * 100 >= count);
  return loads.reduce((sum, { slow }) => sum + slow, 0) < repeatsMin ? [] : loads;
}

function loadFact({
  id,
  kind,
  count,
  seconds,
  totalMs,
  longestMs,
  largestBytes,
  client,
}: PortLoad): Finding['evidence'][number] {
  const times =
    longestMs === 0
      ? ''
      : `, ${formatDuration(totalMs / count)} on average and ${formatDuration(longestMs)} at most`;
  const source = client === undefined ? '' : `, mainly from ${client}`;
  return {
    node: id,
    fact: `${count} × ${kind} in ${formatDuration(1000 * seconds)}${source}: up to ${formatBytes(largestBytes)}${times}`,
  };
}

function distinct(
  items: readonly { readonly id: string; readonly kind: string }[],
  field: 'id' | 'kind',
): string[] {
  return [...new Set(items.map((item) => item[field]))].sort();
}
