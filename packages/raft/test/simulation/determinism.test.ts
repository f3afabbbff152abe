import { drawScript, parseScript, runScript, type Script } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { registersOnRaft } from './raft-under-test.js';

describe('determinism', () => {
  it('gives the same trace hash for the same seed, and different ones for different seeds', () => {
    const hashes = [1, 2, 3, 1, 2, 3].map(
      (seed) => runScript(drawScript(seed, { ticks: 300 }), registersOnRaft).traceHash,
    );
    expect(hashes.slice(0, 3)).toEqual(hashes.slice(3));
    expect(new Set(hashes).size).toBe(3);
  }, 60_000);

  it('gives the same trace hash for a script after a round trip through JSON', () => {
    const script = drawScript(7, { ticks: 300 });
    const kept = parseScript(JSON.stringify(script));
    expect(runScript(kept, registersOnRaft).traceHash).toBe(runScript(script, registersOnRaft).traceHash);
  });

  it('keeps the times of all other faults when one kind of fault is removed', () => {
    const all = drawScript(5, { ticks: 5000 });
    const kinds = [...new Set(all.steps.map(({ fault }) => fault.type))];
    for (const dropped of kinds) {
      const others = ({ steps }: Script) => steps.filter(({ fault }) => fault.type !== dropped);
      const atFixedTimes = (script: Script) =>
        others(script).filter(({ fault }) => fault.type !== 'triggered');
      const fewer = drawScript(5, { ticks: 5000, faults: kinds.filter((kind) => kind !== dropped) });
      // Triggered faults contain faults of other kinds, which are removed with their kind.
      expect(others(all)).toEqual(expect.arrayContaining(others(fewer)));
      if (dropped !== 'triggered') expect(atFixedTimes(fewer)).toEqual(atFixedTimes(all));
    }
  });

  it('refuses text that is not a script', () => {
    expect(() => parseScript('text')).toThrow(/JSON/);
    expect(() => parseScript('{"seed":1}')).toThrow(/steps/);
  });
});
