/** A founder that is restarted with the right engine keeps its directory, while other founders restart too. */
import { expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { engines } from './engines.js';

const founders = ['a', 'b', 'c'];

it.each([0, 10, 20, 50, 200])('loses no command if another founder restarts %i ms later', async (ms) => {
  const nodes = new AddressedNodes('raft');
  const restart = (id: string) => {
    nodes.crash(id);
    nodes.launch(id, 'peers', founders);
  };
  for (const id of ['a', 'b']) nodes.launch(id, 'peers', founders);
  nodes.launch('c', 'peers', founders, { engine: engines.paxos() });
  await nodes.pass(500);
  restart('c');
  await nodes.pass(ms);
  restart('a');
  expect(await nodes.write('c')).toBe(1);
  for (const id of founders) await nodes.ready(id);
  nodes.crash('b');
  restart('c');
  expect(await nodes.write('c')).toBe(2);
});
