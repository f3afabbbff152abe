import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessMonitor } from './process-monitor.js';

it.runIf(process.platform === 'linux')('rarely reads the control group, unless a tick is late', () => {
  let [nowMs, throttled] = [0, 0];
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const read = vi
    .spyOn(fs, 'readFileSync')
    .mockImplementation(() => `nr_periods 9\nnr_throttled ${throttled}`);
  // A mock of the module would have no effect if an earlier test file has loaded the monitor.
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const readsOf = (name: string) => read.mock.calls.filter(([file]) => String(file).endsWith(name)).length;
  const monitor = new ProcessMonitor();
  const tick = (lateMs = 0) => {
    nowMs += 250 + lateMs;
    return monitor.tick(250);
  };
  for (let count = 0; count < 36; count++) tick();
  expect(['/self/cgroup', 'cpu.stat', 'snmp'].map(readsOf)).toEqual([1, 1 + 5, 5]);

  throttled = 1;
  expect(tick(80)).toEqual({ lateMs: 80, delay: 'throttled' });
  for (let count = 0; count < 36; count++) tick();
  expect(readsOf('/self/cgroup')).toBe(2);
});
