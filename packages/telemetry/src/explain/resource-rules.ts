/** Rules for what a running node reports about itself: state, disk, certificates, pauses and load. */
import {
  describeSpace,
  describeSync,
  formatDuration,
  isFilling,
  isSlow,
  limits,
  overloadOf,
} from '../signals/quantities.js';
import { adviceFor } from './advice.js';
import type { ClusterView, Report, Symptom } from './cluster-view.js';

/** Returns the findings about one node. */
export function nodeFaults(report: Report, view: ClusterView): readonly Symptom[] {
  const disk =
    report.storage?.full === true ? [diskFull(report)] : [diskSlow(report, view), diskFilling(report)];
  return [diverged(report, view), ...disk, ...otherProblems(report, view), stalled(report)].flatMap(
    (each) => each ?? [],
  );
}

/** Returns a finding for each node or gateway that refuses clients because of overload. */
export function overloads({ ports, reports }: ClusterView): readonly Symptom[] {
  return ports.flatMap(({ id, traffic }) => {
    const refusals = overloadOf(traffic);
    if (refusals.length === 0) return [];
    const [top] = traffic.clients.filter(({ requests }) => requests * 2 > traffic.requests);
    const source =
      top &&
      `; the client ${top.address} sends ${Math.round((100 * top.requests) / traffic.requests)} % of them`;
    return {
      code: 'OVERLOADED',
      severity: 'warning',
      nodes: [id],
      ageMs: reports.find((report) => report.id === id)?.signals.lastedMs.overloaded,
      cause: `${id} receives more requests than it can handle${source ?? ''}.`,
      effect: 'Requests from any client may be refused. Refused requests have no effect and can be retried.',
      evidence: [
        ...refusals.map(
          ({ code, count, ageMs }) => `${count} refusals with ${code}, the last ${formatDuration(ageMs)} ago`,
        ),
        ...traffic.clients.map(
          ({ address, requests }) =>
            `${requests} of the last ${traffic.requests} requests came from ${address}`,
        ),
      ].map((fact) => ({ node: id, fact })),
      next: `Limit the concurrent requests of ${top?.address ?? 'the clients'}.`,
    };
  });
}

const alarmRemedies = {
  ALARM_CORRUPT: 'Replace the member that "etcdctl alarm list" names, and run: etcdctl alarm disarm',
  ALARM_NOSPACE: 'Delete keys and compact, or raise the quota. Then run: etcdctl alarm disarm',
  FROZEN:
    'Connect the clients to etcd. If the move has failed and no client uses etcd, run: synod move --undo',
} as const;

/** Returns one finding for each active alarm of etcd, and for a frozen store. Both are replicated, so all nodes report the same. */
export function alarms({ reports }: ClusterView): readonly Symptom[] {
  const problems = reports.flatMap(({ id, problems = [] }) => problems.map((each) => ({ id, ...each })));
  return Object.entries(alarmRemedies).flatMap(([code, next]) => {
    const found = problems.find((each) => each.code === code);
    if (found === undefined) return [];
    return {
      code,
      severity: 'critical',
      nodes: [],
      cause: `On all nodes, ${found.message}.`,
      effect:
        code === 'FROZEN'
          ? 'Writes, locks and registrations fail.'
          : 'Requests fail until the alarm is cleared.',
      evidence: [{ node: found.id, fact: `its status lists ${code}` }],
      next,
    };
  });
}

function diverged(
  { id, replica, engine, addresses, signals }: Report,
  view: ClusterView,
): Symptom | undefined {
  if (replica?.diverged !== true) return undefined;
  return {
    code: 'STATE_DIVERGED',
    severity: 'critical',
    nodes: [id],
    ageMs: signals.lastedMs.diverged,
    cause: `The data of ${id} differs from that of the other nodes after the same entries.`,
    effect: `${id} refuses clients.`,
    evidence: [{ node: id, fact: String(replica.explanation) }],
    next: `Copy its data directory for a bug report. Then ${engine?.kind === 'raft' && addresses.client !== '' ? `run: synod resync --endpoint ${addresses.client}` : adviceFor(view).replace(id)}`,
  };
}

function diskFull({ id, signals }: Report): Symptom {
  return {
    code: 'DISK_FULL',
    severity: 'critical',
    nodes: [id],
    ageMs: signals.lastedMs.diskFull,
    cause: `The disk of ${id} is full.`,
    effect: `${id} stores no new values. It continues without a restart when there is space.`,
    evidence: [{ node: id, fact: `a write failed for lack of space; ${describeSpace(signals.disk)}` }],
    next: `Free up disk space on ${id}, but delete nothing in its data directory: df -h; df -i`,
  };
}

function diskSlow({ id, signals }: Report, { reports }: ClusterView): Symptom | undefined {
  if (!isSlow(signals.disk)) return undefined;
  return {
    code: 'DISK_SLOW',
    severity: 'warning',
    nodes: [id],
    ageMs: signals.lastedMs.diskSlow,
    cause: `The disk of ${id} is slow: ${describeSync(signals.disk)}, and the limit is ${limits.syncMs} ms.`,
    effect: `Writes that need ${id} wait for its disk.`,
    evidence: reports
      .filter((report) => report.id === id || report.signals.disk.syncMs !== undefined)
      .map((report) => ({ node: report.id, fact: describeSync(report.signals.disk) })),
    next: `On ${id}, run: iostat -x 1. If the disk is idle, check the CPU load.`,
  };
}

function diskFilling({ id, signals }: Report): Symptom | undefined {
  if (!isFilling(signals.disk)) return undefined;
  return {
    code: 'DISK_FILLING',
    severity: 'warning',
    nodes: [id],
    ageMs: signals.lastedMs.diskFilling,
    cause: `The disk of ${id} is almost full.`,
    effect: `When it is full, ${id} stores no new values.`,
    evidence: [{ node: id, fact: describeSpace(signals.disk) }],
    next: `Free up disk space on ${id}. To check the usage, run: df -h`,
  };
}

/** Reports each problem that the status lists, unless another rule covers that problem. */
function otherProblems({ id, problems = [] }: Report, view: ClusterView): readonly Symptom[] {
  return problems
    .filter(({ code }) => code !== 'STORAGE_FULL' && code !== 'STATE_DIVERGED' && !(code in alarmRemedies))
    .map(({ code, message }) => ({
      code,
      severity: code === 'CERTIFICATE_EXPIRED' ? 'critical' : 'warning',
      nodes: [id],
      cause: `On ${id}, ${message}.`,
      evidence: [{ node: id, fact: `its status lists ${code}` }],
      ...(code.startsWith('CERTIFICATE')
        ? {
            effect: 'Once the certificate has expired, existing connections stay open, but new ones fail.',
            next: adviceFor(view).renewCertificate(id),
          }
        : { effect: `${id} may fail if this continues.`, next: `Read the log of ${id}.` }),
    }));
}

function stalled({ id, signals: { lastStall, stalls } }: Report): Symptom | undefined {
  if (lastStall === undefined || lastStall.ageMs > limits.recentMs) return undefined;
  return {
    code: 'PROCESS_STALLED',
    severity: 'warning',
    nodes: [id],
    ageMs: lastStall.ageMs + lastStall.durationMs,
    cause: `The process of ${id} was paused or busy for ${formatDuration(lastStall.durationMs)}.`,
    effect: 'Its requests waited that long, and a leader may have been replaced.',
    evidence: [{ node: id, fact: `timers more than ${limits.stallMs} ms late since its start: ${stalls}` }],
    next: `On ${id}, look for swapping, CPU limits and steal time: vmstat 1`,
  };
}
