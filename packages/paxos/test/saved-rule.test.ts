/** A node restarts only with the quorum rule with which it has saved its state. */
import { DurableState, type RecoveredState } from '@synod/core';
import { describe, expect, it } from 'vitest';
import {
  createMultiPaxosEngine,
  decodeHardState,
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

/** Returns what an engine saves when it starts, before it has promised or accepted anything. */
function firstSave(
  engine: ReturnType<typeof createMultiPaxosEngine>,
  before?: RecoveredState,
): RecoveredState {
  const disk = new DurableState(before);
  disk.apply(engine.takeEffects()?.save ?? expect.unreachable());
  return disk.recover();
}

/** Each function starts a node with a rule, and returns a function that restarts it. */
const protocols = {
  'Multi-Paxos'(first: Rule) {
    const recovered = firstSave(createMultiPaxosEngine({ ...node, quorums: first }));
    return (quorums: Rule) => createMultiPaxosEngine({ ...node, quorums, recovered });
  },
  'single-decree Paxos'(first: Rule) {
    const paxos = new SingleDecreePaxos({ ...node, quorums: first });
    paxos.step({ type: 'propose', value: Uint8Array.of(1) });
    const recovered = paxos.takeEffects()?.save?.record;
    return (quorums: Rule) => new SingleDecreePaxos({ ...node, quorums, recovered });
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
    const { hardState = [] } = firstSave(createMultiPaxosEngine(node));
    expect(() => decodeHardState(Uint8Array.of(...hardState, 0))).toThrow('not the fingerprint');
  });
});
