/** Runs Multi-Paxos in `simulateEngine` as a user passes it: without the optional information for the checks. */
import { registerWorkload, simulateEngine } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { createMultiPaxosEngine, multiPaxosMessageCodec } from '../src/index.js';

it("simulateEngine does not apply Raft's rules for logs to Multi-Paxos", () => {
  const { explanation, answered } = simulateEngine({
    engine: { create: createMultiPaxosEngine, codec: multiPaxosMessageCodec },
    workload: registerWorkload(),
    seeds: [1, 3],
    ticks: 200,
    shrinks: false,
  });
  expect(explanation).toBe('');
  expect(answered).toBeGreaterThan(0);
});
