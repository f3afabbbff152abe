import { readRecording, replayRun } from '@synod/core/recording';
import { raftMessageCodec, restoreRaftEngine } from '@synod/raft';
import { drawScript, recordScript, runScript, type Script } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { registersOnRaft } from './raft-under-test.js';

const drawn = drawScript(4, { ticks: 220, faults: ['loss', 'campaign'], nodes: 3 });
const script: Script = {
  ...drawn,
  recovers: false,
  steps: [
    ...drawn.steps,
    { atUs: 4_000_000, fault: { type: 'crash', node: 'n1', downUs: 500_000, whileSaving: false } },
    { atUs: 8_000_000, fault: { type: 'crash', node: 'leader', downUs: 500_000, whileSaving: false } },
  ],
};

describe('recordings of a run', () => {
  it('can be replayed for every start of every engine with the same result', () => {
    const blocks: Uint8Array[] = [];
    recordScript(script, registersOnRaft, { write: (block) => blocks.push(block) });
    const runs = readRecording(blocks).map((run) =>
      replayRun(run, { codec: raftMessageCodec, restore: restoreRaftEngine }),
    );
    expect(runs.length).toBeGreaterThan(script.nodes);
    for (const { difference, end, checks } of runs) {
      expect(difference).toBeUndefined();
      expect(end?.reason).toMatch(/^the (simulation finished|node was restarted)$/);
      expect(checks).toBeGreaterThan(1);
    }
    expect(runs.reduce((sum, { lastStep }) => sum + lastStep, 0)).toBeGreaterThan(500);
  });

  it('do not change the run', () => {
    expect(recordScript(script, registersOnRaft, { write: () => {} }).traceHash).toBe(
      runScript(script, registersOnRaft).traceHash,
    );
  });
});
