import { expect, it } from 'vitest';
import { reusedMemory } from './reused-memory.js';

it('reuses a released buffer once, for a message that fills more than half of it', () => {
  const [frame, piece] = [reusedMemory.allocate(1_000_000), reusedMemory.allocate(200_000)];
  for (const message of [frame, piece]) reusedMemory.release?.(message);
  const gets = (length: number, { buffer }: Uint8Array) => reusedMemory.allocate(length).buffer === buffer;
  expect([gets(500_000, frame), gets(1_000_001, frame)]).toEqual([false, false]);
  expect([gets(900_000, frame), gets(900_000, frame), gets(200_000, piece)]).toEqual([true, false, true]);
});
