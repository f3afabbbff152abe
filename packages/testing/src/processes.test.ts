import * as fs from 'node:fs';
import * as net from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import {
  cleanUp,
  eventually,
  needs,
  requireProgram,
  reservePorts,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from './processes.js';

afterEach(cleanUp);

it(...needs('POSIX', 'collects the output of a process, and reports it if the process fails'), async () => {
  const shell = new Subprocess(['sh', '-c', 'cat; echo problem >&2; exit 3'], { input: 'text' });
  expect(await shell.ended).toEqual({ code: 3, signal: null, stdout: 'text', stderr: 'problem\n' });
  await expect(shell.result()).rejects.toThrow(/exit code 3:\n.*problem/);
  await expect(shell.printed('ready')).rejects.toThrow('did not print ready');
  // A search of the PATH would end with EACCES if the user may not read one of its directories.
  await expect(new Subprocess(['./no-such-program']).result()).rejects.toThrow('ENOENT');
});

it(...needs('POSIX', 'cleanUp kills descendants and removes directories'), async () => {
  const directory = await temporaryDirectory('clean');
  const shell = new Subprocess(['sh', '-c', 'sleep 600 & echo started; wait']);
  await shell.printed('started');
  await cleanUp();
  // The output of the shell is only complete when `sleep`, which shares it, has ended too.
  expect([shell.isRunning, fs.existsSync(directory)]).toEqual([false, false]);
});

it('another process, for which a second instance of the module stands, gets other ports', async () => {
  vi.resetModules();
  const other = await import('./processes.js');
  const first = await reservePorts(99);
  const second = await other.reservePorts(99);
  expect(Math.abs(first - second)).toBeGreaterThanOrEqual(99);
  const server = net.createServer();
  await new Promise<void>((resolve) => server.listen(first + 98, '127.0.0.1', resolve));
  server.close();
});

it('waits end with a timeout, or with an error that is not retryable', async () => {
  await expect(waitFor('nothing', () => false, 0)).rejects.toThrow('waiting for nothing');
  const errors = ['again', 'again', 'final'];
  await expect(
    eventually(
      () => Promise.reject(errors.shift()),
      (error) => error === 'again',
    ),
  ).rejects.toBe('final');
});

it(
  ...needs('Linux', 'a missing program skips a test with a note, and fails it in CI'),
  ({ onTestFinished }) => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const skip = vi.fn();
    vi.stubEnv('CI', '');
    for (const program of ['sh', 'absent']) requireProgram({ skip }, program, 'tools');
    expect(skip.mock.calls).toEqual([['needs absent (Debian: tools)']]);
    vi.stubEnv('CI', 'true');
    expect(() => requireProgram({ skip }, 'absent', 'tools')).toThrow('needs absent');
  },
);
