import { describe, expect, it } from 'vitest';
import { readFlags } from './flags.js';

describe('--skip-commands', () => {
  it('specifies commands by index and term', async () => {
    expect((await readFlags('node', [])).settings.skipCommands).toEqual([]);
    expect((await readFlags('node', ['--skip-commands', '1207@3,1300@4'])).settings.skipCommands).toEqual([
      { index: 1207, term: 3 },
      { index: 1300, term: 4 },
    ]);
  });

  it.each(['', '1207', '1207@', '@3', '1207@3,', '12.5@3', '-1@3'])(
    'refuses "%s" and shows the format',
    async (list) => {
      await expect(readFlags('node', ['--skip-commands', list])).rejects.toThrow(
        /it must be INDEX@TERM, such as 1207@3/,
      );
    },
  );
});
