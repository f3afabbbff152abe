import type { NodeEvent } from '@synod/node';
import type { InternalNode } from '@synod/node/internal';
import { expect, it, vi } from 'vitest';
import { ProcessMonitor } from './process-monitor.js';
import { WriteMonitor } from './write-monitor.js';

/** Returns the measured time of a disk whose batches take 300 ms, if two saves join the next batch in the middle of each. */
function measuredMs(own: { lastSyncMs?: () => number }, busyShare: number): number | undefined {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  vi.spyOn(performance, 'eventLoopUtilization').mockImplementation(() => ({
    active: busyShare * nowMs,
    idle: 0,
    utilization: 0,
  }));
  const storage = { writeCount: 0, ...own };
  let emit = (_: Partial<NodeEvent['event']>): void => {};
  const onProgress = (listener: (event: object) => void) => (emit = (event) => listener({ event }));
  const node = { platform: { storage }, onProgress } as unknown as InternalNode<unknown>;
  const monitor = new WriteMonitor(node, new ProcessMonitor());
  emit({ type: 'entriesAppended' });
  for (let batch = 0; batch < 30; batch++) {
    nowMs += 150;
    emit({ type: 'entriesAppended' });
    nowMs += 150;
    storage.writeCount++;
    for (const _ of [1, 2]) emit({ type: 'saved', durationMs: batch === 0 ? 300 : 450 });
  }
  return monitor.document().disk?.ms;
}

it("takes the time of a sync from the log's thread, however busy the event loop is", () => {
  expect(measuredMs({ lastSyncMs: () => 300 }, 0.9)).toBe(300);
});

it('times a log in the pool from the end of the previous batch', () => {
  expect(measuredMs({}, 0)).toBe(300);
});
