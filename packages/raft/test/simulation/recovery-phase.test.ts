import { drawScript, runScript } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { registersOnRaft } from './raft-under-test.js';

describe('the recovery phase', () => {
  it('ends all pauses, and delivers the events that they delayed', () => {
    const quiet = drawScript(2699, { nodes: 3, ticks: 600, faults: [] });
    const pause = (node: string) => ({
      atUs: 26_000_000,
      fault: { type: 'pause', node, forUs: 90_000_000 } as const,
    });
    const script = { ...quiet, steps: [pause('n1'), pause('n2'), pause('n3')] };
    expect(runScript(script, registersOnRaft).finding).toBeUndefined();
  });
});
