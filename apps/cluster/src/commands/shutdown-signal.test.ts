import { EventEmitter } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { shutdownRequested } from './shutdown-signal.js';

it('ignores a Ctrl-C that npm has forwarded, but exits at a later one', async () => {
  onTestFinished(() => void vi.unstubAllGlobals());
  const exit = vi.fn();
  const program = Object.assign(new EventEmitter(), { exit });
  const interruptAt = (timeMs: number): void => {
    using _ = vi.spyOn(performance, 'now').mockReturnValue(timeMs);
    program.emit('SIGINT');
  };
  vi.stubGlobal('process', program);
  const requested = shutdownRequested();
  for (const timeMs of [5000, 5010, 5900]) interruptAt(timeMs);
  const earlyExits = exit.mock.calls.length;
  interruptAt(6100);
  // The test runner needs the real process as soon as this test waits.
  vi.unstubAllGlobals();
  await requested;
  expect(earlyExits).toBe(0);
  expect(exit.mock.calls).toEqual([[130]]);
});
