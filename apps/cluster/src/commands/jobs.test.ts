import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { embed } from '@synod/etcd-server';
import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { addJobsCommand } from './jobs.js';

function jobs(...args: readonly string[]): Promise<Command> {
  const program = new Command();
  addJobsCommand(program);
  return program.parseAsync(['jobs', ...args], { from: 'user' });
}

it('a URL is not taken for the name of a schedule', async () => {
  const pausing = jobs('pause', 'http://127.0.0.1:2379');
  await expect(pausing).rejects.toThrow('the name of the schedule is missing');
});

it('a URL gets the token in --token-file, but not the one that the environment names', async () => {
  const folder = await fs.mkdtemp(path.join(os.tmpdir(), 'synod-jobs-'));
  onTestFinished(() => fs.rm(folder, { recursive: true }));
  const token = 'the-token-of-the-clients';
  const file = path.join(folder, 'token');
  await fs.writeFile(file, token);
  await using store = await embed({
    id: 'n1',
    directory: path.join(folder, 'n1'),
    serve: { port: 0, token },
  });
  const pause = ['pause', 'invoices', store.endpoint ?? ''];
  await expect(jobs(...pause, '--token-file', file)).rejects.toThrow('"invoices" does not exist');
  vi.stubEnv('SYNOD_CLIENT_TOKEN_FILE', file);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(jobs(...pause)).rejects.toThrow('has no token');
});
