import { type Assignments, createMembership, DecodeError, type Entry, type Membership } from '@synod/core';
import { sameMembership } from '@synod/core/toolkit';
import { describe, expect, it } from 'vitest';
import { decodeMembership, encodeMembership, Memberships, reasonInvalid } from './memberships.js';

const first = createMembership(['n1', 'n2', 'n3']);
const second = createMembership(['n1', 'n2']);
const third = createMembership(['n1']);

function entryAt(index: number, membership: Membership): Entry {
  return { index, term: 1, kind: 'membership', data: encodeMembership(membership) };
}

function three(): Memberships {
  const memberships = new Memberships({ index: 0, membership: first });
  memberships.append(entryAt(4, second));
  memberships.append(entryAt(9, third));
  return memberships;
}

describe('memberships of a log', () => {
  it('a configuration takes effect at the index of its log entry', () => {
    const memberships = three();
    expect(memberships.latest).toEqual({ index: 9, membership: third });
    expect(memberships.previous).toEqual(second);
    expect([0, 3, 4, 8, 9, 99].map((index) => memberships.at(index)?.members.length)).toEqual([
      3, 3, 2, 2, 1, 1,
    ]);
  });

  it('if one is truncated, the previous one is in effect again; the first one always remains', () => {
    const memberships = three();
    expect(memberships.truncate(10)).toBe(false);
    expect(memberships.truncate(5)).toBe(true);
    expect(memberships.latest.membership).toEqual(second);
    expect(memberships.truncate(1)).toBe(true);
    expect(memberships.truncate(1)).toBe(false);
    expect(memberships.latest.membership).toEqual(first);
  });

  it('removes memberships that are no longer needed, but not the one in effect at the given index', () => {
    const memberships = three();
    memberships.forgetBefore(6);
    expect(memberships.at(6)).toEqual(second);
    expect(memberships.at(3)).toBeUndefined();
    expect(memberships.known).toHaveLength(2);
  });
});

it('assignments are encoded, and a change may only append to them', () => {
  const assign = (...ids: string[]) => ids.map((id) => ({ id, incarnation: 'a'.repeat(32) }));
  const present = { ...first, assignments: assign('n1', 'n9') };
  expect(decodeMembership(encodeMembership(present))).toEqual(present);
  const refusal = (assignments: Assignments) => reasonInvalid(present, { ...second, assignments })?.code;
  expect(refusal(assign('n1', 'n9', 'n2'))).toBeUndefined();
  const changed = [...assign('n1'), { id: 'n9', incarnation: 'b'.repeat(32) }];
  for (const wrong of [assign('n1'), assign('n1', 'n9', 'n1'), changed])
    expect(refusal(wrong)).toBe('INVALID');
});

describe('a membership as bytes', () => {
  it('is decoded unchanged, including outgoing voters', () => {
    const joint: Membership = {
      members: [
        { id: 'n1', ordinal: 1, role: 'voter' },
        { id: 'n4', ordinal: 4, role: 'learner' },
      ],
      outgoingVoters: ['n2', 'n3'],
    };
    expect(decodeMembership(encodeMembership(joint))).toEqual(joint);
    expect(sameMembership(decodeMembership(encodeMembership(joint)), joint)).toBe(true);
  });

  it('with trailing bytes is rejected', () => {
    expect(() => decodeMembership(Uint8Array.of(...encodeMembership(first), 0))).toThrow(DecodeError);
  });

  it.each([
    ['an additional member', first, second],
    [
      'another role',
      second,
      { ...second, members: second.members.map((member) => ({ ...member, role: 'learner' as const })) },
    ],
    ['an outgoing voter', second, { ...second, outgoingVoters: ['n3'] }],
  ])('with %s is not equal', (_, left, right) => {
    expect(sameMembership(left, right)).toBe(false);
  });
});
