import { type RecordedLine, RecordingReplay, readRecordedLine } from '@synod/core/recording';
import { createRaftEngine, type RaftMessage, raftMessageCodec } from '@synod/raft';
import { describe, expect, it } from 'vitest';
import { drawScript, readRecordedInput, recordScript, runScript, type Script } from '../src/index.js';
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

function record(): { readonly lines: readonly string[]; readonly traceHash: string } {
  const lines: string[] = [];
  const options = { retainedEntries: 100 };
  const { traceHash } = recordScript(script, registersOnRaft, {
    write: (line) => lines.push(line),
    optionsOf: () => options,
  });
  return { lines, traceHash };
}

function replay(lines: readonly string[]): RecordingReplay<RaftMessage> {
  const replayed = new RecordingReplay({
    codec: raftMessageCodec,
    createEngine: (start, options) => createRaftEngine({ ...options, ...start }),
  });
  for (const line of lines) replayed.line(line);
  return replayed;
}

describe('recordings of a run', () => {
  it('can be replayed for every start of every engine with the same result', () => {
    const { lines } = record();
    const runs = replay(lines).runs();
    expect(runs.length).toBeGreaterThan(script.nodes);
    for (const { difference, end, checks } of runs) {
      expect(difference).toBeUndefined();
      expect(end).toBeDefined();
      expect(checks).toBeGreaterThan(0);
    }
    expect(runs.reduce((sum, { steps }) => sum + steps, 0)).toBeGreaterThan(500);
  });

  it('do not change the run', () => {
    expect(record().traceHash).toBe(runScript(script, registersOnRaft).traceHash);
  });

  it('do not replay correctly if an input is missing', () => {
    const { lines } = record();
    const gone = lines.findIndex((line) => {
      const read: RecordedLine<RaftMessage> = readRecordedLine(line, raftMessageCodec);
      return 'input' in read && read.input.type === 'tick';
    });
    expect(gone).toBeGreaterThan(0);
    const runs = replay(lines.filter((_, at) => at !== gone)).runs();
    expect(runs.filter(({ difference }) => difference !== undefined)).toHaveLength(1);
  });

  it('rejects a line that is not an input', () => {
    expect(() => readRecordedInput('tick', raftMessageCodec)).toThrow(/JSON/);
    expect(() => readRecordedInput('{"atUs":1,"node":"n1","run":1}', raftMessageCodec)).toThrow(
      /contains an input/,
    );
    const odd =
      '{"atUs":1,"node":"n1","run":1,"input":{"type":"receive","from":"n2","to":"n1","bytes":"xy"}}';
    expect(() => readRecordedInput(odd, raftMessageCodec)).toThrow(/hexadecimal/);
  });
});
