import { createMembership, type Entry } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { isQuorum } from './membership-ledger.js';
import { SlotVotes } from './slot-votes.js';

const membership = createMembership(['n1', 'n2', 'n3']);
const entry: Entry = { index: 1, term: 5, kind: 'command', data: new Uint8Array(0) };

describe('votes for separately decided slots', () => {
  it('do not allow a node to lead a ballot that no quorum promised', () => {
    const votes = new SlotVotes(isQuorum);
    votes.promised('n1', 5, 'n1');
    expect(() => votes.leads('n1', 5, [membership])).toThrow(/promised by a quorum/);
    votes.promised('n2', 5, 'n1');
    expect(() => votes.leads('n1', 5, [membership])).not.toThrow();
  });

  it('count only promises of the ballot that is led', () => {
    const votes = new SlotVotes(isQuorum);
    votes.promised('n1', 5, 'n1');
    votes.promised('n2', 4, 'n1');
    expect(() => votes.leads('n1', 5, [membership])).toThrow(/promised only by n1/);
  });

  it('do not allow a value to be applied that no quorum voted for', () => {
    const votes = new SlotVotes(isQuorum);
    votes.promised('n1', 5, 'n1');
    votes.promised('n2', 5, 'n1');
    expect(() => votes.applied(entry, membership, () => 0)).toThrow(/voted by a quorum/);
  });

  it('are not required from a node that is the only voter', () => {
    expect(() => new SlotVotes(isQuorum).applied(entry, createMembership(['n1']), () => 0)).not.toThrow();
  });
});
