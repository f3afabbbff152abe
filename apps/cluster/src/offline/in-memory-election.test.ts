import { createMembership, type Entry, logStart, type RecoveredState } from '@synod/core';
import { createMultiPaxosEngine, encodeHardState as encodePaxosState } from '@synod/paxos';
import { createRaftEngine, encodeHardState } from '@synod/raft';
import { describe, expect, it } from 'vitest';
import { findCommittedLog } from './in-memory-election.js';

const membership = createMembership(['n1', 'n2', 'n3']);

function entryOf(index: number, term: number, text: string): Entry {
  return { index, term, kind: 'command', data: Buffer.from(text) };
}

function raftDisk(commitIndex: number, term: number, entries: readonly Entry[]): RecoveredState {
  return {
    discarded: logStart,
    entries,
    hardState: encodeHardState({ term, votedFor: undefined, commitIndex, startNumber: 1 }),
  };
}

function raftElection(disks: Readonly<Record<string, RecoveredState>>) {
  return findCommittedLog(
    Object.entries(disks).map(([id, recovered]) => createRaftEngine({ id, membership, recovered, seed: id })),
  );
}

function paxosElection(disks: Readonly<Record<string, RecoveredState>>) {
  return findCommittedLog(
    Object.entries(disks).map(([id, recovered]) =>
      createMultiPaxosEngine({ id, membership, recovered, seed: id }),
    ),
  );
}

/** Returns a Paxos ballot as the term of an entry. */
function ballot(round: number, ordinal: number): number {
  return round * 1024 + ordinal;
}

function commandsOf({ entries }: { readonly entries: readonly Entry[] }): readonly string[] {
  return entries.filter(({ kind }) => kind === 'command').map(({ data }) => Buffer.from(data).toString());
}

describe('the committed log of stopped nodes', () => {
  const a = entryOf(1, 1, 'a');
  const b = entryOf(2, 1, 'b');
  const c = entryOf(3, 2, 'c');

  it('includes a write that a majority has stored, even if no disk records it as committed', () => {
    const log = raftElection({
      n1: raftDisk(1, 2, [a, b, c]),
      n2: raftDisk(1, 2, [a, b, c]),
      n3: raftDisk(0, 1, [a]),
    });
    expect(log.confirmed).toBe(true);
    expect(commandsOf(log)).toEqual(['a', 'b', 'c']);
  });

  it('is taken from the log with the highest last term, not from the longest one', () => {
    const stale = [a, b, entryOf(3, 1, 'x'), entryOf(4, 1, 'y'), entryOf(5, 1, 'z')];
    const log = raftElection({ n1: raftDisk(2, 1, stale), n2: raftDisk(2, 2, [a, b, c]) });
    expect(log.confirmed).toBe(true);
    expect(commandsOf(log)).toEqual(['a', 'b', 'c']);
  });

  it('is not taken from a node that the leader leaves behind, such as one that is no member', () => {
    const log = raftElection({
      n0: raftDisk(1, 1, [a]),
      n1: raftDisk(1, 1, [a, b]),
      n2: raftDisk(1, 1, [a, b]),
    });
    expect(commandsOf(log)).toEqual(['a', 'b']);
  });

  it('includes only entries that are known to be committed if there is no majority', () => {
    const log = raftElection({ n1: raftDisk(2, 2, [a, b, c]) });
    expect(log.confirmed).toBe(false);
    expect(commandsOf(log)).toEqual(['a', 'b']);
  });

  it.each(['raft', 'paxos'] as const)(
    'on %s is found even if one disk lacks entries that others have discarded',
    (kind) => {
      const [old, later] = kind === 'raft' ? [1, 2] : [ballot(1, 1), ballot(1, 2)];
      const at = { index: 10, term: later };
      const snapshot = { ...at, membership };
      const hardState = (term: number, committed: number) =>
        kind === 'raft'
          ? encodeHardState({ term, votedFor: 'n1', commitIndex: committed, startNumber: 1 })
          : encodePaxosState({ promised: term, decided: committed, startNumber: 1, votesAgain: [] });
      const ahead = [entryOf(11, later, 'k'), entryOf(12, later, 'l')];
      const behind = [entryOf(1, old, 'a'), entryOf(2, old, 'b')];
      const disks = {
        n1: { discarded: at, snapshot, entries: ahead, hardState: hardState(later, 11) },
        n2: { discarded: logStart, entries: behind, hardState: hardState(old, 2) },
      };
      const log = kind === 'raft' ? raftElection(disks) : paxosElection(disks);
      // n2 has received the state from n1, but its own disk does not contain the snapshot.
      expect(log).toMatchObject({ id: 'n1', confirmed: true, snapshot });
      expect(commandsOf(log)).toEqual(['k', 'l']);
      const reversed = { n2: disks.n2, n1: disks.n1 };
      expect((kind === 'raft' ? raftElection(reversed) : paxosElection(reversed)).id).toBe('n1');
    },
  );

  it('is not confirmed by disks that may not vote', () => {
    const engines = ['n1', 'n2'].map((id) =>
      createRaftEngine({ id, membership, recovered: raftDisk(1, 1, [a]), seed: id }),
    );
    expect(findCommittedLog(engines, false).confirmed).toBe(false);
  });

  it('is taken from the disk that has the snapshot, also without a majority', () => {
    const five = createMembership(['n1', 'n2', 'n3', 'n4', 'n5']);
    const at = { index: 10, term: ballot(1, 1) };
    const recovered = { discarded: at, snapshot: { ...at, membership: five }, entries: [] };
    const log = findCommittedLog([
      createMultiPaxosEngine({ id: 'n1', membership: five, seed: 'n1' }),
      createMultiPaxosEngine({ id: 'n2', membership: five, seed: 'n2', recovered }),
    ]);
    expect(log).toMatchObject({ id: 'n2', confirmed: false });
  });

  it('on Paxos has the vote with the highest ballot in each slot', () => {
    const disk = (promised: number, decided: number, entries: readonly Entry[]): RecoveredState => ({
      discarded: logStart,
      entries,
      hardState: encodePaxosState({ promised, decided, startNumber: 1, votesAgain: [] }),
    });
    const first = entryOf(1, ballot(1, 1), 'a');
    const disks = {
      n1: disk(ballot(1, 1), 1, [first, entryOf(2, ballot(1, 1), 'old')]),
      n3: disk(ballot(2, 2), 1, [first, entryOf(2, ballot(2, 2), 'new')]),
    };
    const log = paxosElection(disks);
    expect(log.confirmed).toBe(true);
    expect(commandsOf(log)).toEqual(['a', 'new']);
  });
});
