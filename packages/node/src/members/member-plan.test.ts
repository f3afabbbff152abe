import { createMembership, type Membership, nextMembership } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { planMember, planRemoval } from './member-plan.js';

const three = createMembership(['n1', 'n2', 'n3']);
const address = 'ws://10.0.0.4:8751';

function rolesOf(membership: Membership | undefined): readonly string[] {
  return (membership?.members ?? []).map(({ id, ordinal, role }) => `${id} ${ordinal} ${role}`);
}

describe('planMember and planRemoval', () => {
  it('add a new node as a learner first, and then replace a member in one step', () => {
    const { first, last } = planMember(three, { id: 'n4', address, replaces: 'n3' });
    expect(rolesOf(first)).toEqual(['n1 1 voter', 'n2 2 voter', 'n3 3 voter', 'n4 4 learner']);
    expect(rolesOf(last)).toEqual(['n1 1 voter', 'n2 2 voter', 'n4 4 voter']);
    expect(last.members[2]?.address).toBe('ws://10.0.0.4:8751');
  });

  it('change nothing if the request is repeated', () => {
    const { last } = planMember(three, { id: 'n4', address, replaces: 'n3' });
    const again = planMember(last, { id: 'n4', replaces: 'n3' });
    expect(again).toEqual({ first: last, last });
    for (const id of ['n1', 'n3']) {
      const removed = planRemoval(three, id);
      expect(planRemoval(removed.last, id)).toEqual(removed);
    }
  });

  it('never take the vote from a member that replaces a learner', () => {
    const { last } = planMember(three, { id: 'n4', address });
    expect(rolesOf(planMember(last, { id: 'n3', replaces: 'n4' }).last)).toEqual(rolesOf(three));
  });

  it('keep the role of a member whose address is changed', () => {
    const { last } = planMember(three, { id: 'n2', address });
    expect(last.members[1]).toEqual({ ...three.members[1], address });
  });

  it('never reuse the ordinal of a removed member', () => {
    const { last } = planMember(planRemoval(three, 'n3').last, { id: 'n4', address });
    expect(rolesOf(last)).toEqual(['n1 1 voter', 'n2 2 voter', 'n4 4 learner']);
  });

  it('refuse invalid changes and say what to do instead', () => {
    expect(() => planMember(three, { id: 'n3', replaces: 'n3' })).toThrow(/needs a new id/);
    expect(() => planMember(three, { id: 'n4', replaces: 'n9' })).toThrow(/the members are n1, n2, n3/);
    expect(() => planMember(three, { id: 'n2', replaces: 'n9' })).toThrow(/n9 is not a member/);
    expect(() => planMember(planRemoval(three, 'n3').last, { id: 'n4', replaces: 'n3' })).toThrow(
      /promote n4/,
    );
    expect(() => planRemoval(three, 'n9')).toThrow(/n9 is not a member/);
    expect(() => planRemoval(nextMembership(three, three.members.slice(0, 1)), 'n1')).toThrow(
      /no voter would remain/,
    );
  });
});
