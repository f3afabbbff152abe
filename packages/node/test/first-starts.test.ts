/** First starts that end before the node is admitted. `first-starts.slow.test.ts` has a table of more cases. */
import { SynodError } from '@synod/core';
import { expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { hang } from './nodes.js';

it('a node that stops just after joining does not found a second cluster', async () => {
  const nodes = new AddressedNodes('raft');
  await nodes.found(['a']);
  nodes.connects = false;
  nodes.launch('x', 'join', ['a']);
  await nodes.until(() => nodes.node('a').members.known().members.length === 2);
  nodes.crash('x');
  nodes.launch('x', 'none', []);
  await nodes.until(() => nodes.failures.has('x') || nodes.isAdmitted('x'));
  expect(nodes.failures.get('x')).toBe('INVALID_ARGUMENT');
});

it('a first start on a full disk fails before the node joins', async () => {
  const nodes = new AddressedNodes('raft');
  await nodes.found(['a']);
  const mark = () => Promise.reject(new SynodError({ code: 'STORAGE_FULL', message: 'the disk is full' }));
  nodes.launch('x', 'join', ['a'], {
    breakStorage: ({ incarnations }) => Object.assign(incarnations, { mark }),
  });
  await nodes.pass(200);
  expect(nodes.failures.get('x')).toBe('STORAGE_FULL');
  expect(nodes.node('a').members.known().members).toHaveLength(1);
});

it('a node that was only started alone can found its cluster later', async () => {
  const nodes = new AddressedNodes('raft');
  nodes.launch('x', 'none', [], {
    breakStorage: ({ incarnations }) => Object.assign(incarnations, { admit: hang }),
  });
  await nodes.pass(700);
  nodes.crash('x');
  nodes.launch('x', 'none', []);
  expect(await nodes.write('x')).toBe(1);
});
