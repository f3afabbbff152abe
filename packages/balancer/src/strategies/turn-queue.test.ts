import { expect, it } from 'vitest';
import { TurnQueue } from './turn-queue.js';

it('gives turns by weight after virtual time has grown so far that a stride would be lost to rounding', () => {
  const queue = new TurnQueue();
  const light = { weight: 1, dueAt: 0, place: -1 };
  queue.add(light, 1e-12, 1);
  queue.next();
  queue.setWeight(light, 1e5);
  queue.add({ ...light }, 3e5, 0.5);
  const turns = Array.from({ length: 400 }, () => queue.next());
  expect(turns.filter((entry) => entry === light)).toHaveLength(100);
});
