/** The lists of founders that the fault `editOptions` gives to a node. */
import { createMembership, type Membership, type NodeId } from '@synod/core';
import type { OptionsEdit } from '../scripts/script.js';

/** Returns the founders in the options of a node after an edit. */
export function editFounders(founders: Membership, id: NodeId, edit: OptionsEdit | undefined): Membership {
  if (edit === 'onlyItself') return createMembership([id]);
  if (edit !== 'longerList') return founders;
  return createMembership([...founders.members.map((member) => member.id), 'added1', 'added2']);
}
