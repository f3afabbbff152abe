/** Tests a log in a process that has reached its limit of file descriptors. */
import { fileURLToPath } from 'node:url';
import { cleanUp, needs, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';
import { StorageFailedError } from '../src/errors.js';

const program = fileURLToPath(new URL('./descriptor-exhaustion.mjs', import.meta.url));

afterEach(cleanUp);

it(...needs('POSIX', 'waits until one is free, and then continues in a new segment'), async () => {
  const command = [process.execPath, program, await temporaryDirectory('descriptors'), '500'];
  const stdout = await new Subprocess(command, { descriptorsMax: 64 }).result();
  expect(stdout).toBe('EMFILE\nsaved in 2 segments\n');
});

it('an error caused by missing descriptors does not blame the disk', () => {
  const cause = Object.assign(new Error('EMFILE: too many open files, open'), { code: 'EMFILE' });
  const { message } = new StorageFailedError('writing to the log', cause);
  expect(message).toMatch(/EMFILE.*raise the limit.*ulimit -n.*the disk has not failed/);
});
