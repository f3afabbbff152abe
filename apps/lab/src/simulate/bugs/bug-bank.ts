/**
 * Planted bugs for Raft: known mistakes from the papers, their errata, published issue threads and Jepsen reports. Each
 * is one small change to the production source code. Fault injection runs must find every one of them; otherwise a run
 * without findings would prove nothing.
 */

import type { RegisterMachine } from '@synod/testing/simulation';
import type { RunOptions } from '../simulation.js';
import { bugsIn, inRaft, type PlantedBug, type SourceChange } from './planted-bug.js';
import { flowBugs, leaseBugs, memberBugs } from './raft-extension-bugs.js';

const inRegisters = bugsIn<{ RegisterMachine: typeof RegisterMachine }>(
  '@synod/testing',
  'simulation/register-workload.ts',
  (changed) => ({ createRegisters: () => new changed.RegisterMachine() }),
);

function inMachine(name: string, about: string, change: Omit<SourceChange, 'file'>): PlantedBug {
  return inRegisters(name, about, { file: 'testing/simulation/register-workload.ts', ...change });
}

const applyHead = 'apply(_index: number, command: Uint8Array): RegisterAnswer {';

/** Planted bugs in snapshots: what they cover, what they may replace, and how they are sent. */
const snapshotBugs: readonly PlantedBug[] = [
  inRaft('discard-beyond-snapshot', 'discards entries that no snapshot covers (Raft §7)', {
    file: 'engine-parts/engine-state.ts',
    from: 'retainedAfter(log, meta.index, ',
    to: 'retainedAfter(log, state.emittedIndex, ',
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

/** Planted bugs in client sessions, which ensure that a repeated command is applied only once. */
const sessionBugs: readonly PlantedBug[] = [
  inMachine(
    'session-of-another',
    'detects duplicate commands by sequence number alone, ignoring the client id',
    {
      from: 'const session = this.#sessions.get(client);',
      to: 'const session = [...this.#sessions.values()].find((other) => other.sequence === sequence) ?? this.#sessions.get(client);',
    },
  ),
  inMachine('retry-evaluated-again', 'evaluates a repeated compare-and-set again', {
    from: 'if (session?.sequence === sequence) return session.answer;',
    to: "if (session?.sequence === sequence) return request.type === 'compareAndSet' ? this.get(request.key) === request.expected : session.answer;",
  }),
  inMachine(
    'sessions-expire-early',
    'expires sessions of clients that are still retrying their commands (dissertation §6.3)',
    { from: applyHead, to: `${applyHead} if (_index % 16 === 0) this.#sessions.clear();` },
  ),
];

/** Run options for the bugs that need a rare combination of faults. Default runs do not find them within a minute. */
const focusedRuns: Readonly<Record<string, Partial<RunOptions>>> = {
  'learner-ahead': { shortLeaders: true },
  'stale-accept': {
    nodes: 5,
    ticks: 400,
    faults: ['triggered', 'echo', 'partition', 'isolate', 'transfer', 'delay', 'slowDisk'],
  },
  'transfer-never-ends': { nodes: 3, ticks: 600, faults: ['transfer', 'wipe', 'isolate', 'cut'] },
  'lease-forgotten-by-voter': { ticks: 300, faults: ['crash', 'isolate', 'campaign', 'triggered'] },
  'lease-from-answer': { nodes: 3, ticks: 600, faults: ['clog', 'triggered', 'pause', 'cut', 'campaign'] },
  'window-not-reset': { nodes: 3, ticks: 150, faults: ['triggered', 'loss'] },
};

/** All planted bugs for Raft. */
export const bugBank: readonly PlantedBug[] = [
  inRaft(
    'commit-old-term',
    'commits entries of earlier terms by counting replicas (Raft figure 8; liferaft)',
    {
      file: 'raft/commitment.ts',
      from: 'replicated > state.commitIndex && state.log.termAt(replicated) === state.term',
      to: 'replicated > state.commitIndex',
    },
  ),
  inRaft(
    'vote-before-save',
    'sends its vote before the vote is durable (hashicorp/raft persistVote; camunda #5356)',
    {
      file: 'raft/election.ts',
      from: 'state.outbox.sendWhenSaved(vote);',
      to: 'state.outbox.send(vote);',
    },
  ),
  inRaft('candidacy-before-save', 'requests votes in a term that is not durable', {
    file: 'raft/election.ts',
    from: 'else state.outbox.sendWhenSaved(request);',
    to: 'else state.outbox.send(request);',
  }),
  inRaft('vote-forgotten', 'forgets its vote at a restart and votes twice (Raft figure 2)', {
    file: 'raft/state.ts',
    from: 'votedFor: hardState.term === term ? hardState.votedFor : undefined',
    to: 'votedFor: undefined',
  }),
  inRaft('term-forgotten', 'takes its term from the log at a restart', {
    file: 'raft/state.ts',
    from: 'knownTerm = Math.max(hardState.term, log.lastTerm)',
    to: 'knownTerm = log.lastTerm',
  }),
  inRaft('two-votes', 'votes for every candidate in a term', {
    file: 'raft/election.ts',
    from: 'state.votedFor !== undefined && state.votedFor !== message.from',
    to: 'state.votedFor === ""',
  }),
  inRaft('any-log-wins', 'votes without comparing logs (Raft §5.4.1)', {
    file: 'raft/election.ts',
    from: 'if (upToDate) return undefined;',
    to: 'if (upToDate || true) return undefined;',
  }),
  inRaft('longer-log-wins', 'compares the lengths of logs instead of their last terms (Raft §5.4.1)', {
    file: 'raft/election.ts',
    from: 'message.lastLogTerm > lastTerm || (message.lastLogTerm === lastTerm && message.lastLogIndex >= lastIndex)',
    to: 'message.lastLogIndex >= lastIndex',
  }),
  inRaft('accept-before-save', 'acknowledges entries before they are durable (Raft figure 2)', {
    file: 'raft/following.ts',
    from: "state.outbox.sendWhenSaved({\n    from: state.id,\n    to: leader,\n    type: 'appendAccepted'",
    to: "state.outbox.send({\n    from: state.id,\n    to: leader,\n    type: 'appendAccepted'",
  }),
  inRaft(
    'truncate-on-shorter',
    'truncates its log after a short or late append (Raft §5.3; async-raft 9540c904)',
    {
      file: 'raft/following.ts',
      from: 'if (first === undefined) return lastNew;',
      to: 'if (first === undefined) { if (lastNew >= state.commitIndex && lastNew < log.lastIndex) log.truncate(lastNew + 1); return lastNew; }',
    },
  ),
  inRaft('no-log-match', 'appends without comparing the previous entry (Raft §5.3)', {
    file: 'raft/following.ts',
    from: '!log.matches({ index: message.prevLogIndex, term: message.prevLogTerm })',
    to: 'message.prevLogIndex > log.lastIndex',
  }),
  inRaft('conflict-kept', 'keeps conflicting entries in its log (Raft §5.3)', {
    file: 'raft/following.ts',
    from: 'log.termAt(index) !== term',
    to: 'log.termAt(index) === undefined',
  }),
  inRaft(
    'commit-beyond-append',
    'as a follower, commits entries beyond the last one that is known to match the leader (Raft figure 2)',
    {
      file: 'raft/following.ts',
      from: 'commitThrough(state, Math.min(message.commitIndex, lastNew));',
      to: 'commitThrough(state, Math.min(message.commitIndex, state.log.lastIndex));',
    },
    // The bug shows only if a follower accepts an append that ends before its conflicting entries. The unmodified
    // leader hides it, because after a rejection it goes back no further than the first conflicting entry. The next
    // change makes the leader go back to the match index. That is also correct, but exposes the bug.
    {
      file: 'raft/leading.ts',
      from: 'progress.probeFrom(agreed + 1);',
      to: 'progress.probeFrom(Math.min(agreed, progress.matchIndex) + 1);',
    },
  ),
  inRaft('heartbeat-commit', 'sends a follower a commit index beyond its matching entries (etcd raft)', {
    file: 'raft/leading.ts',
    from: 'commitIndex: Math.min(progress.matchIndex, state.commitIndex)',
    to: 'commitIndex: state.commitIndex',
  }),
  inRaft(
    'late-receipt',
    'treats new entries as durable on completion of an older write at the same indexes (etcd raft, the ABA race)',
    {
      file: 'raft/log.ts',
      from: 'if (this.#savesUnderWay.second(save) >= from) this.#savesUnderWay.replaceSecond(save, from - 1);',
      to: '',
    },
  ),
  inRaft(
    'lost-save-skipped',
    'returns further saves without a receipt, and lets their receipts cover a save that failed',
    {
      file: 'raft/raft-engine.ts',
      from: 'state.outbox.allowsSave() ? takeSave(state) : undefined',
      to: 'takeSave(state)',
    },
    {
      file: 'engine-parts/outbox.ts',
      from: 'if (sequence > this.durableSave + 1) {',
      to: 'if (sequence < 0) {',
    },
  ),
  inRaft('read-before-apply', 'returns a read before the state machine has applied its index', {
    file: 'raft/raft-engine.ts',
    from: 'hasUnsaved(state), state.appliedIndex)',
    to: 'hasUnsaved(state), Number.POSITIVE_INFINITY)',
  }),
  inRaft('unsorted-match', 'uses the middle of unsorted match indexes as the median (openraft #1802)', {
    file: 'core/engine/quorum.ts',
    from: 'if (before <= value) break;',
    to: 'break;',
  }),
  inRaft('small-majority', 'accepts half of the voters as a majority (openraft d60f1e85)', {
    file: 'core/engine/quorum.ts',
    from: 'return Math.floor(voters / 2) + 1;',
    to: 'return Math.max(1, Math.floor(voters / 2));',
  }),
  inRaft(
    'leader-not-durable',
    'counts the leader towards a majority before the entry is on its disk (dissertation §10.2.1)',
    {
      file: 'raft/commitment.ts',
      from: 'id === state.id ? state.log.durableIndex',
      to: 'id === state.id ? state.log.lastIndex',
    },
  ),
  inRaft('apply-before-save', 'applies entries that are not on its own disk yet', {
    file: 'raft/commitment.ts',
    from: 'Math.min(state.commitIndex, state.log.durableIndex)',
    to: 'state.commitIndex',
  }),
  inRaft('stale-accept', 'counts an acknowledgement of an earlier term', {
    file: 'raft/raft-engine.ts',
    from: "message.term < state.term && message.type !== 'vote' &&",
    to: "message.term < state.term && message.type !== 'vote' && message.type !== 'appendAccepted' &&",
  }),
  inRaft(
    'read-before-noop',
    'confirms reads before an entry of its term is committed (etcd #7331, TiKV #9239)',
    {
      file: 'raft/reads.ts',
      from: ' || state.log.termAt(state.commitIndex) !== state.term',
      to: '',
    },
  ),
  inRaft(
    'read-without-quorum',
    'confirms reads without a quorum: stale reads by a deposed leader (etcd 0.4.1, Jepsen)',
    {
      file: 'raft/reads.ts',
      from: 'id === state.id ? reads.round : (state.progress.get(id)?.answeredRound ?? 0)',
      to: 'id === "" ? 0 : reads.round',
    },
  ),
  inRaft(
    'read-round-reused',
    'accepts late heartbeat responses for newer reads (etcd #20418, etcd-raft #397)',
    {
      file: 'raft/reads.ts',
      from: 'state.reads.round++;',
      to: 'state.reads.round = 1;',
    },
  ),
  inRaft(
    'wrong-result',
    'answers a superseded proposal with the result of the entry that replaced it (RedisRaft)',
    {
      file: 'engine-parts/requests.ts',
      from: 'if (replaced.term === entry.term) return',
      to: 'if (replaced.term >= 0) return',
    },
  ),
  inRaft('snapshot-not-emitted', 'reapplies entries that an installed snapshot already covers', {
    file: 'raft/following.ts',
    from: 'state.commitIndex = meta.index;\n  state.emittedIndex = meta.index;',
    to: 'state.commitIndex = meta.index;',
  }),
  inRaft(
    'snapshot-log-kept',
    'keeps its log after it installed a conflicting snapshot (openraft, snapshot install)',
    {
      file: 'raft/following.ts',
      from: 'if (state.log.matches(at)) {',
      to: 'if (state.log.lastIndex >= at.index) {',
    },
  ),
  inRaft('higher-term-ignored', 'remains leader after a message with a higher term (Raft §5.1)', {
    file: 'raft/raft-engine.ts',
    from: 'if (!isFutureTerm) adoptTermOf(',
    to: "if (!isFutureTerm && state.role !== 'leader') adoptTermOf(",
  }),
  inRaft('lost-window', 'never retransmits a full window of lost appends', {
    file: 'raft/leading.ts',
    from: 'if (!behind || !nothingToSend',
    to: 'if (behind || !behind || !nothingToSend',
  }),
  inRaft('voter-counted-twice', 'counts vote messages instead of voters, so that a duplicate vote can win', {
    file: 'raft/election.ts',
    from: 'if (message.granted || !state.votes.has(message.from)) state.votes.set(message.from, message.granted);\n  countVotes(state);',
    to: 'const other = state.votes.has(message.from) ? state.peers.find((id) => !state.votes.has(id)) : message.from;\n  state.votes.set(other ?? message.from, message.granted);\n  countVotes(state);',
  }),
  inRaft('term-unsaved', 'adopts a term without saving it (hashicorp/raft #695: two ways to change a term)', {
    file: 'raft/state.ts',
    from: 'state.term = term;\n  state.votedFor = undefined;\n  state.hardStateChanged = true;',
    to: 'state.term = term;\n  state.votedFor = undefined;',
  }),
  inRaft(
    'reads-without-leader',
    'followers answer reads from their own state without a quorum (Consul, etcd serializable reads)',
    {
      file: 'raft/reads.ts',
      from: 'readByLeader(state, context);',
      to: `if (state.role === 'leader' || state.leader === undefined) readByLeader(state, context);
    else state.outbox.answer({ context, index: state.commitIndex });`,
    },
  ),
  inMachine('stale-cache', 'answers reads from a cache that writes do not invalidate', {
    from: 'get(key: string): string {',
    to: `#cache = new Map();
      get(key) {
        const cached = this.#cache.get(key);
        this.#cache.set(key, this.#values.get(key) ?? '');
        if (cached !== undefined) return cached;`,
  }),
  inMachine('snapshot-incomplete', 'omits a part of its state in snapshots', {
    from: 'sorted(this.#values)',
    to: "sorted(this.#values).filter(([key]) => key !== 'e')",
  }),
  inMachine(
    'hidden-counter',
    'depends on a counter that is not part of its state, so that restarted nodes behave differently (etcd 3.5 inconsistency)',
    { from: applyHead, to: `#applied = 0; ${applyHead} if (++this.#applied % 16 === 0) return;` },
  ),
  inMachine('applied-twice', 'applies a repeated command again (Raft dissertation §6.3)', {
    from: applyHead,
    to: `${applyHead} this.#sessions.clear();`,
  }),
  inMachine('sessions-not-in-snapshot', 'omits the session table in snapshots (zmq-raft)', {
    from: 'reader.end();',
    to: 'this.#sessions.clear();',
  }),
  ...memberBugs,
  ...leaseBugs,
  ...snapshotBugs,
  ...sessionBugs,
  ...flowBugs,
].map((bug) => ({ ...bug, options: { ...bug.options, ...focusedRuns[bug.name] } }));
