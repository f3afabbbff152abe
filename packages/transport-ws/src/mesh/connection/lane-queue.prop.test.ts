import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { frameKind } from '../handshake/handshake-frames.js';
import { BatchReader } from './batch.js';
import { LaneQueue, payloadBytesMaxOf } from './lane-queue.js';

const frameBytesMax = 1024;
const item = fc.record({
  payload: fc.uint8Array({ maxLength: payloadBytesMaxOf(frameBytesMax), size: 'max' }),
});
const action = fc.oneof(
  { weight: 4, arbitrary: item },
  { weight: 1, arbitrary: fc.constant('take' as const) },
);

function readBatch(frame: Uint8Array): number[][] {
  const reader = new BatchReader(frame, frameBytesMax);
  const items: number[][] = [];
  for (let payload = reader.next(); payload !== undefined; payload = reader.next()) {
    items.push([...payload]);
  }
  return items;
}

describe('LaneQueue', () => {
  it.each([1024, 1500, 2048, 4096])(
    'accepts the largest payload whenever a lane of %i bytes has room',
    (laneBytesMax) => {
      const largest = new Uint8Array(payloadBytesMaxOf(frameBytesMax));
      for (let bytes = 0; bytes <= largest.length; bytes += 20) {
        const lane = new LaneQueue(frameBytesMax, laneBytesMax, frameKind.batch);
        expect(lane.hasRoom).toBe(true);
        lane.push(largest.subarray(0, bytes));
        while (lane.hasRoom) expect(lane.push(largest)).toBe('queued');
      }
    },
  );

  it('returns everything that it accepted, in order, and never exceeds the limits of frames and lane', async () => {
    await fc.assert(
      fc.property(
        fc.array(action, { maxLength: 60, size: 'max' }),
        fc.integer({ min: 1024, max: 8192 }),
        (actions, laneBytesMax) => {
          const lane = new LaneQueue(frameBytesMax, laneBytesMax, frameKind.batch);
          const taken: number[][] = [];
          const given: number[][] = [];
          const take = (): boolean => {
            const batch = lane.take();
            if (batch === undefined) return false;
            expect(batch.frame.length).toBeLessThanOrEqual(frameBytesMax);
            const items = readBatch(batch.frame);
            expect(items.length).toBe(batch.payloads);
            expect(items.length).toBeGreaterThan(0);
            given.push(...items);
            return true;
          };
          for (const one of actions) {
            if (one === 'take') {
              take();
              continue;
            }
            const before = lane.queuedBytes;
            const result = lane.push(one.payload);
            if (result === 'queued') taken.push([...one.payload]);
            else expect(lane.queuedBytes).toBe(before);
            if (result === 'lane-full')
              expect(before + one.payload.length + 27).toBeGreaterThan(laneBytesMax);
            expect(lane.queuedBytes).toBeLessThanOrEqual(laneBytesMax);
            expect(lane.queuedPayloads).toBe(taken.length - given.length);
          }
          while (take());
          expect(given).toEqual(taken);
          expect(lane.queuedBytes).toBe(0);
          expect(lane.empty).toBe(true);
        },
      ),
      { numRuns: 60, plugins: [fc.interruptAfterTimeLimit(15_000)] },
    );
  });

  it('collects payloads in one frame, up to 256 KiB', () => {
    const lane = new LaneQueue(4 * 1024 * 1024, 16 * 1024 * 1024, frameKind.batch);
    for (let pushed = 0; pushed < 4000; pushed++) lane.push(new Uint8Array(1000));
    const sizes: number[] = [];
    for (let batch = lane.take(); batch !== undefined; batch = lane.take()) sizes.push(batch.payloads);
    expect(sizes.reduce((sum, payloads) => sum + payloads, 0)).toBe(4000);
    expect(Math.min(...sizes.slice(0, -1))).toBe(262);
    expect(Math.max(...sizes)).toBe(262);
  });

  it('is empty after it is cleared', () => {
    const lane = new LaneQueue(1024, 4096, frameKind.batch);
    for (let pushed = 0; pushed < 20; pushed++) lane.push(new Uint8Array(100));
    lane.clear();
    expect(lane.queuedBytes).toBe(0);
    expect(lane.queuedPayloads).toBe(0);
    expect(lane.take()).toBeUndefined();
  });
});
