import { describe, expect, it } from 'vitest';
import { readEngineFlags } from './node-flags.js';

const flags = {
  engine: 'raft',
  electionTimeoutMs: '500',
  heartbeatMs: '100',
  snapshotEntries: '10000',
  retainedEntries: '5000',
  recordBytesMax: '4096',
};

describe('--skip-command', () => {
  it('specifies commands by index and term', () => {
    expect(readEngineFlags(flags).settings.skipCommands).toEqual([]);
    expect(readEngineFlags({ ...flags, skipCommand: '1207@3,1300@4' }).settings.skipCommands).toEqual([
      { index: 1207, term: 3 },
      { index: 1300, term: 4 },
    ]);
  });

  it.each(['', '1207', '1207@', '@3', '1207@3,', '12.5@3', '-1@3'])(
    'refuses "%s" and shows the format',
    (skipCommand) => {
      expect(() => readEngineFlags({ ...flags, skipCommand })).toThrow(
        /it must be INDEX@TERM, such as 1207@3/,
      );
    },
  );
});
