/** Planted bugs in snapshots: what they cover, what they may replace, and how they are sent. */
import type { PlantedRaftBug } from './planted-bug.js';
import { inRaft } from './raft-bug.js';

/** All planted bugs in snapshots. */
export const snapshotBugs: readonly PlantedRaftBug[] = [
  inRaft('discard-beyond-snapshot', 'discards entries that no snapshot covers (Raft §7)', {
    file: 'raft/raft-engine.ts',
    from: 'state.log.retainedAfter(meta.index, ',
    to: 'state.log.retainedAfter(state.emittedIndex, ',
  }),
  inRaft('snapshot-goes-back', 'installs an old snapshot over committed entries', {
    file: 'raft/following.ts',
    from: 'if (meta.index <= state.commitIndex) return accept(state, message, state.commitIndex);',
    to: '',
  }),
  inRaft(
    'snapshot-beside-old-log',
    'after a restart, keeps an old log that its stored snapshot should have replaced (Raft §7)',
    {
      file: 'raft/state.ts',
      from: 'if (!log.matches(snapshot)) log.reset({ index: snapshot.index, term: snapshot.term });',
      to: '',
    },
  ),
  inRaft('snapshot-not-retried', 'waits forever for a snapshot that was not delivered', {
    file: 'raft/leading.ts',
    from: "progress.sendingRequestedSnapshot = false;\n  if (progress.state !== 'snapshot') return;",
    to: "progress.sendingRequestedSnapshot = false;\n  if (progress.state !== 'snapshot' || !delivered) return;",
  }),
];
