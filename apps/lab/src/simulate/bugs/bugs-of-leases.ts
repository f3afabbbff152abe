/** Planted bugs in leases and leadership transfers. */
import type { PlantedRaftBug } from './planted-bug.js';
import { inRaft } from './raft-bug.js';

/** All planted bugs in leases and leadership transfers. */
export const leaseBugs: readonly PlantedRaftBug[] = [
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
    file: 'core/engine-parts/lease.ts',
    from: 'if (last?.tick !== tick) this.#sent.push({ round, tick });',
    to: 'if (last?.tick !== tick) this.#sent.push({ round, tick });\n    this.since = tick;',
  }),
  inRaft(
    'lease-without-bound',
    'has a lease for the whole election timeout, without a margin for clock drift',
    {
      file: 'core/engine-parts/lease.ts',
      from: ' - settings.lease.driftTicks',
      to: '',
    },
  ),
  inRaft('lease-ignores-pause', 'does not count the time in which its process was paused (etcd #20418)', {
    file: 'raft/raft-engine.ts',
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
    file: 'raft/state.ts',
    from: 'ticksSinceLeader: hardState.startNumber === 0 ? settings.electionTicks : 0',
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
      file: 'raft/transfer.ts',
      from: 'if (transfer.ticks < electionTicks) {',
      to: 'if (transfer.ticks > 0) {',
    },
  ),
];
