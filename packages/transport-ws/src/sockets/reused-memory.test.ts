import { expect, it } from 'vitest';
import { reusedFrames, reusedMessages } from './reused-memory.js';

it('reuses a released buffer once, for a message that fills more than half of it', () => {
  const [frame, piece] = [reusedFrames.allocate(1_000_000), reusedFrames.allocate(200_000)];
  for (const message of [frame, piece]) reusedFrames.release?.(message);
  const gets = (length: number, { buffer }: Uint8Array) => reusedFrames.allocate(length).buffer === buffer;
  expect([gets(500_000, frame), gets(1_000_001, frame)]).toEqual([false, false]);
  expect([gets(900_000, frame), gets(900_000, frame), gets(200_000, piece)]).toEqual([true, false, true]);
});

it('sends a change to many clients in the buffers of the one before', () => {
  const allocateAll = () => Array.from({ length: 100 }, () => reusedMessages.allocate(10_000));
  const first = allocateAll();
  for (const message of first) reusedMessages.release?.(message);
  const unused = new Set(first.map(({ buffer }) => buffer));
  expect(unused.size).toBe(100);
  expect(allocateAll().every(({ buffer }) => unused.delete(buffer))).toBe(true);
});
