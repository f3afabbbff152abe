/**
 * Rules that detect symptoms: there is no leader, nothing commits, or a node lags or reports no status. The other rules
 * look for the causes of these symptoms.
 */
import { formatDuration, limits } from '../signals/quantities.js';
import { adviceFor } from './advice.js';
import { type ClusterView, carries, lagOf, type ObservedNode, type Symptom } from './cluster-view.js';
import { factsOf } from './history.js';
import { lastReportOf } from './member-rules.js';

/** Returns why no write can commit; `undefined` while writes commit. */
export function outageOf(view: ClusterView): Symptom | undefined {
  return view.leader === undefined ? noLeader(view) : writesBlocked(view, view.leader);
}

/** Returns what is wrong with a node. Used only for nodes without another finding. */
export function unexplainedFault(node: ObservedNode, view: ClusterView): Symptom | undefined {
  const { id, status, reason = 'no answer' } = node;
  const about = { severity: 'warning', nodes: [id] } as const;
  if (status === undefined)
    return {
      ...about,
      code: 'NO_STATUS',
      cause: `${view.observer} gets no status from ${id}.${lastReportOf(view.links.find(({ peer }) => peer === id)?.lastReport) || ' The cause is unknown.'}`,
      effect: `This report may be missing faults on ${id}.`,
      evidence: [{ node: view.observer, fact: reason }],
      next: `Ask again in five seconds, or run synod explain with the --endpoint of ${id}.`,
    };
  if (
    status.state !== 'running' ||
    status.stall !== undefined ||
    (view.leader !== undefined && (status.signals?.lastedMs.noLeader ?? 0) > limits.silentMs)
  )
    return {
      ...about,
      code: 'NODE_NOT_READY',
      cause:
        status.state === 'running'
          ? `${id} ${status.stall === undefined ? 'knows no leader' : 'makes no progress'}.`
          : `${id} is in the state "${status.state}".`,
      effect: 'Clients must use other nodes.',
      evidence: [{ node: id, fact: status.reason ?? status.state }],
      next: `If this persists, read the log of ${id}.`,
    };
  const lag = lagOf(view, node) ?? 0;
  const needsSnapshot = view.leading?.peers.some((peer) => peer.id === id && peer.state === 'snapshot');
  if (lag <= limits.lagEntries && needsSnapshot !== true) return undefined;
  return {
    ...about,
    code: 'NODE_BEHIND',
    cause: needsSnapshot
      ? `${id} is receiving a snapshot from the leader.`
      : `${id} has not caught up with the leader.`,
    effect: `Linearizable reads on ${id} wait, and stale reads return old values.`,
    evidence: [{ node: id, fact: `${lag} entries behind; ${String(status.replica?.explanation)}` }],
    next: 'Check that its lag decreases: synod top',
  };
}

/** Reports a leader that keeps changing. Used only if there is no other finding. */
export function frequentElections(view: ClusterView): readonly Symptom[] {
  const changes = view.history.find(({ kind, recurs }) => kind === 'leaderChanged' && recurs);
  if (changes === undefined) return [];
  const reasons = view.history.filter(({ kind }) => kind === 'campaigned' || kind === 'steppedDown');
  const timeouts = view.reports.map(({ id, signals }) => ({
    node: id,
    fact: `its election timeout is ${signals.timing.electionMs} ms`,
  }));
  const last = reasons.find(({ kind }) => kind === 'campaigned');
  return [
    {
      code: 'LEADER_CHANGES',
      severity: 'warning',
      nodes: [],
      ageMs: changes.firstAgeMs,
      cause: `The leader has changed ${changes.count} times in ${formatDuration(changes.firstAgeMs)}${last ? `; ${last.id} started the last election: ${last.detail}` : ''}.`,
      effect: 'Requests wait during each election.',
      evidence: [...factsOf(reasons), ...timeouts],
      next: `Unless somebody moves the leader on purpose, look for pauses of the leader or its links, or raise ${adviceFor(view).electionFlag}.`,
    },
  ];
}

function noLeader(view: ClusterView): Symptom {
  const { voters, quorum, reports, links, observer } = view;
  const inContact = (id: string): number =>
    voters.filter(
      (voter) =>
        voter === id || links.some((link) => link.from === id && link.peer === voter && carries(link)),
    ).length;
  const most = Math.max(0, ...reports.map(({ id }) => inContact(id)));
  const agesMs = reports.flatMap(({ signals }) => signals.lastedMs.noLeader ?? []);
  return {
    code: 'NO_LEADER',
    severity: 'critical',
    nodes: [],
    ageMs: agesMs.length === 0 ? undefined : Math.min(...agesMs),
    cause:
      most < quorum
        ? `No leader is known to ${observer}: an election needs ${quorum} of ${voters.length} ` +
          `voters, but it finds only ${most} in contact with each other.`
        : `There is no leader: ${most} of ${voters.length} voters are in contact, but none has won an election yet.`,
    effect: 'Writes and linearizable reads wait until they time out.',
    evidence: reports.map(({ id, replica, reason }) => ({
      node: id,
      fact: String(replica?.explanation ?? reason),
    })),
    next:
      most < quorum
        ? 'Bring the missing voters back. Run synod explain against them too: they may have a leader on the other side of a partition. If their disks are lost, see synod recover-quorum --help.'
        : `Ask again in five seconds. If disks or links are slower than the election timeout, raise ${adviceFor(view).electionFlag}.`,
  };
}

function writesBlocked(
  { reports, voters, quorum, leading }: ClusterView,
  leader: string,
): Symptom | undefined {
  const stuckMs = reports.find(({ id }) => id === leader)?.signals.lastedMs.commitStuck;
  const full = reports.filter(({ id, storage }) => storage?.full === true && voters.includes(id));
  const lacksSpace = voters.length - full.length < quorum;
  if (!lacksSpace && (stuckMs ?? 0) <= limits.blockedMs) return undefined;
  return {
    code: 'WRITES_BLOCKED',
    severity: 'critical',
    nodes: [],
    ageMs: stuckMs,
    cause: `${leader} leads, but fewer than ${quorum} of ${voters.length} voters ${lacksSpace ? 'have space for' : 'store'} new entries.`,
    effect: 'Writes are refused or time out. A write that timed out may still commit later.',
    evidence: (leading?.peers ?? []).map(({ id, matchIndex }) => ({
      node: leader,
      fact: `${id} has stored ${matchIndex} of ${leading?.lastIndex} entries`,
    })),
    next: 'Check the disks and links of the voters: synod top',
  };
}
