/** Options of wrong types, from callers without TypeScript. */
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { expect, it } from 'vitest';
import { openReplicaHost } from '../src/replica/index.js';
import { Counter } from './counter.js';

const host = () => ({
  id: 'n1',
  membershipIds: ['n1'],
  storage: new MemoryNodeStorage('7'.repeat(32)),
  transport: new MemoryNetwork().transport('n1'),
});
const invalid = (message: RegExp) => ({
  code: 'INVALID_ARGUMENT',
  message: expect.stringMatching(message),
});

it.each([
  [undefined, /options of the host is undefined: it must be an object/],
  // A string would otherwise be treated as a list of one-letter ids.
  [{ membershipIds: 'n1' }, /membershipIds is "n1": it must be an array/],
  [{ storage: undefined }, /storage is undefined/],
  [{ transport: {} }, /transport.start is undefined: it must be a function/],
  [{ clock: 5 }, /clock is 5/],
  [{ onEvent: 'x' }, /onEvent is "x"/],
])('openReplicaHost rejects %s', async (wrong, message) => {
  const options = wrong && { ...host(), ...wrong };
  await expect(Reflect.apply(openReplicaHost, undefined, [options])).rejects.toMatchObject(invalid(message));
});

it('openGroup names the first invalid option', async () => {
  const node = await openReplicaHost(host());
  const right = { createEngine: createRaftEngine, codec: raftMessageCodec, stateMachine: new Counter() };
  const machine = (more: object) => ({ stateMachine: Object.assign(new Counter(), more) });
  const cases: readonly [object, RegExp][] = [
    [{ createEngine: 5 }, /createEngine is 5: it must be a function/],
    [{ codec: {} }, /codec.encode is undefined/],
    [{ limits: 5 }, /limits is 5/],
    [{ skipCommands: 5 }, /skipCommands is 5: it must be an array/],
    [machine({ digest: async () => Promise.reject(new Error('late')) }), /digest\(\) .* a promise: it must/],
    [machine({ settings: { words: 'x'.repeat(5_000_000) } }), /settings of the state machine take/],
    [machine({ settings: { words: {} } }), /setting words of the state machine is an object/],
  ];
  for (const [wrong, message] of cases) {
    const open = () => Reflect.apply(node.openGroup, node, [{ ...right, ...wrong }]);
    expect(open).toThrow(message);
  }
  const replica = node.openGroup(right);
  await replica.waitForLeader();
  await node.close();
});

it('a replica rejects arguments of wrong types, and shares no membership with its caller', async () => {
  const node = await openReplicaHost(host());
  const replica = node.openGroup({
    createEngine: createRaftEngine,
    codec: raftMessageCodec,
    stateMachine: new Counter(),
  });
  await replica.waitForLeader();
  const command = Uint8Array.of(1);
  for (const [method, values, message] of [
    [replica.propose, [command, 500], /options is 500/],
    [replica.propose, [command, null], /options is null/],
    [replica.read, [], /query is undefined/],
    [replica.readBounded, [() => 1], /maxStalenessMs is undefined/],
    [replica.transferLeadership, [Symbol('n2')], /a node id/],
  ] as const)
    await expect(Reflect.apply(method, replica, values)).rejects.toMatchObject(invalid(message));
  expect(() => Reflect.apply(replica.onEvent, replica, [5])).toThrow(/listener is 5/);
  await replica.propose(command);
  const memberships = () => [replica.status().engine.membership, replica.status().applied?.membership];
  for (const membership of memberships()) Reflect.set(membership?.members ?? [], 'length', 0);
  expect(memberships().map((membership) => membership?.members.length)).toEqual([1, 1]);
  await node.close();
});
