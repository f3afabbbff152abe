/** Transfers of the leadership to a voter that cannot take over. */
import { expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';

it.each([
  { state: 'stopped', attempts: 0 },
  { state: 'lagging', attempts: 2 },
])('a transfer to a $state voter blocks writes $attempts times', async ({ state, attempts }) => {
  const nodes = new AddressedNodes('raft');
  const events: string[] = [];
  await nodes.found(['a', 'b', 'c'], { onEvent: ({ event }) => void events.push(event.type) });
  const { members } = nodes.node('a');
  await nodes.ended(members.transferLeadership('a'));
  if (state === 'stopped') nodes.crash('c');
  else nodes.lagging.add('c');
  await nodes.write('a');
  events.length = 0;
  const transfer = members.transferLeadership('c', { timeoutMs: 3000 });
  await expect(nodes.ended(transfer)).rejects.toMatchObject({ code: 'TIMED_OUT' });
  expect(events.filter((type) => type === 'transferStarted')).toHaveLength(attempts);
});

it.each(['a', 'b'])('execute on %s makes a single attempt at a transfer from a', async (caller) => {
  const nodes = new AddressedNodes('raft');
  await nodes.found(['a', 'b', 'c']);
  await nodes.ended(nodes.node('a').members.transferLeadership('a'));
  nodes.lagging.add('c');
  await nodes.write('a');
  const events: string[] = [];
  nodes.node('a').onEvent(({ event }) => events.push(event.type));
  const transfer = nodes.node(caller).members.execute({ type: 'transfer', to: 'c' }, 3000);
  await expect(nodes.ended(transfer)).rejects.toMatchObject({ code: 'TIMED_OUT' });
  expect(events.filter((type) => type === 'transferStarted')).toHaveLength(1);
});

it('a transfer succeeds if its target becomes the leader between two attempts', async () => {
  const nodes = new AddressedNodes('raft');
  await nodes.found(['a', 'b', 'c']);
  const { members } = nodes.node('a');
  await nodes.ended(members.transferLeadership('a'));
  nodes.lagging.add('c');
  await nodes.write('a');
  const transfer = members.transferLeadership('c', { timeoutMs: 3000 });
  await nodes.pass(2000);
  nodes.lagging.clear();
  await nodes.write('c');
  await nodes.ended(members.transferLeadership('c'));
  expect(await nodes.ended(transfer)).toBe('c');
});
