/** Reports who belongs to the cluster and who does not: too few voters, and nodes of other clusters or epochs. */
import type { NodeId } from '@synod/core';
import { distinct, formatList, limits } from '../signals/quantities.js';
import { adviceFor } from './advice.js';
import {
  type ClusterView,
  carries,
  isCurrent,
  type Note,
  type Observed,
  type Symptom,
} from './cluster-view.js';
import { factsOf } from './history.js';

const twoClusters = 'Clients that reach both clusters see different data, and can get the same lock twice.';
const afterRecovery =
  'follow "If old nodes start again" in the guide "Backup, restore and disaster recovery"';

/** Reports that several nodes run, but one or two voters cannot make up for a lost one. At first, that is only a note. */
export function faultTolerance(view: ClusterView): Symptom | Note | undefined {
  const { members, voters, quorum, leader, reports } = view;
  const running = runningMembers(view);
  if (leader === undefined || running.length < 2) return undefined;
  const needed = voters.filter((id) => running.includes(id));
  if (needed.length !== quorum) return undefined;
  const loss = `the cluster stops if ${needed.join(' or ')} fails`;
  // The missing voters have findings of their own.
  if (voters.length > 2) return `Only ${quorum} of ${voters.length} voters work, so ${loss}.`;
  const learners = members.filter((id) => !voters.includes(id));
  const roles = `${formatList(voters)} ${voters.length === 1 ? 'is the only voter' : 'are the only voters'}`;
  const cause = `${running.length} nodes are running, but ${loss}: ${roles}.`;
  const ageMs = Math.max(0, ...reports.map(({ signals }) => signals.lastedMs.members ?? 0));
  if (ageMs < limits.firstContactMs) return cause;
  const advice = adviceFor(view);
  return {
    code: 'NO_FAULT_TOLERANCE',
    severity: 'warning',
    nodes: voters,
    ageMs,
    cause,
    effect: 'No other node takes over, because an election needs a majority of the voters.',
    evidence: members.map((id) => ({ node: id, fact: voters.includes(id) ? 'voter' : 'learner' })),
    next: [
      'A cluster needs three voters to survive the loss of one.',
      members.length < 3 && 'Add a third node.',
      learners[0] && `Promote ${formatList(learners)}: ${advice.promote(learners[0])}`,
    ]
      .filter(Boolean)
      .join(' '),
  };
}

/** Returns the nodes of another epoch that have just been met. */
export function nodesOfOtherEpochs(view: ClusterView): readonly NodeId[] {
  return distinct(otherEpochMeetings(view).flatMap(({ peer }) => peer ?? []));
}

/**
 * Reports nodes of another epoch. A later epoch is not always the wanted one: a backup may have been restored on one
 * member in order to repair it. So only a side that has a leader and outnumbers the other one advises to stop it.
 */
export function otherEpoch(view: ClusterView): Symptom | undefined {
  const met = otherEpochMeetings(view);
  const [newest] = met;
  if (newest === undefined) return undefined;
  const others = nodesOfOtherEpochs(view);
  const own = runningMembers(view).filter((id) => !others.includes(id));
  const areMembers = others.every((id) => view.members.includes(id));
  const prevails = view.leader !== undefined && (areMembers || own.length > others.length);
  const us = formatList(own);
  const them = formatList(others);
  const { replace } = adviceFor(view);
  const remedy = (ids: readonly NodeId[]) =>
    `stop ${formatList(ids)}. Then put its earlier directory back, or ${replace(ids[0] ?? 'ID')}`;
  return {
    code: 'OTHER_EPOCH',
    severity: others.some((id) => view.members.includes(id)) ? 'critical' : 'warning',
    nodes: prevails ? others : own,
    ageMs: Math.max(...met.map(({ firstAgeMs }) => firstAgeMs)),
    cause: `The data of ${them} is of another epoch than that of ${us}: ${newest.detail}.`,
    effect: `They refuse each other. ${twoClusters}`,
    evidence: factsOf(met),
    next: prevails
      ? `Keep ${us} running: this cluster has a leader. Check the addresses, and ${areMembers ? remedy(others) : `stop ${them} if it is not another cluster that you need`}. If you have given up this cluster on purpose, ${afterRecovery}.`
      : `Check the addresses, and ask ${them} for the diagnosis. If that cluster still has the data that you need, keep it running, and ${remedy(own)}. If you have given it up on purpose, ${afterRecovery}.`,
  };
}

/** Reports nodes that are not members and keep connecting, unless their epoch already says why. */
export function unknownNodes(view: ClusterView): readonly Symptom[] {
  if (otherEpochMeetings(view).length > 0) return [];
  // A member that was just added or removed is refused for a while too.
  const lasting = view.history.filter(
    ({ kind, recurs, firstAgeMs, ageMs }) =>
      kind === 'refusedNode' && recurs && firstAgeMs - ageMs > limits.firstContactMs,
  );
  return lasting.map((each) => ({
    code: 'PEER_REFUSED',
    severity: 'warning',
    nodes: [each.id],
    ageMs: each.firstAgeMs,
    cause: `${each.id} keeps meeting a node that is not a member of its cluster: ${each.detail}.`,
    effect: `That node cannot take part, or it belongs to another cluster. ${twoClusters}`,
    evidence: factsOf([each]),
    next: 'Ask that node for its diagnosis. If it was removed, it can be shut down. If its cluster has a leader, keep it running, and correct the addresses.',
  }));
}

/** The nodes that a gateway asks can be on both sides. Only the side of the leader counts, or else that of the first. */
function otherEpochMeetings({ history, leader }: ClusterView): readonly Observed[] {
  const all = history.filter((each) => each.kind === 'otherEpoch' && isCurrent(each));
  const witness = all.find(({ id }) => id === leader) ?? all[0];
  const others = all.filter(({ id }) => id === witness?.id).map(({ peer }) => peer);
  return all.filter(({ id }) => !others.includes(id));
}

function runningMembers({ members, reports, links }: ClusterView): readonly NodeId[] {
  const isHeard = (id: NodeId) => links.some((link) => link.peer === id && carries(link));
  const hasAnswered = (id: NodeId) => reports.length === 1 && reports[0]?.id === id;
  return members.filter((id) => isHeard(id) || hasAnswered(id));
}
