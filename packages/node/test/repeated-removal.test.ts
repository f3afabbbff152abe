/** An operator stops a node once its removal is reported as complete, so the remaining voters must not need it then. */
import { expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { hang } from './nodes.js';

it('with Paxos, a repeated removal is not complete before the remaining voters have stored it', async () => {
  const nodes = new AddressedNodes('paxos');
  await nodes.found(['a', 'b', 'c', 'd']);
  const leader = nodes.node('a');
  await nodes.ended(leader.members.transferLeadership('a'));
  const remove = (timeoutMs: number) =>
    leader.members.execute({ type: 'remove', id: 'd' }, timeoutMs).then(
      ({ waitsFor }) => waitsFor ?? 'complete',
      () => 'failed',
    );

  // The leader decides the removal, but the others do not hear of the decision.
  const hasDecided = () => leader.status().engine.membership.members.length === 3;
  nodes.isMute = (id) => id === 'a' && hasDecided();
  void remove(400);
  await nodes.until(hasDecided);
  await nodes.pass(20);

  // From now on, b and c answer heartbeats, but cannot store the decision.
  for (const id of ['b', 'c'])
    Object.assign(nodes.storages.get(id) ?? expect.unreachable(), { save: hang, write: hang });
  nodes.isMute = () => false;
  const repeated = remove(3000);
  await nodes.pass(100);

  // The leader loses its majority while the repeated request waits.
  nodes.isMute = (id) => id !== 'a';
  await nodes.until(() => leader.status().engine.role !== 'leader');
  expect(await nodes.ended(repeated)).not.toBe('complete');
});
