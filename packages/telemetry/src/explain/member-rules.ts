/**
 * Reports membership problems: too few voters, and nodes of other clusters or epochs. An epoch is one history of a
 * cluster. Founding, restoring or recovering a cluster starts a new epoch.
 */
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

/**
 * Reports a cluster that has several running nodes, but stops if one more voter fails. Returns a warning if the cluster
 * has only one or two voters. Returns only an informational `Note` if it has more voters, or if it has just started or
 * changed its members.
 */
export function faultTolerance(view: ClusterView): Symptom | Note | undefined {
  const { members, voters, quorum, leader, reports } = view;
  const running = runningMembers(view);
  if (leader === undefined || running.length < 2) return undefined;
  const needed = voters.filter((id) => running.includes(id));
  if (needed.length !== quorum) return undefined;
  const loss = `the cluster stops if ${needed.join(' or ')} fails`;
  // The cluster has three or more voters, but some are missing. Other rules report those, so a note is enough.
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

/** Returns the nodes with which a handshake has recently been refused because their epoch differs. */
export function nodesOfOtherEpochs(view: ClusterView): readonly NodeId[] {
  return distinct(otherEpochMeetings(view).flatMap(({ peer }) => peer ?? []));
}

/**
 * Reports that the observed nodes (`own`) have met nodes of another epoch (`others`), and advises which group to keep.
 * It advises keeping `own` if both conditions hold, and otherwise leaves the choice to the operator:
 *
 * - `own` has a leader.
 * - `own` is the larger group, or all `others` are members of its cluster.
 *
 * Which epoch is newer does not matter: restoring a backup on one member by mistake also creates a newer epoch.
 */
export function otherEpoch(view: ClusterView): Symptom | undefined {
  const met = otherEpochMeetings(view);
  const [newest] = met;
  if (newest === undefined) return undefined;
  const others = nodesOfOtherEpochs(view);
  const ownMembers = runningMembers(view).filter((id) => !others.includes(id));
  // The nodes that report another epoch may not be members, for example during their removal.
  const own = ownMembers.length > 0 ? ownMembers : distinct(met.map(({ id }) => id));
  const areMembers = others.every((id) => view.members.includes(id));
  const prevails = view.leader !== undefined && (areMembers || ownMembers.length > others.length);
  const us = formatList(own);
  const them = formatList(others);
  const { replace } = adviceFor(view);
  const remedy = (ids: readonly NodeId[]) =>
    `stop ${formatList(ids)}. Then put its earlier directory back, or ${replace(ids[0] ?? 'ID')}`;
  return {
    code: 'OTHER_EPOCH',
    severity: others.some((id) => view.members.includes(id)) ? 'critical' : 'warning',
    nodes: prevails ? others : own,
    ageMs: Math.max(...met.map(({ seriesAgeMs }) => seriesAgeMs)),
    cause: `The data of ${them} is of another epoch than that of ${us}: ${newest.detail}.`,
    effect: `They refuse each other. ${twoClusters}`,
    evidence: factsOf(met),
    next: prevails
      ? `Keep ${us} running: this cluster has a leader. Check the addresses, and ${areMembers ? remedy(others) : `stop ${them} if it is not another cluster that you need`}. If you have given up this cluster on purpose, ${afterRecovery}.`
      : `Check the addresses, and ask ${them} for the diagnosis. If that cluster still has the data that you need, keep it running, and ${remedy(own)}. If you have given it up on purpose, ${afterRecovery}.`,
  };
}

/** Reports non-members that keep connecting, unless `otherEpoch` already reports a conflict of epochs. */
export function unknownNodes(view: ClusterView): readonly Symptom[] {
  if (otherEpochMeetings(view).length > 0) return [];
  // Ignore short series of refusals, because a member that was just added or removed is also refused for a while.
  const lasting = view.history.filter(
    ({ kind, recurs, firstAgeMs, ageMs }) =>
      kind === 'refusedNode' && recurs && firstAgeMs - ageMs > limits.firstContactMs,
  );
  return lasting.map((each) => ({
    code: 'PEER_REFUSED',
    severity: 'warning',
    nodes: [each.id],
    ageMs: each.seriesAgeMs,
    cause: `${each.id} keeps meeting a node that is not a member of its cluster: ${each.detail}.`,
    effect: `That node cannot take part, or it belongs to another cluster. ${twoClusters}`,
    evidence: factsOf([each]),
    next: 'Ask that node for its diagnosis. If it was removed, it can be shut down. If its cluster has a leader, keep it running, and correct the addresses.',
  }));
}

/**
 * Returns the recent contacts with nodes of another epoch. `history` can contain reports from both groups of nodes,
 * each naming the other group as foreign. Only the reports from the group of `witness` are kept. That node is the
 * leader if it has reported such a contact, and otherwise the node with the newest report.
 */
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
