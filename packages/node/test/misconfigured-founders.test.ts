/** A founder with the wrong engine or kind of state machine gets advice that works. */
import { expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { Counter } from './counter.js';
import { engines } from './engines.js';

const founders = ['a', 'b', 'c'];

function ofKind(machineKind: string) {
  return { counter: Object.assign(new Counter(), { machineKind }) };
}

it.each([
  ['engine', 'orders'],
  ['engine and kind', 'users'],
])('founders wait until the one with the wrong %s is restarted', async (_, kind) => {
  const nodes = new AddressedNodes('raft');
  for (const id of ['a', 'b']) nodes.launch(id, 'peers', founders, ofKind('orders'));
  nodes.launch('c', 'peers', founders, { engine: engines.paxos(), ...ofKind(kind) });
  await nodes.pass(500);
  for (const id of founders) {
    expect(nodes.isAdmitted(id)).toBe(false);
    expect(nodes.node(id).status().reason).not.toContain('Start the other nodes');
    expect(nodes.node(id).status().explanation).toMatch(/engine is .*Restart the misconfigured node/);
  }
  const { reason } = nodes.node('a').status();
  expect(reason?.match(/engine is raft on a and paxos on c/g)).toHaveLength(1);

  nodes.crash('c');
  nodes.launch('c', 'peers', founders, ofKind('orders'));
  expect(await nodes.write('c')).toBe(1);
});

it('a founder of another kind applies no command, and can be replaced', async () => {
  const nodes = new AddressedNodes('raft');
  const wrong = ofKind('users');
  for (const id of founders) nodes.launch(id, 'peers', founders, id === 'c' ? wrong : ofKind('orders'));
  await nodes.write('a');
  await nodes.pass(100);
  expect(wrong.counter.commands).toBe(0);
  expect(nodes.node('c').status().reason).toMatch(
    /machineKind is users on c.*replace the misconfigured node/,
  );

  nodes.crash('c');
  nodes.launch('d', 'join', ['a'], ofKind('orders'));
  await nodes.ready('d');
  await nodes.ended(nodes.node('a').members.replace('c', 'd'));
  nodes.crash('b');
  expect(await nodes.write('d')).toBe(2);
});

it('two founders of different kinds can start again with empty directories', async () => {
  const nodes = new AddressedNodes('raft');
  const pair = ['a', 'b'];
  nodes.launch('a', 'peers', pair, ofKind('orders'));
  nodes.launch('b', 'peers', pair, ofKind('users'));
  await nodes.until(() => pair.every((id) => nodes.isAdmitted(id)));
  expect(nodes.node('a').status().reason).toContain('stop all nodes and start them with empty directories');

  for (const id of pair) nodes.wipe(id);
  for (const id of pair) nodes.launch(id, 'peers', pair, ofKind('orders'));
  expect(await nodes.write('b')).toBe(1);
});
