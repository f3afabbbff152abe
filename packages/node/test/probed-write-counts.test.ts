/** When the write count in a probe stops its receiver. `other-histories.slow.test.ts` of `synod` uses real copies. */
import { assert, expect, it, vi } from 'vitest';
import type { Probe } from '../src/contracts/member-request.js';
import { AddressedNodes, addressOf } from './addressed-nodes.js';

/** Returns a cluster whose only voter is a. It has recorded the address of z, which is not a member. */
async function onlyVoter(): Promise<AddressedNodes> {
  const nodes = new AddressedNodes('raft');
  nodes.wipe('a');
  await nodes.storages.get('a')?.incarnations.mark('peer-addresses', '[["z", ["z:7000", ""]]]');
  await nodes.found(['a']);
  return nodes;
}

/** Sends a the probe of z, which knows of writes that a lacks. Returns the code of the refusal, if there is one. */
async function probe(nodes: AddressedNodes, changes: Partial<Probe> = {}): Promise<string | undefined> {
  const { cluster, engine, epoch, platform } = nodes.node('a');
  const { incarnations } = platform.storage;
  const answer = nodes.answer('a', {
    type: 'probe',
    id: 'z',
    cluster,
    engine,
    epoch,
    founders: ['a'],
    incarnation: 'e'.repeat(32),
    urls: {},
    address: addressOf('z'),
    hasLeader: true,
    joins: false,
    receiver: { id: 'a', incarnation: incarnations.own },
    seen: { processId: 1, writes: 1000 },
    ...changes,
  });
  return await answer.then(
    () => undefined,
    (error) => error.code ?? String(error),
  );
}

it('a sole voter stops if a probe shows that it lacks writes', async () => {
  const nodes = await onlyVoter();
  expect(await probe(nodes)).toBe('DATA_LOST');
  await nodes.until(() => nodes.failures.has('a'));
  expect(nodes.failures.get('a')).toBe('DATA_LOST');
});

it.each<[string, Partial<Probe>, string | undefined]>([
  ['no count', { seen: undefined }, undefined],
  ['a count that it has reached', { seen: { processId: 1, writes: 0 } }, undefined],
  ['an invalid count', { seen: { processId: 1, writes: 1000.5 } }, 'INVALID_ARGUMENT'],
  ['an invalid process id', { seen: { processId: -1, writes: 1000 } }, 'INVALID_ARGUMENT'],
  ['no incarnation of the receiver', { receiver: { id: 'a', incarnation: undefined } }, undefined],
  ['another epoch', { epoch: '1-0123456789abcdef' }, 'WRONG_EPOCH'],
  ['an unexpected address', { address: 'ws://copy:7000' }, 'WRONG_ADDRESS'],
])('a sole voter keeps running after a probe with %s', async (_, changes, code) => {
  const nodes = await onlyVoter();
  expect(await probe(nodes, changes)).toBe(code);
  expect(await nodes.write('a')).toBe(2);
});

it('a sole voter ignores the count in the probe of a member', async () => {
  const nodes = await onlyVoter();
  await nodes.ended(nodes.node('a').members.add('z', addressOf('z')));
  expect(await probe(nodes)).toBeUndefined();
  expect(await nodes.write('a')).toBe(2);
});

it('one of several voters ignores the count in a probe', async () => {
  const nodes = await onlyVoter();
  await nodes.join('b', 'a', 'voter');
  expect(await probe(nodes)).toBeUndefined();
  expect(await nodes.write('a')).toBe(2);
});

it('a node sends the count only to the address in its options, and not to another one in its log', async () => {
  const nodes = await onlyVoter();
  await nodes.join('b', 'a', 'learner');
  for (const id of ['a', 'b']) nodes.crash(id);
  nodes.launch('b', 'none', [], { addresses: { a: { peer: addressOf('copy') } } });
  await nodes.pass(50);
  const { network } = nodes.node('b').platform;
  assert(network !== undefined);
  const ask = vi.spyOn(network, 'askToJoin');
  await nodes.pass(400);
  const probeWith = (seen: unknown) => expect.objectContaining({ type: 'probe', seen });
  expect(Object.fromEntries(ask.mock.calls)).toEqual({
    [addressOf('copy')]: probeWith(expect.anything()),
    [addressOf('a')]: probeWith(undefined),
  });
});
