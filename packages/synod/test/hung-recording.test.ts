/** Closing a node while the file system of its recording hangs, in virtual time. */
import { promises } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { deferred } from '@synod/core/toolkit';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { machine } from '../src/index.js';
import { manualCluster } from './support/manual-cluster.js';

afterAll(cleanUp);
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

// A recording calls `statfs` before it writes a file, and `rm` at its end.
it.each([
  ['statfs', {}, 'closed'],
  ['rm', {}, 'closed'],
  ['statfs', { timeoutMs: 500 }, 'TIMED_OUT'],
] as const)('close ends while %s hangs, with the limits %o', async (call, limits, outcome) => {
  const directory = await temporaryDirectory('recording');
  const answer = deferred<never>();
  const hung = vi.spyOn(promises, call).mockReturnValue(answer.promise);
  syncBuiltinESMExports();
  const { start, pass } = manualCluster('raft', ['n1']);
  const node = await start('n1', machine({ initial: {}, commands: {} }), { record: { directory } });
  onTestFinished(() => answer.reject(new Error('the test has ended')));
  await pass(100);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const ended = vi.fn();
  node.close(limits).then(
    () => ended('closed'),
    ({ code }) => ended(code),
  );
  await pass(600);
  while (hung.mock.calls.length === 0) await setImmediate();
  await vi.advanceTimersByTimeAsync(3000);
  expect(ended).toHaveBeenCalledWith(outcome);
});
