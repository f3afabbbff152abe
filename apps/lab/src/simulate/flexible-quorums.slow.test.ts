/** Multi-Paxos under random faults with small phase-2 and large phase-1 quorums (Flexible Paxos, 2016). */
import { votersOf } from '@synod/core';
import { createMultiPaxosEngine, QuorumSystem } from '@synod/paxos';
import { drawScript, runScript } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { paxosSubject } from './engine-subjects.js';

const quorums = { type: 'sizes', phase1: 4, phase2: 2 } as const;

it('phase-2 quorums of two of five nodes violate no invariant', () => {
  const { engine, workload } = paxosSubject({
    createPaxos: ({ lease: _, ...options }) => createMultiPaxosEngine({ ...options, quorums }),
  });
  const decides: typeof engine.decides = (membership, holds) =>
    new QuorumSystem(votersOf(membership), quorums).phase2(holds) === 'won';
  let answered = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const script = drawScript(seed, {
      nodes: 5,
      ticks: 300,
      faults: ['crash', 'isolate', 'partition', 'triggered'],
    });
    // The recovery phase keeps only a majority running, which cannot elect a leader with these quorums.
    const report = runScript({ ...script, recovers: false }, { engine: { ...engine, decides }, workload });
    expect(report.finding, `seed ${seed}`).toBeUndefined();
    answered += report.answered;
  }
  expect(answered).toBeGreaterThan(500);
});
