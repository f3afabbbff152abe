/** Planted bugs in flow control: windows that are never freed, and limits that block forever. */
import type { PlantedRaftBug } from './planted-bug.js';
import { inRaft } from './raft-bug.js';

/** All planted bugs in flow control. */
export const flowBugs: readonly PlantedRaftBug[] = [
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
      file: 'raft/leading.ts',
      from: 'if (state.uncommittedBytes > 0 && state.uncommittedBytes',
      to: 'if (state.uncommittedBytes >= 0 && state.uncommittedBytes',
    },
  ),
  inRaft('limit-below-entry', 'sends no entry if the next one exceeds the size limit for an append', {
    file: 'raft/log.ts',
    from: 'if (bytes + more > bytesMax && end > start) break;',
    to: 'if (bytes + more > bytesMax) break;',
  }),
];
