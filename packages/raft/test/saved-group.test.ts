/** The hard state ties a node to its founders. These bytes are on users' disks, so they must never change. */
import { DurableState, logStart } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { createRaftEngine, decodeHardState } from '../src/index.js';

const members = ['a', 'b', 'c', 'd'];
/** Node `a` has voted for `b` in term 7. */
const hardStates = { version1: '010701620001', version2: '020701620002103639663261636536393361633363333700' };

const recover = (hex: string) => ({ discarded: logStart, entries: [], hardState: Buffer.from(hex, 'hex') });

describe('the hard state', () => {
  it('of format version 1 keeps its vote, and adopts the founders of the options', () => {
    const disk = new DurableState(recover(hardStates.version1));
    const engine = createRaftEngine({ id: 'a', members, recovered: disk.recover() });
    disk.apply(engine.takeEffects()?.save ?? expect.unreachable());
    const { hardState = expect.unreachable() } = disk.recover();
    expect(decodeHardState(hardState)).toMatchObject({ term: 7, votedFor: 'b' });
    expect(Buffer.from(hardState).toString('hex')).toBe(hardStates.version2);
  });

  it('of format version 2 opens with its founders in any order, and says how to grow the group', () => {
    const start = (ids: string[]) =>
      createRaftEngine({ id: 'a', members: ids, recovered: recover(hardStates.version2) });
    expect(start(['d', 'c', 'b', 'a']).status().term).toBe(7);
    expect(() => start([...members, 'e'])).toThrow(/given as a, b, c, d, e.*changeMembership/);
  });
});
