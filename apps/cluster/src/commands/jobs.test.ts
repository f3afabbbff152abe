import { Command } from 'commander';
import { expect, it } from 'vitest';
import { addJobsCommand } from './jobs.js';

it('a URL is not taken for the name of a schedule', async () => {
  const program = new Command();
  addJobsCommand(program);
  const pausing = program.parseAsync(['jobs', 'pause', 'http://127.0.0.1:2379'], { from: 'user' });
  await expect(pausing).rejects.toThrow('the name of the schedule is missing');
});
