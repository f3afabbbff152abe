/** Interruptions of code. They skip `finally` blocks of libraries, so these tests need a process of their own. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { ClusterNode } from '@synod/node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runLimited } from '../src/machine/limited-run.js';
import { encode } from '../src/state/codec.js';

const node = {
  platform: { directory: import.meta.dirname },
  settings: { electionTimeoutMs: 50 },
} as ClusterNode<unknown>;
const hang = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);

it('only a second attempt fails for its time, because the process may have been paused', () => {
  expect(runLimited(node, hang)).toEqual({ nextMs: 500 });
  expect(runLimited(node, hang, 500)).toEqual({ excess: 'more than 500 ms' });
});

it('an attempt that takes much of the free memory is the last', () => {
  const usage = { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 };
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(90 * 2 ** 20);
  vi.spyOn(process, 'memoryUsage')
    .mockReturnValueOnce(usage)
    .mockReturnValue({ ...usage, external: 40 * 2 ** 20 });
  expect(runLimited(node, hang)).toEqual({ excess: 'more than 30 MiB of memory' });
  expect(runLimited(node, hang)).toEqual({ nextMs: 96 });
});

it.for([
  [40, 60],
  [10, 45],
] as const)(
  'an attempt of 40 ms that allocates in %i ms of CPU time is followed by one of %i ms',
  ([cpuMs, nextMs]) => {
    const usage = { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 };
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(process, 'constrainedMemory').mockReturnValue(80 * 2 ** 20);
    vi.spyOn(process, 'cpuUsage').mockReturnValue({ user: 1000 * cpuMs, system: 0 });
    vi.spyOn(process, 'memoryUsage')
      .mockReturnValueOnce(usage)
      .mockReturnValue({ ...usage, external: 20 * 2 ** 20 });
    expect(runLimited(node, hang, 40)).toEqual({ nextMs });
  },
);

it('an interruption inside of the encoder does not damage the next entry', () => {
  const value = [{ seat: 1 }, { row: { id: 2 } }];
  const before = [...encode(value)];
  const encodeForever = () => {
    for (;;) encode(value);
  };
  for (let round = 0; round < 200; round++) {
    runLimited(node, encodeForever, 1);
    expect([...encode(value)]).toEqual(before);
  }
});

it('a rejection that the code leaves behind becomes a warning', async () => {
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warnings.mockRestore());
  runLimited(node, () => [Promise.reject(new Error('too late'))], 60_000);
  await expect.poll(() => warnings.mock.calls.join()).toMatch(/migrate has started .* too late/);
});

it('an interruption leaves no store of the application behind', () => {
  const storage = new AsyncLocalStorage<string>();
  runLimited(node, () => storage.run('request', hang), 50);
  const store = storage.getStore();
  storage.disable();
  expect(store).toBeUndefined();
});
