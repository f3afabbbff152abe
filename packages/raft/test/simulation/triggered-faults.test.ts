import {
  describeScript,
  drawScript,
  parseScript,
  runScript,
  type Script,
  type TriggeredFault,
} from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { registersOnRaft } from './raft-under-test.js';

const quiet: Script = { ...drawScript(3, { ticks: 400, nodes: 3, faults: [] }), steps: [] };

function withTriggeredFault(change: Partial<TriggeredFault>): Script {
  const fault: TriggeredFault = {
    type: 'triggered',
    when: 'leads',
    each: 1,
    times: 100,
    afterUs: 1000,
    forUs: 60_000_000,
    fault: { type: 'isolate', node: 'it', direction: 'both', forUs: 3_000_000 },
    ...change,
  };
  return { ...quiet, steps: [{ atUs: 0, fault }] };
}

describe('a triggered fault', () => {
  it('affects the node that triggers it, every time', () => {
    const withoutFault = runScript(quiet, registersOnRaft);
    const run = runScript(withTriggeredFault({}), registersOnRaft);
    expect(run.finding).toBeUndefined();
    expect(run.faults.triggered).toBeGreaterThan(1);
    expect(run.faults.isolate).toBe(run.faults.triggered);
    expect(run.leaderTerms).toBeGreaterThan(withoutFault.leaderTerms);
  });

  it('occurs at most as often as specified, and only at every n-th situation', () => {
    expect(runScript(withTriggeredFault({ times: 1 }), registersOnRaft).faults.triggered).toBe(1);
    const everyTime =
      runScript(withTriggeredFault({ when: 'commits', times: 1000 }), registersOnRaft).faults.triggered ?? 0;
    const everyTenth =
      runScript(withTriggeredFault({ when: 'commits', each: 10 }), registersOnRaft).faults.triggered ?? 0;
    expect(everyTenth).toBeGreaterThan(0);
    expect(everyTenth).toBeLessThan(everyTime);
  });

  it('does not occur after its time has expired', () => {
    expect(runScript(withTriggeredFault({ forUs: 1 }), registersOnRaft).faults).toEqual({});
  });

  it('is the same after a round trip through JSON, and has a description', () => {
    const script = withTriggeredFault({});
    const kept = parseScript(JSON.stringify(script));
    expect(runScript(kept, registersOnRaft).traceHash).toBe(runScript(script, registersOnRaft).traceHash);
    expect(describeScript(script).join('\n')).toMatch(
      /triggered: 1 ms after a node leads.*isolate {2}node it/,
    );
  });

  it('is refused if its trigger is unknown, or if its fault is a triggered fault itself', () => {
    const text = JSON.stringify(withTriggeredFault({}));
    expect(() => parseScript(text.replace('"leads"', '"unknown"'))).toThrow(/steps/);
    expect(() => parseScript(text.replace('"isolate"', '"triggered"'))).toThrow(/steps/);
  });
});

describe('the fault echo', () => {
  it('delivers messages again much later, which violates no invariant', () => {
    const fault = { type: 'echo', chance: 0.5, lateUs: 4_000_000, forUs: 20_000_000 } as const;
    const run = runScript({ ...quiet, steps: [{ atUs: 0, fault }] }, registersOnRaft);
    expect(run.finding).toBeUndefined();
    expect(run.coverage['message delivered again late']).toBeGreaterThan(100);
  });
});

describe('drawScript', () => {
  it('draws the length of the run unless it is given', () => {
    const lengths = new Set(Array.from({ length: 40 }, (_, seed) => drawScript(seed).ticks));
    expect([...lengths].sort((left, right) => left - right)).toEqual([150, 300, 600, 2000]);
    expect(drawScript(1, { ticks: 77 }).ticks).toBe(77);
  });
});
