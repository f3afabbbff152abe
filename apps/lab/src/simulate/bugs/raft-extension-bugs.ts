/** Planted bugs in the extensions of Raft: membership changes, leases, leadership transfers and flow control. */
import { inRaft, type PlantedBug } from './planted-bug.js';

/** Planted bugs in membership changes: whose votes count, when a change takes effect, and which nodes are informed. */
export const memberBugs: readonly PlantedBug[] = [
  inRaft('founders-not-checked', 'restarts with other founding members than those of its saved state', {
    file: 'raft/state.ts',
    from: 'if (hasTakenPart(recovered, hardState.term))',
    to: 'if (false)',
  }),
  inRaft('joint-by-new-voters', 'counts only the new voters during a membership change (Raft §6)', {
    file: 'core/engine/quorum.ts',
    from: '[incoming, membership.outgoingVoters];',
    to: '[incoming];',
  }),
  inRaft('joint-by-old-voters', 'counts only the old voters during a membership change (Raft §6)', {
    file: 'core/engine/quorum.ts',
    from: '[incoming, membership.outgoingVoters];',
    to: '[membership.outgoingVoters];',
  }),
  inRaft(
    'joint-by-all',
    'requires one majority of all voters instead of separate majorities of the old and the new voters (Raft §6)',
    {
      file: 'core/engine/quorum.ts',
      from: '[incoming, membership.outgoingVoters];',
      to: '[[...new Set([...incoming, ...membership.outgoingVoters])]];',
    },
  ),
  inRaft('learner-counted', 'counts learners as voters (dissertation §4.2.1)', {
    file: 'core/engine/quorum.ts',
    from: 'const incoming = votersOf(membership);',
    to: 'const incoming = membership.members.map(({ id }) => id);',
  }),
  inRaft('learner-ahead', 'sends entries to learners before it has committed an entry of its term', {
    file: 'raft/leading.ts',
    from: 'if (mayReplicateTo(state, progress)) ',
    to: '',
  }),
  inRaft(
    'members-at-commit',
    'uses new members once they are committed, not once they are in the log (Raft §6)',
    {
      file: 'raft/state.ts',
      from: 'const { index, membership } = state.memberships.latest;\n  state.membership = membership;',
      to: 'const { index } = state.memberships.latest;\n  const membership = state.memberships.at(state.commitIndex) ?? state.memberships.latest.membership;\n  state.membership = membership;',
    },
  ),
  inRaft(
    'change-before-commit',
    'changes members before an entry of its term is committed (Ongaro, raft-dev 2015; also in etcd, TiKV and hashicorp/raft)',
    {
      file: 'raft/reconfiguration.ts',
      from: 'if (state.log.termAt(state.commitIndex) !== state.term) {',
      to: 'if (state.term < 0) {',
    },
  ),
  inRaft(
    'overlapping-changes',
    'begins a membership change before the previous one is committed (dissertation §4.1)',
    {
      file: 'raft/reconfiguration.ts',
      from: 'state.membership.outgoingVoters.length > 0 || index > state.commitIndex) {',
      to: 'state.membership.outgoingVoters.length > 0 && index < 0) {',
    },
  ),
  inRaft('joint-skipped', 'changes several voters in one step (Raft §6, figure 10)', {
    file: 'raft/reconfiguration.ts',
    from: 'if (sameVoters(outgoingVoters, votersOf(target))) {',
    to: 'if (outgoingVoters.length > 0) {',
  }),
  inRaft('joint-left-early', 'ends joint consensus before its entry is committed (Raft §6)', {
    file: 'raft/reconfiguration.ts',
    from: '  if (state.memberships.latest.index > state.commitIndex) return;\n',
    to: '  if (state.memberships.latest.index > state.commitIndex && state.membership.outgoingVoters.length === 0) return;\n',
  }),
  inRaft('joint-never-ends', 'does not complete the membership change of the previous leader', {
    file: 'raft/reconfiguration.ts',
    from: 'if (state.membership.outgoingVoters.length > 0) {\n    if (state.log',
    to: 'if (state.membership.outgoingVoters.length > 0) {\n    if (state.changeProposal === undefined) return;\n    if (state.log',
  }),
  inRaft('ordinal-reused', 'gives a new member the ordinal of another one', {
    file: 'engine-parts/memberships.ts',
    from: 'if (known === undefined || (known.id === id && known.ordinal === ordinal)) continue;',
    to: 'continue;',
  }),
  inRaft(
    'removed-leader-counts',
    'counts the leader towards the majority of a configuration that excludes it (dissertation §4.2.2)',
    {
      file: 'raft/state.ts',
      from: 'state.quorum = new MajorityQuorum(membership);',
      to: `const { members } = membership;
  const itself = { id: state.id, ordinal: 1023, role: 'voter' } as const;
  const counts = state.role !== 'leader' || members.some(({ id }) => id === state.id);
  state.quorum = new MajorityQuorum(counts ? membership : { ...membership, members: [...members, itself] });`,
    },
  ),
  inRaft('members-forgotten', 'uses the initial members after a restart (Raft §6)', {
    file: 'raft/state.ts',
    from: "if (entry?.kind === 'membership') memberships.append(entry);",
    to: '',
  }),
  inRaft(
    'members-not-rolled-back',
    'keeps using a membership whose entry was truncated from its log (Raft §6)',
    {
      file: 'raft/following.ts',
      from: 'if (state.memberships.truncate(from))\n    applyLatestMembership(',
      to: 'if (state.memberships.truncate(from) && from < 0)\n    applyLatestMembership(',
    },
  ),
  inRaft('snapshot-without-members', 'keeps its members when a snapshot replaces its log (Raft §7)', {
    file: 'raft/following.ts',
    from: 'state.memberships.reset({ index: meta.index, membership: meta.membership });',
    to: 'state.memberships.reset({ index: meta.index, membership: state.membership });',
  }),
  inRaft(
    'snapshot-of-latest-members',
    'stores the latest members in a snapshot instead of the members at the snapshot index (openraft #1808)',
    {
      file: 'engine-parts/engine-status.ts',
      from: 'state.memberships.at(state.appliedIndex) ?? state.membership',
      to: 'state.membership',
    },
  ),
  inRaft(
    'change-unanswered',
    'does not report the result of a membership change if the leadership ends first',
    {
      file: 'raft/state.ts',
      from: 'state.changeProposal = undefined;\n  state.outbox.refuse({',
      to: 'state.changeProposal = undefined;\n  if (proposal < 0) state.outbox.refuse({',
    },
  ),
  inRaft(
    'non-members-ignored',
    'ignores non-members, so that a lagging node never learns of new members (Raft §6)',
    {
      file: 'raft/raft-engine.ts',
      from: 'default:\n      return true;\n  }\n}\n\nfunction receiveVoteRequest',
      to: 'default:\n      return state.peers.includes(message.from);\n  }\n}\n\nfunction receiveVoteRequest',
    },
  ),
];

/** All planted bugs in leases and leadership transfers. */
export const leaseBugs: readonly PlantedBug[] = [
  inRaft(
    'lease-from-answer',
    'measures a lease from when heartbeats were answered instead of when they were sent (dissertation §6.4.1)',
    {
      file: 'raft/reads.ts',
      from: 'state.lease?.confirmed(answered);',
      to: `const before = state.lease?.since;
  state.lease?.confirmed(answered);
  if (state.lease !== undefined && state.lease.since !== before) state.lease.since = state.ticks;`,
    },
  ),
  inRaft('lease-without-quorum', 'renews a lease when it sends heartbeats, even without responses', {
    file: 'engine-parts/lease.ts',
    from: 'if (last?.tick !== tick) this.#sent.push({ round, tick });',
    to: 'if (last?.tick !== tick) this.#sent.push({ round, tick });\n    this.since = tick;',
  }),
  inRaft(
    'lease-without-bound',
    'has a lease for the whole election timeout, without a margin for clock drift',
    {
      file: 'engine-parts/lease.ts',
      from: ' - settings.lease.driftTicks',
      to: '',
    },
  ),
  inRaft('lease-ignores-pause', 'does not count the time in which its process was paused (etcd #20418)', {
    file: 'engine-parts/engine-state.ts',
    from: 'state.ticks += 1 + missed;',
    to: 'state.ticks += 1;',
  }),
  inRaft(
    'lease-kept-in-transfer',
    'keeps its lease after it requested another node to campaign (dissertation §6.4.1)',
    {
      file: 'raft/transfer.ts',
      from: 'if (state.lease !== undefined) state.lease.ended = true;',
      to: '',
    },
  ),
  inRaft('lease-forgotten-by-voter', 'votes directly after a restart, although its leader may hold a lease', {
    file: 'engine-parts/engine-state.ts',
    from: 'ticksSinceLeader: lastStart === 0 ? settings.electionTicks : 0',
    to: 'ticksSinceLeader: settings.electionTicks',
  }),
  inRaft('lease-before-noop', 'serves lease reads before an entry of its term is committed (Raft §8)', {
    file: 'raft/reads.ts',
    from: '    state.log.termAt(state.commitIndex) === state.term &&\n',
    to: '',
  }),
  inRaft(
    'transfer-ignores-log',
    'votes for the target of a leadership transfer without comparing logs (Raft §5.4.1)',
    {
      file: 'raft/election.ts',
      from: 'if (upToDate) return undefined;',
      to: 'if (upToDate || message.transfer === true) return undefined;',
    },
  ),
  inRaft(
    'transfer-never-ends',
    'refuses commands forever when the target of a leadership transfer is down (dissertation §3.10)',
    {
      file: 'engine-parts/transfer.ts',
      from: 'if (transfer.ticks < electionTicks) {',
      to: 'if (transfer.ticks > 0) {',
    },
  ),
];

/** Planted bugs in flow control: windows that are never freed, and limits that block forever. */
export const flowBugs: readonly PlantedBug[] = [
  inRaft('window-never-freed', 'counts answered appends as in flight', {
    file: 'raft/progress.ts',
    from: 'while (this.#inFlight.length > 0 && this.#inFlight.first(0) <= index) {',
    to: 'while (this.#inFlight.length > 0 && this.#inFlight.first(0) < 0) {',
  }),
  inRaft('window-bytes-leak', 'counts the bytes of answered appends as in flight', {
    file: 'raft/progress.ts',
    from: 'this.#inFlightBytes -= this.#inFlight.second(0);',
    to: '',
  }),
  inRaft('window-not-reset', 'counts lost appends as in flight after the follower was unreachable', {
    file: 'raft/progress.ts',
    from: '    this.#inFlight.clear();\n    this.#inFlightBytes = 0;\n',
    to: '',
  }),
  inRaft('uncommitted-bytes-leak', 'never subtracts committed commands from the uncommitted bytes', {
    file: 'raft/commitment.ts',
    from: 'state.uncommittedBytes -= entryBytes(state.log.entryAt(at));',
    to: '',
  }),
  inRaft(
    'uncommitted-bytes-inherited',
    'does not reset its count of uncommitted bytes when it becomes leader again',
    {
      file: 'raft/state.ts',
      from: '  state.uncommittedBytes = 0;\n',
      to: '',
    },
  ),
  inRaft(
    'limit-below-command',
    'never accepts a command that by itself exceeds the limit of uncommitted bytes',
    {
      file: 'engine-parts/requests.ts',
      from: 'uncommittedBytes === 0 || ',
      to: '',
    },
  ),
  inRaft('limit-below-entry', 'sends no entry if the next one exceeds the size limit for an append', {
    file: 'raft/log.ts',
    from: 'if (bytes + more > bytesMax && end > start) break;',
    to: 'if (bytes + more > bytesMax) break;',
  }),
];
