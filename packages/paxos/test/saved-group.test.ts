/** A node restarts only with the founders and the quorum rule with which it has saved its state. */
import { DurableState, logStart, type RecoveredState } from '@synod/core';
import { SteppedCluster } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import {
  createMultiPaxosEngine,
  decodeHardState,
  multiPaxosMessageCodec,
  type QuorumRule,
  restoreMultiPaxosEngine,
  SingleDecreePaxos,
} from '../src/index.js';

type Rule = QuorumRule | undefined;

const node = { id: 'a', members: ['a', 'b', 'c', 'd'] };

const sizes = (phase1: number, phase2: number): Rule => ({ type: 'sizes', phase1, phase2 });
const weighted = (weights: Record<string, number>): Rule => ({
  type: 'weighted',
  weights,
  phase1: 4,
  phase2: 4,
});
const grid = (...rows: string[]): Rule => ({ type: 'grid', rows: rows.map((row) => [...row]) });

/** Each row has one rule in several spellings. */
const rules: readonly (readonly Rule[])[] = [
  [undefined, { type: 'majority' }],
  [sizes(3, 2), { phase2: 2, phase1: 3, type: 'sizes' }],
  [sizes(2, 3)],
  [sizes(3, 3)],
  [sizes(4, 4), weighted({})],
  [weighted({ a: 2, b: 3 }), weighted({ b: 3, a: 2 }), weighted({ c: 1, b: 3, a: 2 })],
  [weighted({ a: 3, b: 2 })],
  [weighted({ a: 2, b: 3, c: 0 })],
  [grid('ab', 'cd'), grid('cd', 'ab'), grid('dc', 'ba')],
  [grid('ac', 'bd')],
  [grid('a', 'bcd')],
];

/** Returns what an engine saves when it starts and promises a ballot. */
function firstSave(
  engine: ReturnType<typeof createMultiPaxosEngine>,
  before?: RecoveredState,
): RecoveredState {
  const disk = new DurableState(before);
  engine.step({
    type: 'receive',
    message: { type: 'prepare', from: 'b', to: 'a', ballot: 1026, slot: 1, transferBallot: 0 },
  });
  disk.apply(engine.takeEffects()?.save ?? expect.unreachable());
  return disk.recover();
}

/** Each function starts a node with a rule, and returns a function that restarts it. */
const protocols = {
  'Multi-Paxos'(first: Rule) {
    const recovered = firstSave(createMultiPaxosEngine({ ...node, quorums: first }));
    return (quorums: Rule, members = node.members) =>
      createMultiPaxosEngine({ ...node, members, quorums, recovered });
  },
  'single-decree Paxos'(first: Rule) {
    const paxos = new SingleDecreePaxos({ ...node, quorums: first });
    paxos.step({ type: 'propose', value: Uint8Array.of(1) });
    const recovered = paxos.takeEffects()?.save?.record;
    return (quorums: Rule, members = node.members) =>
      new SingleDecreePaxos({ ...node, members, quorums, recovered });
  },
};

const refusal = expect.objectContaining({
  code: 'INVALID_ARGUMENT',
  message: expect.stringMatching(/^quorums is .*start it with its previous quorums/),
});

describe.each(Object.entries(protocols))('%s', (_, start) => {
  it('restarts with every spelling of its rule, and with no other rule', () => {
    for (const spellings of rules) {
      const restart = start(spellings[0]);
      for (const rule of rules.flat()) {
        if (spellings.includes(rule)) restart(rule);
        else expect(() => restart(rule), JSON.stringify([spellings[0], rule])).toThrow(refusal);
      }
    }
  });

  it('restarts with its founders in any order, and says how to grow the group', () => {
    const restart = start(undefined);
    restart(undefined, ['d', 'c', 'b', 'a']);
    expect(() => restart(undefined, [...node.members, 'e'])).toThrow(/given as a, b, c, d, e.*grow/);
  });
});

describe('the rule of Multi-Paxos', () => {
  const quorums = sizes(3, 2);

  it('is kept by later saves, and checked during the repair of a damaged log', () => {
    const first = firstSave(createMultiPaxosEngine({ ...node, quorums }));
    const second = firstSave(createMultiPaxosEngine({ ...node, quorums, recovered: first }), first);
    const recovered = { ...second, damage: { reason: 'a test', term: 0, starts: 2 } };
    expect(() => createMultiPaxosEngine({ ...node, recovered })).toThrow(refusal);
  });

  it('is saved by an engine that was restored from a checkpoint', () => {
    const checkpoint = createMultiPaxosEngine({ ...node, quorums }).checkpoint?.() ?? expect.unreachable();
    const recovered = firstSave(restoreMultiPaxosEngine(checkpoint));
    expect(() => createMultiPaxosEngine({ ...node, recovered })).toThrow(refusal);
  });

  it('is not read from other bytes at the end of a hard state', () => {
    expect(() => decodeHardState(Buffer.from('508208000100' + '0178', 'hex'))).toThrow('not the fingerprint');
  });
});

/** These bytes are on users' disks. Node `a` has promised the ballot 1026, and in single-decree Paxos voted for 7. */
describe.each([
  ['majorities', undefined, ''],
  ['sizes', sizes(3, 2), '1039373834313132386130653663383235'],
  ['weights', weighted({ a: 2, b: 3 }), '1037303432626633356632643230336263'],
  ['a grid', grid('ab', 'cd'), '1066653132323535623931343533386465'],
])('a state with %s', (_, quorums, rule) => {
  const founders = '1036396632616365363933616333633337';
  const other = { ...node, quorums: sizes(2, 3) };
  const hex = (bytes: Uint8Array | undefined) => Buffer.from(bytes ?? []).toString('hex');

  it('opens in Multi-Paxos from format version 1, and is saved in version 2', () => {
    const recovered = {
      discarded: logStart,
      entries: [],
      hardState: Buffer.from(`508208000100${rule}`, 'hex'),
    };
    expect(() => createMultiPaxosEngine({ ...other, recovered })).toThrow(refusal);
    const hardState = createMultiPaxosEngine({ ...node, quorums, recovered }).takeEffects()?.save?.hardState;
    expect(hex(hardState)).toBe(`518208000200${rule || '00'}${founders}00`);
    const restarted = createMultiPaxosEngine({
      ...node,
      quorums,
      recovered: { ...recovered, ...(hardState && { hardState }) },
    });
    expect(restarted.status().term).toBe(1026);
  });

  it('opens in single-decree Paxos from format version 1, and is saved in version 2', () => {
    const recovered = Buffer.from(`0182088208010700${rule}`, 'hex');
    expect(() => new SingleDecreePaxos({ ...other, recovered })).toThrow(refusal);
    const paxos = new SingleDecreePaxos({ ...node, quorums, recovered });
    paxos.step({ type: 'receive', message: { type: 'prepare', from: 'b', to: 'a', ballot: 2050 } });
    const record = paxos.takeEffects()?.save?.record;
    expect(hex(record)).toBe(`0282108208010700${rule || '00'}${founders}`);
    expect(new SingleDecreePaxos({ ...node, quorums, recovered: record }).status().promised).toBe(2050);
  });
});

describe.each([
  ['founders', { members: [...node.members, 'e'] }],
  ['quorums', { quorums: sizes(3, 2) }],
])('a node with other %s', (_, edit) => {
  it('is ignored by single-decree Paxos', () => {
    const edited = new SingleDecreePaxos({ ...node, id: 'b', ...edit });
    edited.step({ type: 'propose', value: Uint8Array.of(1) });
    edited.step({ type: 'saved', sequence: edited.takeEffects()?.save?.sequence ?? 0 });
    const paxos = new SingleDecreePaxos(node);
    paxos.step({ type: 'receive', message: edited.takeEffects()?.send[0] ?? expect.unreachable() });
    expect(paxos.takeEffects()).toBeUndefined();
    expect(paxos.status()).toMatchObject({ promised: 0, foreignPeers: [{ id: 'b' }] });
  });

  it('is ignored by Multi-Paxos, and the explanation says so', () => {
    const cluster = new SteppedCluster({
      ids: node.members,
      codec: multiPaxosMessageCodec,
      create: ({ id, recovered }) =>
        createMultiPaxosEngine({ ...node, id, recovered, ...(id === 'd' && edit) }),
    });
    cluster.elect('a');
    cluster.propose('a', 'x');
    cluster.tick(5);
    expect(['c', 'd'].map((id) => cluster.node(id).commands)).toEqual([['x'], []]);
    expect(cluster.node('d').engine.status().explanation).toContain('ignores a, because');
  });
});

describe('options that their owner edits after the start', () => {
  it('do not change the rule of Multi-Paxos', () => {
    const quorums = { type: 'sizes' as const, phase1: 3, phase2: 2 };
    const engine = createMultiPaxosEngine({ ...node, quorums });
    const before = engine.fingerprint();
    quorums.phase1 = 4;
    expect(engine.fingerprint()).toBe(before);
  });

  it('do not change a clone of a single-decree node', () => {
    const rows = [
      ['a', 'b'],
      ['c', 'd'],
    ];
    const members = node.members.map((id, at) => ({ id, ordinal: at + 1, role: 'voter' as const }));
    const membership = { members, outgoingVoters: [] };
    const original = new SingleDecreePaxos({ id: 'a', membership, quorums: { type: 'grid', rows } });
    rows[0]?.pop();
    members.pop();
    expect(original.clone().status()).toEqual(original.status());
  });
});
