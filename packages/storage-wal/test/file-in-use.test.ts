/** Windows refuses calls on a file while another program, such as a virus scanner, has it open. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { type Disk, threadPool } from '../src/disk/disk.js';
import { fileSystemIn } from '../src/disk/node-file-system.js';
import { pretendPlatform } from './test-storage.js';

/** Renames, removes and opens a file that is in use for some time, and returns the outcomes after a minute. */
async function outcomesOn(platform: NodeJS.Platform, inUseMs: number): Promise<readonly string[]> {
  pretendPlatform(platform);
  vi.useFakeTimers({ toFake: ['setTimeout', 'Date'], now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const refusing = (code: string) => () =>
    Date.now() < inUseMs ? Promise.reject({ code }) : Promise.resolve(Object());
  const disk: Disk = {
    ...threadPool,
    rename: refusing('EPERM'),
    remove: refusing('EACCES'),
    open: refusing('EBUSY'),
  };
  const files = fileSystemIn('data', disk);
  const calls = [files.rename('a', 'b'), files.remove('c'), files.open('d', 'existing')];
  const outcomes = Promise.allSettled(calls);
  await vi.advanceTimersByTimeAsync(60_000);
  return (await outcomes).map((outcome) => (outcome.status === 'fulfilled' ? 'done' : outcome.reason.code));
}

it('waits on Windows until the other program has closed the file', async () => {
  expect(await outcomesOn('win32', 2000)).toEqual(['done', 'done', 'done']);
});

it('fails on Windows if the refusal lasts', async () => {
  expect(await outcomesOn('win32', 20_000)).toEqual(['EPERM', 'EACCES', 'EBUSY']);
});

it('fails at once on other systems, where these errors are permanent', async () => {
  expect(await outcomesOn('linux', 1)).toEqual(['EPERM', 'EACCES', 'EBUSY']);
});
