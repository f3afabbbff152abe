import {
  createMembership,
  type Entry,
  encodeUtf8,
  logStart,
  type Member,
  type Membership,
  type NodeId,
  type RecoveredState,
} from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import { createRaftEngine, decodeHardState, encodeHardState, recoverQuorum } from '../src/index.js';

const five = createMembership(['n1', 'n2', 'n3', 'n4', 'n5']);

/** Returns a log with one command for each given term. */
function recoveredWith(terms: readonly number[], commitIndex = 0): RecoveredState {
  const entries = terms.map(
    (term, offset): Entry => ({
      index: offset + 1,
      term,
      kind: 'command',
      data: encodeUtf8(`command ${offset + 1}`),
    }),
  );
  const term = terms.at(-1) ?? 1;
  return {
    hardState: encodeHardState({ term: term + 2, votedFor: 'n3', commitIndex, startNumber: 4 }),
    discarded: logStart,
    entries,
  };
}

function recover(
  recovered: RecoveredState,
  survivors: readonly NodeId[],
  id = 'n1',
  membership: Membership = five,
) {
  return recoverQuorum({ id, membership, recovered, survivors });
}

/** Returns the state that a storage recovers after the write. */
async function after(recovered: RecoveredState, survivors: readonly NodeId[], id = 'n1') {
  const storage = new MemoryNodeStorage('0'.repeat(32));
  const { write } = recover(recovered, survivors, id);
  const { hardState, entries } = recovered;
  const receipt = { sequence: 1, last: undefined };
  await storage.save({ receipt, entries, ...(hardState === undefined ? {} : { hardState }) });
  await storage.save(write);
  return storage.reopen().recover();
}

function engineOf(id: NodeId, recovered: RecoveredState) {
  return createRaftEngine({ id, seed: id, membership: five, recovered });
}

describe('recoverQuorum', () => {
  it('makes one survivor of five the leader of a single-node group, with its whole log', async () => {
    const engine = engineOf('n1', await after(recoveredWith([1, 1, 2], 2), ['n1']));
    expect(engine.status().membership.members.map(({ id }) => id)).toEqual(['n1']);
    engine.step({ type: 'campaign' });
    const elected = engine.takeEffects();
    if (elected?.save !== undefined) engine.step({ type: 'saved', receipt: elected.save.receipt });
    const led = engine.takeEffects();
    if (led?.save !== undefined) engine.step({ type: 'saved', receipt: led.save.receipt });
    const committed = [elected, led, engine.takeEffects()].flatMap((effects) => effects?.committed ?? []);
    expect(engine.status().role).toBe('leader');
    expect(committed.map(({ kind }) => kind)).toEqual([
      'command',
      'command',
      'command',
      'membership',
      'noop',
    ]);
  });

  it('starts a new term without a vote', () => {
    const { write, logEnd, entry, commitIndex } = recover(recoveredWith([1, 1, 2], 2), ['n1']);
    expect(logEnd).toEqual({ index: 3, term: 2 });
    expect(entry).toEqual({ index: 4, term: 5 });
    expect(commitIndex).toBe(2);
    expect(write.truncateFrom).toBeUndefined();
    expect(decodeHardState(write.hardState ?? new Uint8Array())).toMatchObject({
      term: 5,
      votedFor: undefined,
      commitIndex: 2,
    });
  });

  it('is needed on only one of two survivors: the other one votes for it and follows it', async () => {
    const nodes = new Map([
      ['n1', engineOf('n1', await after(recoveredWith([1, 1, 2]), ['n1', 'n2']))],
      // Its last entry is not in the other log, so it was never committed.
      ['n2', engineOf('n2', recoveredWith([1, 1, 1, 1]))],
    ]);
    nodes.get('n1')?.step({ type: 'campaign' });
    for (let round = 0; round < 20; round++) {
      for (const engine of nodes.values()) {
        const effects = engine.takeEffects();
        if (effects?.save !== undefined) engine.step({ type: 'saved', receipt: effects.save.receipt });
        for (const message of [...(effects?.sendNow ?? []), ...(effects?.sendAfterSave ?? [])])
          nodes.get(message.to)?.step({ type: 'receive', message });
      }
    }
    const [first, second] = [...nodes.values()].map((engine) => engine.status());
    expect(first).toMatchObject({ role: 'leader', commitIndex: 5, lastIndex: 5 });
    expect(second).toMatchObject({ leader: 'n1', commitIndex: 5, lastIndex: 5 });
    expect(second?.membership.members.map(({ id }) => id)).toEqual(['n1', 'n2']);
  });

  it('keeps ordinals, and makes a surviving learner a voter', () => {
    const members: Member[] = [...five.members, { id: 'n6', ordinal: 9, role: 'learner' }];
    const { after: left } = recover(recoveredWith([1]), ['n2', 'n6'], 'n2', { members, outgoingVoters: [] });
    expect(left).toEqual({
      members: [
        { id: 'n2', ordinal: 2, role: 'voter' },
        { id: 'n6', ordinal: 9, role: 'voter' },
      ],
      outgoingVoters: [],
    });
  });

  it('uses the members of the snapshot, and repairs a log that a crash left inconsistent with it', () => {
    const three = createMembership(['n1', 'n2', 'n3']);
    const recovered = { ...recoveredWith([1, 1]), snapshot: { index: 40, term: 2, membership: three } };
    const { write, before, entry } = recover(recovered, ['n1']);
    expect(before).toEqual(three);
    expect(entry.index).toBe(41);
    expect(write.discardThrough).toEqual({ index: 40, term: 2 });
  });

  it('is rejected in a joint state only if the survivors have a majority of both configurations', () => {
    const joint = { members: five.members.slice(0, 3), outgoingVoters: ['n3', 'n4', 'n5'] };
    expect(() => recover(recoveredWith([1]), ['n1', 'n2'], 'n1', joint)).not.toThrow();
  });

  it.each([
    ['survivors that form a quorum', ['n1', 'n2', 'n3'], 'n1', /n1, n2, n3 are still a quorum: start them/],
    [
      'a survivor that is not a member',
      ['n1', 'n7'],
      'n1',
      /survivor n7 is not a member: the members are n1, n2/,
    ],
    ['a duplicate survivor', ['n1', 'n1'], 'n1', /survivor n1 is named twice/],
    ['a node that is not one of the survivors', ['n2'], 'n1', /n1 is not one of the survivors/],
    ['no survivors', [], 'n1', /n1 is not one of the survivors/],
    ['an invalid node id', ['n 1'], 'n1', /survivor/],
  ])('rejects %s', (_, survivors, id, reason) => {
    expect(() => recover(recoveredWith([1]), survivors, id)).toThrow(reason);
  });

  it('rejects an empty storage', () => {
    expect(() => recover({ discarded: logStart, entries: [] }, ['n1'])).toThrow(
      /contains no data of the group/,
    );
  });
});
