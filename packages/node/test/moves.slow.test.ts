/** A node that has moved writes its new address to the log. */
import { expect, it, vi } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { hang } from './nodes.js';

const newAddress = 'ws://b:7001';

function hasLoggedMove(nodes: AddressedNodes, id: string): boolean {
  const { members } = nodes.node(id).status().engine.membership;
  return members.some(({ address }) => address === newAddress);
}

/** Moves the learner b. The leader a sends the entry with the new address, and restarts without having saved it. */
async function interruptedMove(): Promise<AddressedNodes> {
  const nodes = new AddressedNodes('raft');
  await nodes.found(['a']);
  await nodes.join('b', 'a', 'learner');
  nodes.crash('b');
  vi.spyOn(nodes.node('a').platform.storage, 'save').mockImplementation(hang);
  nodes.launch('b', 'join', ['a'], { addresses: { b: { peer: newAddress } } });
  await nodes.ready('b');
  await nodes.until(() => hasLoggedMove(nodes, 'b'));
  nodes.crash('a');
  await nodes.pass(500);
  nodes.connects = false;
  nodes.launch('a', 'none', []);
  await nodes.ready('a');
  expect(hasLoggedMove(nodes, 'a')).toBe(false);
  return nodes;
}

it('a moved node records its address again if the leader has lost the entry', async () => {
  const nodes = await interruptedMove();
  nodes.connects = true;
  await nodes.until(() => hasLoggedMove(nodes, 'a'));
});

it('a moved node stops recording its address when it is removed', async () => {
  const nodes = await interruptedMove();
  await nodes.ended(nodes.node('a').members.remove('b'));
  nodes.connects = true;
  await nodes.until(() => nodes.node('b').status().isRemoved);
  const execute = vi.spyOn(nodes.node('b').members, 'execute');
  await nodes.pass(3500);
  expect(execute).not.toHaveBeenCalled();
  expect(nodes.node('a').members.known().members).toHaveLength(1);
});
