import { expect, it } from 'vitest';
import { describeStep } from './describe-step.js';
import type { Step } from './trace.js';

it.each([
  ['paxos', 'logs: elected for term 2050', 'logs: elected for ballot 2.2'],
  ['paxos', 'logs: ballot 2050 preempted it', 'logs: ballot 2.2 preempted it'],
  ['raft', 'logs: elected for term 2050', 'logs: elected for term 2050'],
] as const)('with %s, writes "%s" as "%s"', (engine, note, text) => {
  const step: Partial<Step> = { notes: [note], events: [] };
  expect(describeStep(step as Step, engine)).toEqual([{ text }]);
});
