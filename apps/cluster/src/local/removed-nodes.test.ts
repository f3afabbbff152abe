import type { Membership } from '@synod/core';
import { expect, it } from 'vitest';
import { removedNodes } from './removed-nodes.js';

const ids = ['n1', 'n2', 'n3'];
const membership: Membership = {
  members: [
    { id: 'n2', ordinal: 2, role: 'voter' },
    { id: 'n3', ordinal: 3, role: 'learner' },
  ],
  outgoingVoters: [],
};

it('names a node only when the leader says that its removal is complete', () => {
  expect(removedNodes(ids, undefined)).toEqual([]);
  expect(removedNodes(ids, { membership, isMembershipPending: true })).toEqual([]);
  expect(removedNodes(ids, { membership, isMembershipPending: false })).toEqual(['n1']);
});
