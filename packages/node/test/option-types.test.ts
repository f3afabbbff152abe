/** Options of wrong types, from callers without TypeScript. */
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { expect, it } from 'vitest';
import { memoryPlatform, openNode } from '../src/index.js';
import { internalsOf } from '../src/internal.js';
import { Counter } from './counter.js';

const platform = (wrong: object = {}) => ({
  ...memoryPlatform('n1', new MemoryNetwork(), new MemoryNodeStorage('7'.repeat(32))),
  ...wrong,
});
const right = () => ({ id: 'n1', platform: platform(), machine: new Counter() });
const machine = (more: object) => ({ machine: Object.assign(new Counter(), more) });
const invalid = (message: RegExp) => ({
  code: 'INVALID_ARGUMENT',
  message: expect.stringMatching(message),
});

it.each([
  [undefined, /options is undefined: it must be an object/],
  // A string would otherwise be treated as a list of one-letter ids.
  [{ peers: 'n1' }, /peers is "n1": it must be an object/],
  [{ peers: ['n1'] }, /a property for each node/],
  [{ founders: ['n1'] }, /"founders" in options is not known.*peers/],
  [{ evaluate: () => {} }, /"evaluate" in options is not known/],
  [{ cluster: 'orders' }, /cluster is an option of the platform/],
  [{ join: 'ws://127.0.0.1:1' }, /this platform has no addresses/],
  [{ platform: undefined }, /platform is undefined/],
  [{ platform: platform({ storage: undefined }) }, /storage is undefined/],
  [{ platform: platform({ transport: {} }) }, /transport.start is undefined: it must be a function/],
  [{ platform: platform({ clock: 5 }) }, /clock is 5/],
  [{ platform: platform({ defer: 5 }) }, /defer is 5/],
  [{ onEvent: 'x' }, /onEvent is "x"/],
  [{ limits: 5 }, /limits is 5/],
  [machine({ digest: async () => Promise.reject(new Error('late')) }), /digest\(\) .* a promise: it must/],
  [machine({ settings: { words: 'x'.repeat(5_000_000) } }), /settings of the state machine take/],
  [machine({ settings: { words: {} } }), /setting words of the state machine is an object/],
  [machine({ settings: { words: '\ud83d' } }), /setting words of the state machine has half/],
  [machine({ settings: { '\ud83d': 1 } }), /name of a setting of the state machine has half/],
  [machine({ machineKind: '\ud83d' }), /machineKind has half/],
])('openNode rejects wrong option %#', async (wrong, message) => {
  const options = wrong && { ...right(), ...wrong };
  await expect(Reflect.apply(openNode, undefined, [options])).rejects.toMatchObject(invalid(message));
});

it('peers found the cluster on a platform without addresses', async () => {
  const node = await openNode({ ...right(), peers: { n1: 'memory', n2: 'memory' } });
  expect(node.status().founders).toEqual(['n1', 'n2']);
  await node.stop();
});

it('a node rejects arguments of wrong types, and shares no membership with its caller', async () => {
  const node = internalsOf(await openNode(right()));
  await node.waitForLeader();
  const command = Uint8Array.of(1);
  for (const [method, values, message] of [
    [node.propose, [command, 500], /options is 500/],
    [node.propose, [command, null], /options is null/],
    [node.read, [], /query is undefined/],
    [node.readBounded, [() => 1], /stalenessMsMax is undefined/],
    [node.transferLeadership, [Symbol('n2')], /a node id/],
  ] as const)
    await expect(Reflect.apply(method, node, values)).rejects.toMatchObject(invalid(message));
  expect(() => Reflect.apply(node.onEvent, node, [5])).toThrow(/listener is 5/);
  await node.propose(command);
  const memberships = () => {
    const { engine, applied } = node.status();
    return [engine.membership, engine.appliedMembership, applied?.membership];
  };
  for (const membership of memberships()) Reflect.set(membership?.members ?? [], 'length', 0);
  expect(memberships().map((membership) => membership?.members.length)).toEqual([1, 1, 1]);
  await node.stop();
});
